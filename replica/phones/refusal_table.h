/* replica/phones/refusal_table.h: The calls that this node has refused recently
 * (common/rules/refused_call.h). They are not logged, so a restart loses them.
 *
 * The table has a fixed size, and is in shared memory. Workers write it and the state
 * process reads it, and none of them waits for another. A phone's refusals are all in one
 * bucket. A full bucket drops the oldest refusal of the name that has the most there, so a
 * flood of callers on one quota does not displace the few refusals of another. */
#ifndef REPLICA_PHONES_REFUSAL_TABLE_H
#define REPLICA_PHONES_REFUSAL_TABLE_H
#include "common/rules/refused_call.h"

enum {
    REFUSAL_TABLE_SIZE = 2048,
    REFUSAL_TABLE_PER_PHONE = 8,
    REFUSAL_NUMBER_SIZE = 48, /* including the NUL; a longer number is truncated */
};

/* A copy of a struct refused_call. Absent texts are "". */
struct recent_refusal {
    uint64_t serial;  /* increases with each refusal */
    uint64_t time_ms; /* wall clock */
    uint64_t period;  /* of a quota, as the type of its records (quota_record.h) */
    int64_t max;
    enum refusal_cause cause;
    char phone[OF_MAX_BYTES + 1]; /* in its canonical spelling */
    char name[NAME_MAX_BYTES + 1];
    char entry[REFUSAL_NUMBER_SIZE], number[REFUSAL_NUMBER_SIZE];
};

/* Maps the table and the counts of refusal_counts.h, and makes them the handler of refused calls.
 * The master calls this before it forks. Without it, the functions below find nothing.
 * Errors: ERR_MEMORY */
enum err refusal_table_map(void);

/* Erases the refusals from before this wall-clock time. */
void refusal_table_erase(uint64_t before_ms);

/* Writes the spelling under which the table keeps a phone. */
void refusal_table_key(struct msg_text phone, unsigned country,
                       char key[OF_MAX_BYTES + 1]);

/* These copy the refusals of one phone, or of all, newest first, and return their number.
 * The phone's refusals, or the list of phones, are complete from the wall-clock time
 * *since_ms, which is 0 without a table. */
size_t refusal_table_find(const char *key,
                          struct recent_refusal refusals[REFUSAL_TABLE_PER_PHONE],
                          uint64_t *since_ms);
size_t refusal_table_list(struct recent_refusal refusals[REFUSAL_TABLE_SIZE],
                          uint64_t *since_ms);

#endif
