#include "server/worker/master_handover_msg.h"

#include <assert.h>
#include <string.h>

enum { DAY_S = 24 * 3600 };

static_assert(8 + 4 + 8 + 1 + HANDOVER_MSG_VERSION_MAX <= HANDOVER_MSG_MAX,
              "a report fits");

void handover_msg_put_report(struct writer *w, const struct handover_msg_report *report)
{
    size_t len = strlen(report->version);

    write_u64(w, report->started_ms);
    write_u32(w, report->calls);
    write_u64(w, report->oldest_ms);
    write_u8(w, (uint8_t)len);
    write_bytes(w, report->version, len);
}

void handover_msg_put_heartbeat(struct writer *w,
                                const struct handover_msg_heartbeat *heartbeat)
{
    write_u8(w, (uint8_t)heartbeat->state);
    write_u64(w, (uint64_t)heartbeat->zone.unix_s);
    write_u32(w, (uint32_t)heartbeat->zone.utc_offset_s);
}

enum err handover_msg_read_report(struct reader *r, struct handover_msg_report *report)
{
    size_t len;

    report->started_ms = read_u64(r);
    report->calls = read_u32(r);
    report->oldest_ms = read_u64(r);
    len = read_u8(r);
    if (len > HANDOVER_MSG_VERSION_MAX)
        return ERR_MALFORMED;
    read_copy(r, report->version, len);
    report->version[len] = '\0';
    for (size_t i = 0; i < len; i++)
        if (report->version[i] <= ' ' || report->version[i] > '~')
            return ERR_MALFORMED;
    return r->bad ? ERR_MALFORMED : ERR_OK;
}

enum err handover_msg_read_heartbeat(struct reader *r,
                                     struct handover_msg_heartbeat *heartbeat)
{
    uint8_t state = read_u8(r);

    heartbeat->zone.unix_s = (int64_t)read_u64(r);
    heartbeat->zone.utc_offset_s = (int32_t)read_u32(r);
    if (r->bad || state > HANDOVER_MSG_SERVING ||
        heartbeat->zone.utc_offset_s < -2 * DAY_S ||
        heartbeat->zone.utc_offset_s > 2 * DAY_S)
        return ERR_MALFORMED;
    heartbeat->state = (enum handover_msg_state)state;
    return ERR_OK;
}
