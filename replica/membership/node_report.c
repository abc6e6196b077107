#include "replica/membership/node_report.h"

#include <string.h>

const char *report_state_name(enum etcd_state state)
{
#define MEMBER_STATE_NAME(name, text) text,
    static const char *const names[] = {MEMBER_STATES(MEMBER_STATE_NAME)};

    return names[state];
}

static size_t find_unreachable(const struct report *report, const struct public_key *node)
{
    size_t i = 0;

    while (i < report->knock_count &&
           memcmp(report->knocks[i].hint, node->byte, REPORT_HINT_BYTES) != 0)
        i++;
    return i;
}

void report_note(struct report *report, const struct public_key *node,
                 enum roster_port port, bool refused)
{
    const size_t i = find_unreachable(report, node);

    if (i == ROSTER_LIVE_MAX)
        return;
    if (i == report->knock_count) {
        report->knocks[report->knock_count++] = (struct knock){.silent = 0};
        memcpy(report->knocks[i].hint, node->byte, REPORT_HINT_BYTES);
    }
    *(refused ? &report->knocks[i].refused : &report->knocks[i].silent) |=
        (uint8_t)(1U << port);
}

struct knock report_knock(const struct report *report, const struct public_key *node)
{
    const size_t i = find_unreachable(report, node);

    return i < report->knock_count ? report->knocks[i] : (struct knock){.silent = 0};
}

void report_write(const struct report *report, const struct roster *roster,
                  struct writer *w)
{
    uint8_t bytes[REPORT_MAX];
    struct writer body = writer_of(bytes, sizeof bytes);

    write_u8(&body, (uint8_t)report->state);
    write_u8(&body, report->final);
    write_u64(&body, report->era);
    write_u16(&body, report->version);
    write_u16(&body, report->needs);
    write_u8(&body, report->voters);
    write_u8(&body, report->knock_count);
    for (size_t i = 0; i < report->knock_count; i++) {
        write_bytes(&body, report->knocks[i].hint, REPORT_HINT_BYTES);
        write_u8(&body, report->knocks[i].silent);
        write_u8(&body, report->knocks[i].refused);
    }
    write_u16(w, (uint16_t)body.len);
    write_bytes(w, bytes, body.len);
    if (roster != NULL)
        roster_write(roster, NULL, w);
}

enum err report_read(const uint8_t *bytes, size_t len, struct report *report,
                     struct roster *roster)
{
    struct reader all = reader_of(bytes, len), r;
    const size_t body_len = read_u16(&all);
    const uint8_t *body = read_bytes(&all, body_len);
    uint8_t state;

    if (all.bad)
        return ERR_MALFORMED;
    r = reader_of(body, body_len);
    state = read_u8(&r);
    *report = (struct report){.state = state < ETCD_STATES ? state : ETCD_UNKNOWN};
    report->final = read_bool(&r);
    report->era = read_u64(&r);
    report->version = read_u16(&r);
    report->needs = read_u16(&r);
    report->voters = read_u8(&r);
    report->knock_count = read_u8(&r);
    if (report->knock_count > ROSTER_LIVE_MAX)
        return ERR_MALFORMED;
    for (size_t i = 0; i < report->knock_count; i++) {
        read_copy(&r, report->knocks[i].hint, REPORT_HINT_BYTES);
        report->knocks[i].silent = read_u8(&r);
        report->knocks[i].refused = read_u8(&r);
    }
    return r.bad ? ERR_MALFORMED : roster_read(all.at, all.left, roster, NULL);
}
