/* Tests of the prefixes that an inviting node lists. */
#include <criterion/criterion.h>
#include <jansson.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "common/rules/phone_notes.h"
#include "replica/phones/current_prefixes.h"
#include "tests/lib/history.h"

static struct core *core;
static struct history history;

static void set_up(void)
{
    const struct core_config config = history_config(1, 101);

    cr_assert_geq(sodium_init(), 0);
    core = core_new(&config);
    cr_assert_not_null(core);
}

static void tear_down(void)
{
    core_free(core);
    history_free(&history);
}

TestSuite(current_prefixes, .init = set_up, .fini = tear_down);

static void remember(const char *name, const char *phone, const char *value)
{
    struct msg_request request = {.verb = VERB_REMEMBER,
                                  .id = history_id(history.count + 1),
                                  .name_len = (uint8_t)strlen(name),
                                  .of = phone_text(phone),
                                  .text = phone_text(value)};
    struct msg_response response;

    memcpy(request.name, name, request.name_len);
    (void)core_submit(core, &request, 1, BLOCK_MAX, &response);
    cr_assert(core_gathered(core));
    history_commit(&history, core, 1700000000000, history_no_reply, NULL);
}

static const char *listed(size_t size)
{
    static char text[256];

    cr_assert_lt(size, sizeof text);
    text[current_prefixes_write(core, text, size)] = '\0';
    return text;
}

Test(current_prefixes, only_the_terms_of_phones_show_a_prefix)
{
    cr_expect_str_eq(listed(200), "{\"prefix\":{},\"partial\":false}");
    remember("TALLY_terms", "201", "at=1");
    remember("TALLY_terms", "A-201", "at=1 site=a-");
    remember("TALLY_terms", "b-201", "at=1 site=b-");
    remember("TALLY_terms", "b-202", "at=1 site=b-");
    remember("TALLY_terms", "mobile-201", "at=1");
    remember("zones", "z-201", "site=z-");
    cr_expect_str_eq(listed(200),
                     "{\"prefix\":{\"a-\":true,\"b-\":true},\"partial\":false}");
}

Test(current_prefixes, the_claims_of_merges_are_listed_if_they_fit)
{
    remember("tally.joined", "0123", "7");
    remember("tally.joined", "lock", "node");
    remember("tally.joined", "merge-0123", "done");
    remember("zones", "merge-4567", "done");
    cr_expect_str_eq(
        listed(200),
        "{\"prefix\":{},\"partial\":false,\"joined\":{\"merge-0123\":\"done\"}}");
    cr_expect_str_eq(listed(50), "{\"prefix\":{},\"partial\":false}");
}

Test(current_prefixes, a_list_that_does_not_fit_is_marked_as_partial)
{
    for (int letter = 'a'; letter <= 'z'; letter++) {
        char phone[32], terms[64];

        snprintf(phone, sizeof phone, "abcdefghijklm%c-1", letter);
        snprintf(terms, sizeof terms, "at=1 site=abcdefghijklm%c-", letter);
        remember("TALLY_terms", phone, terms);
    }
    for (size_t size = 64; size < 256; size++) {
        json_t *list = json_loads(listed(size), 0, NULL);

        cr_expect(json_is_true(json_object_get(list, "partial")), "in %zu bytes", size);
        cr_expect_gt(json_object_size(json_object_get(list, "prefix")), 0);
        json_decref(list);
    }
}
