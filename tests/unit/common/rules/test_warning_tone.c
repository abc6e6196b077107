/* When the tone before a cut-off plays. */
#include "common/rules/warning_tone.h"

#include <criterion/criterion.h>
#include <string.h>

struct guard {
    struct warning_tone tone;
    uint32_t next_ms, last_tone_ms, last_request_ms;
};

/* Sends the requests that come before until_s, while the call may last for end_s. Returns the
 * number of tones. */
static unsigned run(struct guard *g, uint32_t end_s, uint32_t until_s)
{
    unsigned tones = 0;

    while (g->next_ms < until_s * 1000) {
        const uint32_t now_ms = g->last_request_ms = g->next_ms;
        struct cutoff cutoff = cutoff_unlimited(now_ms);
        const uint32_t regular_ms = cutoff.next_ms;

        cutoff_apply_duration(&cutoff, end_s * UINT64_C(1000));
        if (warning_tone_schedule(&g->tone, &cutoff, now_ms)) {
            g->last_tone_ms = now_ms;
            tones++;
        }
        cr_assert(cutoff.allowed_ms == end_s * 1000);
        cr_assert(now_ms < cutoff.next_ms && cutoff.next_ms <= regular_ms);
        g->next_ms = cutoff.next_ms;
    }
    return tones;
}

Test(warning_tone, plays_once_at_its_time_but_not_before_the_call_is_bridged)
{
    for (uint32_t lead_s = 3; lead_s < 70; lead_s++)
        for (uint32_t end_s = 5; end_s < 130; end_s++) {
            struct guard g = {.tone.lead_ms = lead_s * 1000};

            cr_assert_eq(run(&g, end_s, end_s), 1);
            cr_assert_eq(g.last_tone_ms,
                         (end_s > lead_s + 2 ? end_s - lead_s : 2) * 1000);
        }
}

Test(warning_tone, adds_no_request_if_it_is_off_or_the_call_is_too_short)
{
    struct guard off = {.tone.lead_ms = 0}, brief = {.tone.lead_ms = 30000};

    cr_assert_eq(run(&off, 20, 21) + run(&brief, 4, 5), 0);
    cr_assert_eq(off.last_request_ms + brief.last_request_ms, 0);
}

Test(warning_tone, does_not_play_once_the_cut_off_is_due)
{
    struct guard g = {.tone.lead_ms = 30000, .next_ms = 59500};

    cr_assert_eq(run(&g, 60, 60), 0);
}

Test(warning_tone, plays_again_after_a_top_up)
{
    struct guard g = {.tone.lead_ms = 20000};

    cr_assert_eq(run(&g, 60, 50), 1);
    cr_assert_eq(run(&g, 120, 110), 1);
    cr_assert_eq(g.last_tone_ms, 100000);
    /* Less than the lead is left even after this top-up. */
    cr_assert_eq(run(&g, 125, 125), 1);
    cr_assert_eq(g.last_tone_ms, 117000);
}

Test(warning_tone, does_not_repeat_while_a_share_shrinks_or_jitters)
{
    struct guard g = {.tone.lead_ms = 600000};

    cr_assert_eq(run(&g, 500, 30), 1);
    cr_assert_eq(run(&g, 502, 60), 0);
    cr_assert_eq(run(&g, 300, 90), 0);
    cr_assert_eq(run(&g, 360, 120), 1);
}

Test(warning_tone, the_setting_is_whole_seconds)
{
    static const struct {
        const char *text;
        uint32_t lead_ms;
    } valid[] = {{"", 0}, {"\"\"", 0}, {"0", 0}, {"3", 3000}, {" \"600\"\t", 600000}};
    static const char *const invalid[] = {"2", "601", "-5", "yes", "1,5", "3 0", "1m"};
    uint32_t lead_ms;

    for (size_t i = 0; i < sizeof valid / sizeof valid[0]; i++) {
        cr_assert(warning_tone_parse(valid[i].text, strlen(valid[i].text), &lead_ms));
        cr_assert_eq(lead_ms, valid[i].lead_ms);
    }
    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++) {
        cr_assert_not(warning_tone_parse(invalid[i], strlen(invalid[i]), &lead_ms));
        cr_assert_eq(lead_ms, 0);
    }
}
