/* tests/unit/replica/engine/core/test_call_reports.c: Tests what `sim --calls` lacks: the reports of
 * meters with durations or a shared name, a full disk, and a removal. */
#include <criterion/criterion.h>
#include <sodium.h>

#include "common/request/call_report.h"
#include "common/rules/stay_note.h"
#include "replica/engine/core/call_reports.h"
#include "replica/engine/core/quotas/quota_internal.h"
#include "tests/lib/history.h"

#define HOUR_MS UINT64_C(3600000)
#define NOW_MS  UINT64_C(1700000000000)

static struct core *core;
static struct history blocks;
static unsigned responses[STATUS_ERROR + 1];

static void set_up(void)
{
    struct core_config config;

    cr_assert_geq(sodium_init(), 0);
    config = history_config(1, 101);
    core = core_new(&config);
    core_set_wall(core, NOW_MS);
}

static void tear_down(void)
{
    core_free(core);
    history_free(&blocks);
}
TestSuite(call_reports, .init = set_up, .fini = tear_down);

static void on_response(void *arg, uint64_t id, const struct msg_response *response)
{
    (void)arg, (void)id;
    responses[response->status]++;
}

/* Returns a count of 7 minutes for a call that ended `ago_ms` before NOW_MS. */
static struct msg_request meter(const char *of, uint64_t for_ms, uint64_t ago_ms)
{
    struct msg_request count = {.verb = VERB_COUNT,
                                .id = history_id(history_spread(1)),
                                .name = "trunk",
                                .name_len = 5,
                                .of = phone_text(of),
                                .amount = 7,
                                .for_ms = for_ms};

    call_report_date(&count, NOW_MS, ago_ms + 420000, 420000);
    return count;
}

static void report(struct msg_request *counts, size_t count, size_t space)
{
    for (size_t i = 1; i < count; i++)
        counts[i - 1].next_count = &counts[i];
    core_submit_report(core, counts, 0, core_report_fits(core, counts, space) ? space : 0,
                       on_response, NULL);
    if (core_gathered(core))
        history_commit(&blocks, core, core_wall(core), on_response, NULL);
    cr_assert_null(quota_index_check(quotas_index(core)));
}

static int64_t total(struct msg_request get)
{
    struct msg_response response;

    get.verb = VERB_GET;
    core_read(core, &get, &response);
    return response.total;
}

Test(call_reports, meters_of_one_name_share_a_block_and_each_counts_once)
{
    struct msg_request counts[] = {meter("201", HOUR_MS, 0),
                                   meter("201", 24 * HOUR_MS, 0),
                                   meter("sales", HOUR_MS, 0), meter("201", HOUR_MS, 0)};

    report(counts, 4, BLOCK_MAX);
    report(counts, 4, BLOCK_MAX);
    cr_assert_eq(core_position(core).number, 1);
    cr_assert_eq(responses[STATUS_FINAL], 8);
    for (size_t i = 0; i < 4; i++)
        cr_assert_eq(total(counts[i]), 7);
}

Test(call_reports, a_filling_disk_takes_all_counts_or_none_and_still_confirms_a_repeat)
{
    struct msg_request counts[] = {meter("201", 0, 0), meter("", 0, 0),
                                   meter("sales", 0, 0)};

    for (size_t space = 0; responses[STATUS_FINAL] == 0; space += 100) {
        report(counts, 3, space);
        cr_assert_eq(responses[STATUS_UNAVAILABLE] % 3, 0);
    }
    report(counts, 3, 0);
    cr_assert_eq(responses[STATUS_FINAL], 6);
    for (size_t i = 0; i < 3; i++)
        cr_assert_eq(total(counts[i]), 7);
}

Test(call_reports, a_duration_runs_from_the_end_of_the_call)
{
    struct msg_request counts[] = {meter("201", HOUR_MS, 2 * HOUR_MS),
                                   meter("202", 3 * HOUR_MS, 2 * HOUR_MS),
                                   meter("203", 3 * HOUR_MS, 2 * HOUR_MS)};

    counts[2].rolling = true;
    report(counts, 3, BLOCK_MAX);
    cr_assert(total(counts[0]) == 0 && total(counts[1]) == 7 && total(counts[2]) == 7);
    core_set_wall(core, NOW_MS + HOUR_MS + HOUR_MS / 10);
    report(counts, 3, BLOCK_MAX);
    cr_assert(total(counts[1]) == 0 && total(counts[2]) == 0);
}

Test(call_reports, a_repeat_with_another_amount_is_confirmed_and_changes_nothing)
{
    struct msg_request count = meter("201", 0, 0);

    report(&count, 1, BLOCK_MAX);
    count.amount = 8;
    report(&count, 1, BLOCK_MAX);
    cr_assert(responses[STATUS_FINAL] == 2 && total(count) == 7);
}

static void check_out(const char *phone, bool removes)
{
    const struct stay_note note = {.state = STAY_CLOSED,
                                   .n = 1,
                                   .at_ms = NOW_MS - HOUR_MS,
                                   .quota = {"prepaid", PER_NONE},
                                   .removes = removes,
                                   .by = "desk"};
    char key[OF_MAX_BYTES], value[PHONE_NOTE_SIZE];
    struct msg_request write =
        phone_note_recall(PHONE_NOTE_STAY, phone_text(phone), 0, key);
    struct msg_response response;

    write.verb = VERB_REMEMBER;
    write.id = history_id(history_spread(2U + removes));
    write.text = stay_note_format(&note, value);
    cr_assert_eq(core_submit(core, &write, 0, BLOCK_MAX, &response), CORE_WAITS);
    history_commit(&blocks, core, NOW_MS, on_response, NULL);
}

Test(call_reports, only_a_removal_keeps_a_late_report_out_of_the_phones_other_quotas)
{
    struct msg_request counts[] = {meter("201", 0, 2 * HOUR_MS),
                                   meter("202", 0, 2 * HOUR_MS)};

    check_out("201", false);
    check_out("202", true);
    report(counts, 2, BLOCK_MAX);
    cr_assert(total(counts[0]) == 7 && total(counts[1]) == 0);
}
