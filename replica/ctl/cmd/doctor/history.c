/* replica/ctl/cmd/doctor/history.c: Checks that the node keeps enough history to bill a
 * monthly quota. Its findings never change the exit status. */
#include <inttypes.h>
#include <stdio.h>

#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/request/name_kind.h"
#include "replica/ctl/cmd/doctor/doctor.h"
#include "replica/ctl/lib/disk_space.h"
#include "replica/health/notices.h"

#define DAY_MS UINT64_C(86400000)
#define GIB    (UINT64_C(1) << 30)
enum {
    NEEDED_DAYS = 62, /* to report a whole month at any time during the next one */
    SUGGESTED_DAYS = 70,
    QUIET_DAYS = 365, /* A first segment that takes longer to fill needs no advice yet. */
    DEFAULT_SEGMENT_BYTES = 16 << 20,
};

/* Returns the average over the history. Less than a day of it counts as one day. */
static uint64_t bytes_per_day(const json_t *history, const json_t *log)
{
    const uint64_t now_ms = clock_wall_ms(),
                   start_ms = json_get_unsigned(history, "start_ms");
    const uint64_t span_ms = start_ms != 0 && now_ms > start_ms ? now_ms - start_ms : 0;
    const uint64_t bytes = json_get_unsigned(history, "bytes") +
                           json_get_unsigned(log, "end") -
                           json_get_unsigned(log, "first");

    return (uint64_t)((double)bytes * (double)DAY_MS / (double)max_u64(span_ms, DAY_MS));
}

/* Returns true if no limit will apply for a long time, because no segment will be full. */
static bool is_quiet(const struct doctor *d, const json_t *log, uint64_t per_day)
{
    const uint64_t segment_bytes =
        d->conf != NULL ? d->conf->segment_bytes : DEFAULT_SEGMENT_BYTES;

    return !json_get_true(d->status, "erase_history") &&
           json_get_unsigned(log, "first") == 0 &&
           json_get_unsigned(log, "end") + QUIET_DAYS * per_day < segment_bytes;
}

static void check_settings(struct doctor *d, const json_t *history, uint64_t per_day)
{
    const uint64_t keep_bytes = json_get_unsigned(history, "keep_bytes");
    /* Half as much again allows for growth. */
    const uint64_t wanted_gib = per_day * SUGGESTED_DAYS * 3 / 2 / GIB + 1;
    const bool needs_time = json_get_unsigned(history, "keep_ms") < NEEDED_DAYS * DAY_MS;
    const bool needs_size = keep_bytes == 0 || keep_bytes < per_day * NEEDED_DAYS;
    char rate[CTL_SIZE_SIZE], time_line[32] = "", size_line[48] = "";

    if (needs_time)
        snprintf(time_line, sizeof time_line, "keep-time = %dd", SUGGESTED_DAYS);
    if (needs_size)
        snprintf(size_line, sizeof size_line, "keep-size = %" PRIu64 "g", wanted_gib);
    ctl_format_size(per_day, rate);
    if (needs_time || needs_size)
        doctor_warn(
            d, "history",
            "at %s of log a day, this node will not keep a whole past month of its "
            "monthly quotas. To bill from them, set %s%s%s in [log] of tally.conf, "
            "and run: systemctl reload tally",
            rate, time_line, needs_time && needs_size ? " and " : "", size_line);
    else
        doctor_say(d, "history", NULL,
                   "keep-time and keep-size cover a whole past month, at %s of log a day",
                   rate);
}

static void check_space(struct doctor *d, const json_t *history, uint64_t per_day)
{
    const uint64_t needed = per_day * NEEDED_DAYS + RETENTION_MIN_FREE_BYTES;
    char missing[CTL_SIZE_SIZE];
    struct disk_space space;
    uint64_t available;

    if (!disk_space_read(&space))
        return;
    available = space.free + json_get_unsigned(history, "bytes");
    if (available >= needed)
        return;
    ctl_format_size(needed - available, missing);
    doctor_warn(d, "history",
                "the disk has no space for a whole past month of history. Free up %s, or "
                "set archive in [log] of tally.conf to a directory on another disk",
                missing);
}

static bool has_monthly_quota(struct doctor *d)
{
    json_t *response = NULL;
    json_int_t periods;

    (void)ctl_node_try_request(&d->ctl->node, ctl_plain_request("periods"),
                               CTL_TIMEOUT_MS, &response);
    periods = json_get_number(response, "periods");
    json_decref(response);
    return (periods & NAME_PERIOD_CALENDAR << CALENDAR_MONTH) != 0;
}

void doctor_history(struct doctor *d)
{
    const json_t *history = json_object_get(d->status, "history"),
                 *log = json_object_get(d->status, "log");
    const uint64_t per_day = bytes_per_day(history, log);
    json_t *notice = notice_of_history(d->status);

    if (notice != NULL)
        doctor_warn(d, "history", "%s; %s", json_get_text(notice, "what", ""),
                    json_get_text(notice, "do", ""));
    json_decref(notice);
    if (history == NULL || json_is_object(json_object_get(d->status, "archive")) ||
        is_quiet(d, log, per_day) || !has_monthly_quota(d))
        return;
    check_settings(d, history, per_day);
    check_space(d, history, per_day);
}
