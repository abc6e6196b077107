#include "replica/ctl/cmd/cluster/merge/merge_notes.h"

#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/request/key.h"
#include "common/rules/phone_labels.h"
#include "common/rules/phone_setting.h"
#include "common/rules/phone_terms.h"
#include "common/rules/timeline.h"
#include "replica/billing/prices.h"
#include "replica/ctl/cmd/cluster/merge/added_positions.h"
#include "replica/ctl/cmd/cluster/merge/merge_prices.h"
#include "replica/engine/block/component.h"
#include "replica/history/call_note.h"
#include "replica/history/note_filter.h"
#include "replica/phones/phone_store.h"

enum { SHORT_LIST_MAX = 5000 };

struct walk {
    struct merge_writer *writer;
    struct merge_counts *counts;
    const struct core *core;
    enum merge_notes_part part;
    uint64_t items;
    struct listed_key
        page[MERGE_BATCH_MAX]; /* the notes whose recalls are in the batch */
    char terms[MERGE_BATCH_MAX]
              [PHONE_NOTE_SIZE]; /* the values of those that were rewritten */
};

static bool is_same(struct msg_text a, struct msg_text b)
{
    return a.len == b.len && (b.len == 0 || memcmp(a.bytes, b.bytes, b.len) == 0);
}

/* ---- one page ---- */

/* Settings also record when and by whom they were made, and terms decide nothing. */
static bool is_equivalent(enum phone_note note, struct msg_text a, struct msg_text b)
{
    struct phone_setting first, second;

    if (!phone_note_is_setting(note))
        return phone_note_is_from_calls(note) || note == PHONE_NOTE_FRAUD_UNLOCK ||
               is_same(a, b);
    first = phone_setting_parse(a);
    second = phone_setting_parse(b);
    return first.state == second.state && first.max == second.max;
}

static struct msg_text first_word(struct msg_text value)
{
    value.len = (uint8_t)slice_find((struct slice){value.bytes, value.len}, " ");
    return value;
}

/* Returns true if this node's value is to be written. */
static bool compare(struct walk *walk, const struct msg_request *r,
                    struct msg_text clusters, struct msg_text own)
{
    const enum phone_note note = phone_note_named(r->name, r->name_len);
    char key[KEY_ESCAPED_SIZE];

    if (clusters.len == 0 && r->of.len == 0)
        ctl_complain("warning: %.*s is now \"%.*s\" at every site", r->name_len, r->name,
                     own.len, own.bytes);
    if (clusters.len == 0 || is_equivalent(note, clusters, own))
        return clusters.len == 0;
    walk->counts->differences++;
    key_escape(r->of.bytes, r->of.len, key);
    if (note == PHONE_NOTE_LOCK) {
        ctl_complain("warning: phone %s stays locked, although one side had unlocked it",
                     key);
        return phone_setting_parse(own).state == SETTING_ON;
    }
    if (phone_note_is_setting(note)) {
        clusters = first_word(clusters);
        own = first_word(own);
    }
    ctl_complain("warning: %.*s%s%s stays \"%.*s\"; this node had \"%.*s\"", r->name_len,
                 r->name, *key != '\0' ? " of " : "", key, clusters.len, clusters.bytes,
                 own.len, own.bytes);
    return false;
}

/* Sends the recalls, and reuses them as the writes. The cursor then moves past the page, so that
 * a later run revives no note that has been deleted meanwhile. */
static void finish_page(struct walk *walk)
{
    struct merge_writer *w = walk->writer;
    const size_t count = w->count;
    uint64_t now_ms;

    if (!merge_writer_flush(w))
        return;
    now_ms = clock_wall_ms();
    for (size_t i = 0; i < count; i++) {
        const struct listed_key *note = &walk->page[i];
        struct msg_request request = w->batch[i].request;

        if ((note->ends_ms != 0 && note->ends_ms <= now_ms) ||
            !compare(walk, &request, w->batch[i].response.text, note->value))
            continue;
        request.verb = VERB_REMEMBER;
        request.text = note->value;
        request.for_ms = note->ends_ms != 0 ? note->ends_ms - now_ms : 0;
        join_note_mark_copy(&request.id);
        key_mark_id(&request);
        w->batch[w->count++].request = request;
    }
    merge_writer_commit(w);
}

