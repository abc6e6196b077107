/* replica/history/call_note.h: The key of a call, and the note TALLY_call, which stores the call's
 * corrections under that key (replica/FORMAT.md). No I/O. */
#ifndef REPLICA_HISTORY_CALL_NOTE_H
#define REPLICA_HISTORY_CALL_NOTE_H
#include "common/request/call_details.h"
#include "common/rules/phone_notes.h"
#include "replica/history/event.h"

/* ---- keys ---- */

/* The time says where the log has the call. It also tells apart old counts that share an id. */
struct call_key {
    uint64_t hash;   /* of the id of the call's request, which depends on the quota */
    uint32_t minute; /* since 1970 */
};

enum { CALL_KEY_SIZE = 17 }; /* with the NUL */

struct call_key call_key_of_request(const struct id *id, uint64_t time_ms);
/* Returns the key of a quota's count. That of a corrected call is the same in all its counts. */
struct call_key call_key_of(const struct event *count);
/* Returns `text`. Keys sort by their time. */
const char *call_key_format(struct call_key key, char text[CALL_KEY_SIZE]);
/* Ignores case. Returns false if the text is not a key. */
bool call_key_parse(struct slice text, struct call_key *key);

static inline uint64_t call_key_ms(struct call_key key)
{
    return key.minute * UINT64_C(60000);
}

/* ---- notes ---- */

enum call_origin {
    CALL_COUNTED,
    CALL_ADDED,        /* A report that overlaps it replaces it. */
    CALL_ADDED_FORCED, /* Nothing replaces it. */
    CALL_ADDED_BY_ID,  /* It is the same call as any report or estimate with its key. */
    CALL_ORIGINS
};

/* Finds the counts of a call that have other keys: those of its other meters and Local legs. */
struct call_leg {
    uint32_t channel; /* see call_leg_channel() */
    uint64_t time_ms;
};

enum {
    CALL_LEGS_MAX = 5,
    CALL_LEG_TOLERANCE_MS = 1000, /* between the times of one leg's counts */
    CALL_SECONDS_MAX = 7 * 24 * 3600,
};

struct call_note {
    struct call_key key;

    /* Which call it is: */
    char phone[OF_MAX_BYTES + 1], quota[NAME_MAX_BYTES + 1];
    uint64_t period, time_ms;
    struct call_leg leg[CALL_LEGS_MAX];
    size_t legs;
    enum call_origin origin;
    char details[TAG_MAX_BYTES + 1]; /* of an added call, as the tag of a count */
    bool counts_seconds;             /* The unit of an added call's quota is a second. */

    /* What has changed: */
    uint32_t seconds;          /* 0 if the length has not */
    char to[OF_MAX_BYTES + 1]; /* "" if the phone has not */
    bool is_waived;

    /* The units of credit that all revisions have offered to refund, and this one's share of them. */
    int64_t refunded, refund;
    uint64_t revision, at_ms;
    char reason[PHONE_NOTE_SIZE];
};

/* Returns false if the key or the value is invalid. */
bool call_note_parse(struct slice key, struct msg_text value, struct call_note *note);
/* Returns the value's length, which is greater than TEXT_MAX_BYTES if it does not fit. */
size_t call_note_format(const struct call_note *note, char value[PHONE_NOTE_SIZE]);
/* Returns true if the notes differ at most in their revision, time and reason. */
bool call_note_has_same_effect(const struct call_note *a, const struct call_note *b);
/* Returns the length that the note gives its call, or 0 if that is the counted one. */
uint32_t call_note_seconds(const struct call_note *note);

/* Shortens the result of call_details_id_hash() to what a note stores. */
static inline uint32_t call_leg_channel(uint64_t id_hash)
{
    return (uint32_t)(id_hash >> 40);
}

#endif
