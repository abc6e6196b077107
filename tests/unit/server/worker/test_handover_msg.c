/* tests/unit/server/worker/test_handover_msg.c: what old workers and masters of any two versions say to each other. These bytes never change. */
#include "server/worker/handover_msg.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <string.h>

#include "server/worker/worker.h"

/* Each with two bytes that a later version has appended. */
static const uint8_t report_bytes[] = {1, 2, 0, 0, 0, 0, 0, 0, 3,   4,   0,   0, 5,
                                       6, 0, 0, 0, 0, 0, 0, 3, '0', '.', '1', 9, 9};
static const uint8_t beat_bytes[] = {2, 7,    8,    0,    0,    0, 0, 0,
                                     0, 0xf0, 0xf1, 0xff, 0xff, 9, 9};
enum { APPENDED = 2, VERSION_AT = 21 };

Test(tether, the_path_and_the_signal_are_those_that_released_versions_know)
{
    cr_expect_str_eq(HANDOVER_MSG_PATH, "ipc/master");
    cr_expect_eq(WORKER_CUT, SIGQUIT);
}

Test(tether, a_report_has_its_bytes_and_what_a_later_version_appends_is_ignored)
{
    struct reader r = reader_of(report_bytes, sizeof report_bytes);
    uint8_t bytes[HANDOVER_MSG_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct handover_msg_report report;

    cr_assert_eq(handover_msg_read_report(&r, &report), ERR_OK);
    cr_expect(report.started_ms == 0x201 && report.calls == 0x403 &&
              report.oldest_ms == 0x605);
    cr_expect_str_eq(report.version, "0.1");
    handover_msg_put_report(&w, &report);
    cr_assert_eq(w.len, sizeof report_bytes - APPENDED);
    cr_expect_arr_eq(bytes, report_bytes, w.len);
}

Test(tether, a_beat_has_its_bytes_and_what_a_later_version_appends_is_ignored)
{
    struct reader r = reader_of(beat_bytes, sizeof beat_bytes);
    uint8_t bytes[HANDOVER_MSG_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct handover_msg_heartbeat beat;

    cr_assert_eq(handover_msg_read_heartbeat(&r, &beat), ERR_OK);
    cr_expect(beat.state == HANDOVER_MSG_SERVING && beat.zone.unix_s == 0x807 &&
              beat.zone.utc_offset_s == -3600);
    cr_expect(HANDOVER_MSG_DOWN == 0 && HANDOVER_MSG_RECOVERING == 1);
    handover_msg_put_heartbeat(&w, &beat);
    cr_assert_eq(w.len, sizeof beat_bytes - APPENDED);
    cr_expect_arr_eq(bytes, beat_bytes, w.len);
}

Test(tether, messages_that_are_cut_short_are_malformed)
{
    struct handover_msg_report report;
    struct handover_msg_heartbeat beat;

    for (size_t len = 0; len < sizeof report_bytes - APPENDED; len++) {
        struct reader r = reader_of(report_bytes, len);

        cr_expect_eq(handover_msg_read_report(&r, &report), ERR_MALFORMED, "%zu", len);
    }
    for (size_t len = 0; len < sizeof beat_bytes - APPENDED; len++) {
        struct reader r = reader_of(beat_bytes, len);

        cr_expect_eq(handover_msg_read_heartbeat(&r, &beat), ERR_MALFORMED, "%zu", len);
    }
}

Test(tether, a_version_that_would_speak_to_a_terminal_or_is_no_json_text_is_malformed)
{
    static const uint8_t bad[] = {0, 0x1b, ' ', 0x7f, 0xff};
    uint8_t bytes[sizeof report_bytes];
    struct handover_msg_report report;

    memcpy(bytes, report_bytes, sizeof bytes);
    for (size_t i = 0; i < sizeof bad; i++) {
        struct reader r = reader_of(bytes, sizeof bytes);

        bytes[VERSION_AT] = bad[i];
        cr_expect_eq(handover_msg_read_report(&r, &report), ERR_MALFORMED, "%u", bad[i]);
    }
}