/* A later merge must know that the name has a prefix. */
static struct msg_text terms_with_site(struct msg_text value, const char *prefix,
                                       char text[PHONE_NOTE_SIZE])
{
    struct phone_terms terms = phone_terms_parse(value);

    snprintf(terms.site, sizeof terms.site, "%s", prefix);
    return phone_terms_format(&terms, text);
}

/* Replaces *of with the key under which a label is carried, which may be in `buffer`. Returns false
 * if the log has a label under that key too, which takes precedence. */
static bool rename_label(const struct walk *walk, struct msg_text *of,
                         char buffer[OF_MAX_BYTES])
{
    const struct merge_rename *r = &walk->writer->rename;

    *of = site_phones_rename_label(&r->phones, r->prefix, *of, buffer);
    return of->bytes != buffer ||
           phone_store_label(&(struct phone_store){walk->core, *of, r->phones.country})
                   .len == 0;
}

/* A former label gets the same prefix as the phone's label. */
static struct msg_text rename_former_label(const struct merge_rename *r,
                                           struct msg_text of, char buffer[OF_MAX_BYTES])
{
    char renamed[OF_MAX_BYTES];
    struct msg_text phone;
    struct timeline_mark mark;

    return timeline_mark_parse(of, &phone, &mark)
               ? timeline_mark_key(
                     site_phones_rename_label(&r->phones, r->prefix, phone, renamed),
                     mark, buffer)
               : of;
}

static void rename_phone(const struct merge_rename *r, char phone[OF_MAX_BYTES + 1])
{
    char buffer[OF_MAX_BYTES];
    const struct msg_text renamed =
        site_phones_rename_label(&r->phones, r->prefix, phone_text(phone), buffer);

    memmove(phone, renamed.bytes, renamed.len);
    phone[renamed.len] = '\0';
}

/* A corrected call keeps its key, and its phones get the prefix even if they have no other call. The
 * reason comes last, and loses its end if the prefixes leave no space for it. */
static struct msg_text rename_in_call(const struct merge_rename *r, struct msg_text key,
                                      struct msg_text value, char text[PHONE_NOTE_SIZE])
{
    struct call_note note;
    size_t len;

    if (*r->prefix == '\0' ||
        !call_note_parse((struct slice){key.bytes, key.len}, value, &note))
        return value;
    rename_phone(r, note.phone);
    rename_phone(r, note.to);
    len = call_note_format(&note, text);
    return (struct msg_text){
        text, (uint8_t)text_cut(text, len, TEXT_MAX_BYTES - (len > TEXT_MAX_BYTES))};
}

/* Other notes in the list of prices are carried as they are. */
static bool is_price(struct msg_text name, struct msg_text of)
{
    char key[OF_MAX_BYTES + 1];
    struct price price;

    if (of.len == 0 || !is_same(name, phone_text(PRICES_LIST)))
        return false;
    snprintf(key, sizeof key, "%.*s", of.len, of.bytes);
    return price_parse_key(key, &price);
}

static void queue_note(struct walk *walk, const struct listed_key *note)
{
    struct merge_writer *w = walk->writer;
    struct msg_text name, of;
    char key[OF_MAX_BYTES];
    enum phone_note kind;
    bool is_wanted;

    note_op_split(&(struct op){.key = note->key, .key_len = note->key_len}, &name, &of);
    /* The positions are recorded with the counters. */
    is_wanted = !note->hidden && !(is_same(name, phone_text(ADDED_POSITIONS_NOTE)) &&
                                   (is_same(of, phone_text(ADDED_POSITIONS_LOCK_KEY)) ||
                                    added_positions_is_stream(of)));
    kind = phone_note_named(name.bytes, name.len);
    if (is_wanted && kind == PHONE_NOTE_USER) {
        of = rename_former_label(&w->rename, of, key);
        is_wanted = of.len > 0;
    } else if (is_wanted && kind < PHONE_NOTE_USER) {
        is_wanted = kind != PHONE_NOTE_DIALED &&
                    !merge_rename_is_superseded(&w->rename, kind, of);
        of = merge_rename_key(&w->rename, of, key);
    } else if (is_wanted && is_same(name, phone_text(PHONE_LABELS_LIST))) {
        is_wanted = rename_label(walk, &of, key);
    }
    walk->counts->notes += is_wanted;
    if (!merge_writer_next_is_due(w) || !is_wanted || is_price(name, of))
        return;
    walk->page[w->count] = *note;
    if (kind == PHONE_NOTE_TERMS && of.bytes == key)
        walk->page[w->count].value =
            terms_with_site(note->value, w->rename.prefix, walk->terms[w->count]);
    if (kind == PHONE_NOTE_CALL)
        walk->page[w->count].value =
            rename_in_call(&w->rename, of, note->value, walk->terms[w->count]);
    merge_writer_match_spellings(
        w, merge_writer_queue(w, VERB_RECALL, name, of, phone_text("")));
    if (w->count == MERGE_BATCH_MAX)
        finish_page(walk);
}

