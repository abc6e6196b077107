/* tests/unit/server/worker/test_master_handover_msg.c: Tests the messages between old workers
 * and masters. The two may be of different releases, so these bytes must never change. */
#include "server/worker/master_handover_msg.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <string.h>

#include "server/worker/worker.h"

/* An encoded report and heartbeat, each with two trailing bytes such as a later release
 * might append. */
static const uint8_t report_bytes[] = {1, 2, 0, 0, 0, 0, 0, 0, 3,   4,   0,   0, 5,
                                       6, 0, 0, 0, 0, 0, 0, 3, '0', '.', '1', 9, 9};
static const uint8_t heartbeat_bytes[] = {2, 7,    8,    0,    0,    0, 0, 0,
                                          0, 0xf0, 0xf1, 0xff, 0xff, 9, 9};
enum { APPENDED = 2, VERSION_OFFSET = 21 };

Test(handover_msg, the_socket_path_and_the_signal_match_released_versions)
{
    cr_expect_str_eq(HANDOVER_MSG_PATH, "ipc/master");
    cr_expect_eq(WORKER_CUT, SIGQUIT);
}

Test(handover_msg, a_report_has_a_fixed_encoding_and_trailing_bytes_are_ignored)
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

Test(handover_msg, a_heartbeat_has_a_fixed_encoding_and_trailing_bytes_are_ignored)
{
    struct reader r = reader_of(heartbeat_bytes, sizeof heartbeat_bytes);
    uint8_t bytes[HANDOVER_MSG_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct handover_msg_heartbeat heartbeat;

    cr_assert_eq(handover_msg_read_heartbeat(&r, &heartbeat), ERR_OK);
    cr_expect(heartbeat.state == HANDOVER_MSG_SERVING && heartbeat.zone.unix_s == 0x807 &&
              heartbeat.zone.utc_offset_s == -3600);
    cr_expect(HANDOVER_MSG_DOWN == 0 && HANDOVER_MSG_RECOVERING == 1);
    handover_msg_put_heartbeat(&w, &heartbeat);
    cr_assert_eq(w.len, sizeof heartbeat_bytes - APPENDED);
    cr_expect_arr_eq(bytes, heartbeat_bytes, w.len);
}

Test(handover_msg, truncated_messages_are_malformed)
{
    struct handover_msg_report report;
    struct handover_msg_heartbeat heartbeat;

    for (size_t len = 0; len < sizeof report_bytes - APPENDED; len++) {
        struct reader r = reader_of(report_bytes, len);

        cr_expect_eq(handover_msg_read_report(&r, &report), ERR_MALFORMED, "%zu", len);
    }
    for (size_t len = 0; len < sizeof heartbeat_bytes - APPENDED; len++) {
        struct reader r = reader_of(heartbeat_bytes, len);

        cr_expect_eq(handover_msg_read_heartbeat(&r, &heartbeat), ERR_MALFORMED, "%zu",
                     len);
    }
}

Test(handover_msg, a_version_with_spaces_control_characters_or_non_ascii_is_malformed)
{
    static const uint8_t bad[] = {0, 0x1b, ' ', 0x7f, 0xff};
    uint8_t bytes[sizeof report_bytes];
    struct handover_msg_report report;

    memcpy(bytes, report_bytes, sizeof bytes);
    for (size_t i = 0; i < sizeof bad; i++) {
        struct reader r = reader_of(bytes, sizeof bytes);

        bytes[VERSION_OFFSET] = bad[i];
        cr_expect_eq(handover_msg_read_report(&r, &report), ERR_MALFORMED, "%u", bad[i]);
    }
}
