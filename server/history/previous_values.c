/* The log can only be read forward. This reads its last segment, and then ever more segments
 * until each note's earlier change is among them, or they reach previous_since. */
#include "server/history/previous_values.h"

#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "common/base/minmax.h"
#include "replica/output/json_get.h"
#include "replica/output/json_text.h"

#define HASH_NONFATAL_OOM 1
#include <uthash.h>

enum {
    SEGMENTS_GROWTH = 4,
    NOTE_KEY_SIZE = UINT8_MAX + 1 + UINT8_MAX,
};

struct wanted_change {
    json_t *event;
    struct wanted_change *prev, *next;
};

struct tracked_note {
    struct wanted_change *wanted; /* those whose earlier change has not been read */
    /* The latest change that has been read. It is valid only if `pass` is the current one. */
    unsigned pass;
    struct id id;
    uint64_t ends_ms;
    uint8_t text_len;
    char text[TEXT_MAX_BYTES];
    UT_hash_handle hh;
    char key[]; /* the name, a NUL, and the note's key */
};

/* Writes the key of the hash table, and returns its length. */
static unsigned join_key(struct msg_text name, struct msg_text of,
                         char key[NOTE_KEY_SIZE])
{
    memcpy(key, name.bytes, name.len);
    key[name.len] = '\0';
    memcpy(key + name.len + 1, of.bytes, of.len);
    return name.len + 1U + of.len;
}

static struct tracked_note *track(struct previous_values *values, const json_t *event)
{
    const char *name = json_get_text(event, "name", ""),
               *listed = json_get_text(event, "of", "");
    char of[OF_MAX_BYTES + 1], key[NOTE_KEY_SIZE];
    const unsigned len = join_key(
        (struct msg_text){name, (uint8_t)strlen(name)},
        (struct msg_text){of, (uint8_t)key_unescape(listed, strlen(listed), of)}, key);
    struct tracked_note *note;

    HASH_FIND(hh, values->notes, key, len, note);
    if (note != NULL)
        return note;
    note = calloc(1, sizeof *note + len);
    if (note == NULL)
        return NULL;
    memcpy(note->key, key, len);
    HASH_ADD(hh, values->notes, key, len, note);
    if (note->hh.tbl != NULL)
        return note;
    free(note);
    return NULL;
}

bool previous_values_want(struct previous_values *values, json_t *event)
{
    struct tracked_note *note = track(values, event);
    struct wanted_change *change = note != NULL ? malloc(sizeof *change) : NULL;

    if (change == NULL)
        return false;
    change->event = event;
    DL_APPEND(note->wanted, change);
    values->unknown++;
    return true;
}

void previous_values_clear(struct previous_values *values)
{
    struct tracked_note *note = values->notes, *next_note;
    struct wanted_change *change, *next;

    HASH_CLEAR(hh, values->notes);
    for (; note != NULL; note = next_note) {
        next_note = note->hh.next;
        DL_FOREACH_SAFE(note->wanted, change, next)
        {
            free(change);
        }
        free(note);
    }
}

/* ---- the lookup ---- */

static struct wanted_change *find_wanted(const struct tracked_note *note,
                                         const struct event *event)
{
    struct wanted_change *change;
    char id[ID_HEX + 1];

    id_format(&event->id, id);
    DL_FOREACH(note->wanted, change)
    {
        if (json_get_unsigned(change->event, "time_ms") == event_time_ms(event) &&
            strcmp(json_get_text(change->event, "id", ""), id) == 0)
            break;
    }
    return change;
}

/* Gives a wanted event the note's latest state. Returns false if out of memory. */
static bool resolve(struct previous_values *values, struct tracked_note *note,
                    const struct event *event)
{
    struct wanted_change *change = find_wanted(note, event);
    json_t *json;

    if (change == NULL)
        return true;
    json = change->event;
    DL_DELETE(note->wanted, change);
    free(change);
    values->unknown--;
    if (event->is_new || note->text_len == 0 ||
        (note->ends_ms != 0 && note->ends_ms <= event_time_ms(event)))
        return true;
    return json_object_set_new(
               json, "previous",
               json_pack("{s:o, s:o*}", "text", json_of_bytes(note->text, note->text_len),
                         "ends_ms",
                         note->ends_ms != 0 ? json_integer((json_int_t)note->ends_ms)
                                            : NULL)) == 0;
}

static bool read_change(void *arg, const struct event *event)
{
    struct previous_values *values = arg;
    char key[NOTE_KEY_SIZE];
    const unsigned len = join_key(event->name, event->of, key);
    struct tracked_note *note;
    bool is_known;

    HASH_FIND(hh, values->notes, key, len, note);
    if (note == NULL || note->wanted == NULL)
        return true;
    /* After a gap in the log, the latest change that has been read may be an older one. */
    is_known = event->is_new || (note->pass == values->pass && event->replaced != NULL &&
                                 id_equal(event->replaced, &note->id));
    if (is_known && event->after.lsn >= values->first_lsn &&
        !resolve(values, note, event))
        return false;
    note->pass = values->pass;
    note->id = event->id;
    note->ends_ms = event->ends_ms;
    note->text_len = event->text.len;
    memcpy(note->text, event->text.bytes, event->text.len);
    return true;
}

static enum err search(struct previous_values *values, struct history_context *c,
                       struct event_query *q)
{
    struct history_range range = history_range_of(c->node);
    struct history_span span = {.since_ms = c->query.previous_since_ms,
                                .until_ms = UINT64_MAX,
                                .max_segments = 1};
    enum err err;

    history_context_prepare_lookup(c, q, EVENT_NOTE);
    range.limit = min_u64(range.limit, values->limit_lsn);
    for (err = event_query_open(q); err == ERR_OK; span.max_segments *= SEGMENTS_GROWTH) {
        values->pass++;
        event_query_rewind(q, span);
        err = event_query_read(q, &range);
        if (q->stopped)
            return ERR_MEMORY;
        if (values->unknown == 0 || !history_extent(q->history)->has_older)
            break;
    }
    return err;
}

enum err previous_values_look_up(struct previous_values *values,
                                 struct history_context *c)
{
    struct event_query q = {
        .ignores_withdrawals = true, .fn = read_change, .arg = values};
    enum err err;

    if (values->unknown == 0)
        return ERR_OK;
    err = search(values, c, &q);
    event_query_close(&q);
    for (const struct tracked_note *note = values->notes; note != NULL;
         note = note->hh.next)
        for (const struct wanted_change *each = note->wanted; each != NULL;
             each = each->next)
            if (json_object_set_new(each->event, "previous_unknown", json_true()) != 0)
                return ERR_MEMORY;
    return err;
}