/* One price can become several notes, so the prices are not numbered items. Every run carries them
 * until the cursor has passed the item that follows them. */
static void carry_prices(struct walk *walk)
{
    struct merge_writer *w = walk->writer;
    json_auto_t *notes = merge_prices_to_carry(w->log, w->rename.prefix);

    w->failed |= notes == NULL;
    for (size_t i = 0; i < json_array_size(notes) && !w->failed; i++) {
        const json_t *note = json_array_get(notes, i);

        walk->page[w->count] =
            (struct listed_key){.value = phone_text(json_get_text(note, "value", ""))};
        merge_writer_queue(w, VERB_RECALL, phone_text(PRICES_LIST),
                           phone_text(json_get_text(note, "of", "")), phone_text(""));
        if (w->count == MERGE_BATCH_MAX || i + 1 == json_array_size(notes))
            finish_page(walk);
    }
}

/* ---- the order of notes ---- */

/* A list's keys begin with its name and a zero byte. A note without a key is a list by itself. */
static size_t list_prefix_len(const struct listed_key *note)
{
    return strnlen(note->key, note->key_len) + 1;
}

/* Advances to the next note, and returns true if it belongs to the same list. */
static bool next_in_list(const struct core *core, struct listed_key *note)
{
    const char *prefix = note->key;
    const size_t len = list_prefix_len(note);

    return len <= note->key_len &&
           notes_component.next(core, note->key, note->key_len, note) &&
           note->key_len >= len && memcmp(note->key, prefix, len) == 0;
}

static bool next_list(const struct core *core, struct listed_key *first)
{
    const size_t len = list_prefix_len(first);
    char end[UINT8_MAX];

    if (len > first->key_len)
        return notes_component.next(core, first->key, first->key_len, first);
    memset(end, 0xff, sizeof end);
    memcpy(end, first->key, len);
    return notes_component.next(core, end, sizeof end, first);
}

static enum merge_notes_part part_of(const struct core *core, struct listed_key first)
{
    if (phone_note_named(first.key, list_prefix_len(&first) - 1) != PHONE_NOTES)
        return MERGE_SHORT_LISTS;
    for (size_t i = 0; i < SHORT_LIST_MAX; i++)
        if (!next_in_list(core, &first))
            return MERGE_SHORT_LISTS;
    return MERGE_LONG_LISTS;
}

/* Deleted and expired notes are visited too, so that the clock changes no number. */
static void for_each_note(struct walk *walk,
                          void (*visit)(struct walk *, const struct listed_key *))
{
    for (struct listed_key first = {.key = ""};
         !walk->writer->failed && next_list(walk->core, &first);) {
        struct listed_key note = first;

        if (part_of(walk->core, first) != walk->part)
            continue;
        do
            visit(walk, &note);
        while (!walk->writer->failed && next_in_list(walk->core, &note));
    }
}

static void count_note(struct walk *walk, const struct listed_key *note)
{
    (void)note;
    walk->items++;
}

void merge_notes(struct merge_writer *w, enum merge_notes_part part,
                 struct merge_counts *counts)
{
    struct walk walk = {
        .writer = w, .counts = counts, .core = w->log->ctl.node.look.core, .part = part};

    merge_writer_flush(w);
    if (part == MERGE_SHORT_LISTS && w->cursor <= w->item)
        carry_prices(&walk);
    for_each_note(&walk, count_note);
    merge_writer_begin_stage(w, part == MERGE_LONG_LISTS ? "long lists" : "notes",
                             walk.items);
    for_each_note(&walk, queue_note);
    finish_page(&walk);
}
