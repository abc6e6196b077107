/* Tests the table of recent refusals, and how responses are classified for it. */
#include <criterion/criterion.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "common/request/refusal.h"
#include "replica/phones/refusal_table.h"

static struct recent_refusal found[REFUSAL_TABLE_SIZE];
static uint64_t since_ms;

static void map_table(void)
{
    cr_assert_eq(refusal_table_map(), ERR_OK);
}

TestSuite(refusal_table, .init = map_table);

static struct msg_text text(const char *string)
{
    return (struct msg_text){string, (uint8_t)strlen(string)};
}

static void refuse(const char *phone, const char *name, int64_t max)
{
    refused_call_report(&(struct refused_call){.cause = CAUSE_NO_CALLS,
                                               .phone = text(phone),
                                               .name = text(name),
                                               .number = text(name),
                                               .max = max});
}

Test(refusal_table, a_phone_keeps_its_latest_refusals_newest_first)
{
    for (int i = 1; i <= 100; i++)
        refuse("204", "outbound", i);
    cr_assert_eq(refusal_table_list(found, &since_ms), REFUSAL_TABLE_PER_PHONE);
    cr_assert_eq(refusal_table_find("204", found, &since_ms), REFUSAL_TABLE_PER_PHONE);
    for (int i = 0; i < REFUSAL_TABLE_PER_PHONE; i++)
        cr_assert_eq(found[i].max, 100 - i);
    cr_assert_eq(refusal_table_find("20", found, &since_ms), 0);
}

Test(refusal_table, a_flood_on_one_quota_spares_the_phones_of_an_office)
{
    enum { FIRST = 200, END = 400, FLOOD_END = 20000 };
    char phone[16];

    for (int i = FIRST; i < FLOOD_END; i++) {
        snprintf(phone, sizeof phone, "%d", i);
        refuse(phone, i < END ? "outbound" : "votes", 1);
    }
    cr_assert_eq(refusal_table_list(found, &since_ms), REFUSAL_TABLE_SIZE);
    for (int i = FIRST; i < END; i++) {
        snprintf(phone, sizeof phone, "%d", i);
        cr_assert_eq(refusal_table_find(phone, found, &since_ms), 1, "%s", phone);
    }
}

static _Atomic int finished;

static void *write_refusals(void *name)
{
    for (int i = 0; i < 20000; i++)
        refuse("204", name, *(char *)name);
    finished++;
    return NULL;
}

Test(refusal_table, a_reader_never_sees_a_mix_of_two_refusals)
{
    char names[2][24] = {"aaaaaaaaaaaaaaaaaaaa", "bbbbbbbbbbbbbbbbbbbb"};
    pthread_t writers[2];
    size_t mixed = 0;

    for (size_t i = 0; i < 2; i++)
        cr_assert_eq(pthread_create(&writers[i], NULL, write_refusals, names[i]), 0);
    while (finished < 2)
        for (size_t i = refusal_table_find("204", found, &since_ms); i-- > 0;)
            mixed += strcmp(found[i].name, found[i].number) != 0 ||
                     found[i].max != found[i].name[0];
    for (size_t i = 0; i < 2; i++)
        pthread_join(writers[i], NULL);
    cr_assert_eq(mixed, 0);
    cr_assert_eq(refusal_table_find("204", found, &since_ms), REFUSAL_TABLE_PER_PHONE);
}

/* Returns the number of the phone's refusals after the node has refused its request. */
static size_t observe(enum verb verb, const char *name, enum refusal cause)
{
    struct msg_request request = {
        .verb = (uint8_t)verb, .of = text("204"), .name_len = text(name).len};
    struct msg_response response = {.total = 0};
    uint8_t wire[REFUSAL_WIRE_SIZE];

    memcpy(request.name, name, request.name_len);
    refusal_set(&response, cause, 0);
    refusal_pack(request.verb, &response, wire);
    refused_call_observe(&request, &response);
    return refusal_table_find("204", found, &since_ms);
}

Test(refusal_table, trouble_at_the_node_is_not_blamed_on_a_balance)
{
    cr_assert_eq(observe(VERB_COUNT, "prepaid", REFUSAL_KEY_LIMIT), 0);
    cr_assert_eq(observe(VERB_LIMIT, "prepaid-calls", REFUSAL_CHECK_HOLDERS), 0);
    cr_assert_eq(observe(VERB_LIMIT, "lines", REFUSAL_DISK_FULL), 0);
    cr_assert_eq(observe(VERB_LIMIT, "prepaid-calls", REFUSAL_DISK_FULL), 1);
    cr_assert_eq(found[0].cause, CAUSE_UNAVAILABLE);
}
