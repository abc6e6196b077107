/* replica/control/failing_lines.h: The dialplan lines whose calls keep ending with
 * TALLY_STATUS ERROR. Most dialplans let such calls through, so nobody else notices.
 *
 * The table is in shared memory. All workers write it without a lock, so simultaneous
 * errors may be miscounted or their texts mixed. It only feeds a warning. */
#ifndef REPLICA_CONTROL_FAILING_LINES_H
#define REPLICA_CONTROL_FAILING_LINES_H
#include <jansson.h>
#include <stdatomic.h>
#include <stdint.h>

enum {
    FAILING_LINES_MAX = 16, /* a further line replaces the least recent one */
    /* A line is reported after this many consecutive errors with the same message, */
    FAILING_LINES_REPEATS_MIN = 3,
    /* or with any messages: someone who is editing the line gets several. */
    FAILING_LINES_ERRORS_MIN = 10,
    FAILING_LINES_RECENT_MS = 15 * 60 * 1000, /* how long it is reported after the last */
    FAILING_LINES_TEXT_SIZE = 192,
};

/* A zeroed table is empty. */
struct failing_lines {
    /* Hashes of the lines, 0 if unused. They are adjacent, since every call reads them. */
    _Atomic uint64_t key[FAILING_LINES_MAX];
    struct failing_line {
        _Atomic uint64_t errors, repeats, last_ms;
        _Atomic uint64_t message;   /* hash of the last error */
        _Atomic uint64_t extension; /* hash of the extension of the last error */
        _Atomic char line[FAILING_LINES_TEXT_SIZE], error[FAILING_LINES_TEXT_SIZE];
    } entry[FAILING_LINES_MAX];
};

/* Records how a call ended; `error` is NULL for a success. `line` omits the extension,
 * because a line with a pattern has many. Two lines may therefore look alike, so only a
 * success at the extension of the last error ends the report. */
void failing_lines_record(struct failing_lines *lines, const char *line,
                          const char *extension, const char *error, uint64_t now_ms);

void failing_lines_clear(struct failing_lines *lines);

/* Returns an array of {"line", "error", "errors", "last_ms"}; `lines` may be NULL. */
json_t *failing_lines_json(const struct failing_lines *lines, uint64_t now_ms);

#endif
