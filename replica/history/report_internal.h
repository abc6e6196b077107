/* replica/history/report_internal.h: What the parts of a report share. */
#ifndef REPLICA_HISTORY_REPORT_INTERNAL_H
#define REPLICA_HISTORY_REPORT_INTERNAL_H
#include "replica/history/report.h"
#include "replica/history/table_hash.h"

/* Returns how many bytes of a key are hashed and compared: whole words, up to the end of `of`. */
static inline unsigned report_key_size(const struct report_key *key)
{
    unsigned len = 0;

    while (len < sizeof key->of && key->of[len] != '\0')
        len += sizeof(uint64_t);
    return (unsigned)offsetof(struct report_key, of) + len;
}

/* Finds or adds the key's row for the time `ms`, and sets key->start_ms. Returns NULL if out of
 * memory. */
struct report_row *report_row_at(struct report *r, struct report_key *key, uint64_t ms);

/* The parts of report_add(), report_finish() and report_clear() that handle limits. */
bool report_slots_add(struct report *r, const struct report_key *key,
                      const struct event *event);
enum err report_slots_finish(struct report *r, uint64_t first_ms);
void report_slots_clear(struct report *r);

#endif
