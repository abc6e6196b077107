#include "replica/ctl/cmd/cluster/merge/added_positions.h"

#include <inttypes.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/request/refusal.h"
#include "common/rules/phone_notes.h"
#include "replica/ctl/lib/client/batch.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"
#include "replica/engine/block/component.h"
#include "replica/engine/cluster/join.h"
#include "replica/engine/core/core.h"
#include "replica/engine/dir/key.h"
#include "replica/engine/log/read_with_archive.h"
#include "replica/history/note_filter.h"

enum {
    BATCH_SIZE = 256,
    LOCK_RETRY_MS = 200,
    LOCK_WAIT_MS = 60000,
    /* While a member is down, no write is FINAL. The lock then counts as taken after this
     * many PROVISIONAL writes in a row, which reachable members have had time to
     * contest. */
    LOCK_PROVISIONAL_WINS = 5,
};

/* The strings must outlive the request. */
static struct ctl_batch_item note_request(uint8_t verb, const char *key,
                                          const char *value)
{
    struct ctl_batch_item item = {
        .request = {.verb = verb,
                    .of = phone_text(key),
                    .text = phone_text(value),
                    .name = ADDED_POSITIONS_NOTE,
                    .name_len = sizeof ADDED_POSITIONS_NOTE - 1}};

    randombytes_buf(&item.request.id, sizeof item.request.id);
    return item;
}

static enum ctl_exit check_response(const struct ctl_batch_item *item)
{
    static const struct refusal_wording wording = {.unknown = "the node did not respond"};
    char text[REFUSAL_TEXT_SIZE];

    if (status_has_number(item->response.status))
        return CTL_OK;
    ctl_complain("cannot record which counts were added: %s. Run this command again to "
                 "resume",
                 refusal_format(&wording, &item->request, &item->response, text));
    return CTL_FAILED;
}

static void copy_value(const struct ctl_batch_item *item, char *to, size_t size)
{
    snprintf(to, size, "%.*s", (int)item->response.text.len, item->text);
}

/* ---- the lock ---- */

/* Returns the name of the other member that has this key, or NULL if there is none. */
static const char *other_member(const json_t *status, const char *key)
{
    const json_t *node;
    size_t i;

    json_array_foreach(ctl_status_nodes(status), i, node)
    {
        if (!json_get_true(node, "self") &&
            strcmp(json_get_text(node, "key", ""), key) == 0)
            return json_get_text(node, "name", "?");
    }
    return NULL;
}

enum ctl_exit added_positions_lock(struct ctl *ctl)
{
    const uint64_t deadline_ms = clock_mono_ms() + LOCK_WAIT_MS;
    char holder[KEY_HEX_SIZE] = "", name[NODE_NAME_MAX + 1] = "another node";
    unsigned wins = 0;

    for (; clock_mono_ms() < deadline_ms; poll(NULL, 0, LOCK_RETRY_MS)) {
        struct ctl_batch_item item;
        json_auto_t *status = NULL;
        enum ctl_exit code = ctl_request(ctl, ctl_plain_request("status"), &status);
        const char *other;

        if (code != CTL_OK)
            return code;
        /* Wait for a holder that is a member, and replace one that was removed. */
        other = other_member(status, holder);
        if (other != NULL)
            snprintf(name, sizeof name, "%s", other);
        item = note_request(VERB_REMEMBER, ADDED_POSITIONS_LOCK_KEY,
                            json_get_text(status, "key", ""));
        item.request.compares = item.request.late_provisional = true;
        item.request.old = phone_text(other != NULL ? "" : holder);
        code = ctl_batch_submit(&item, 1);
        wins = status_has_number(item.response.status) ? wins + 1 : 0;
        if (code != CTL_OK || item.response.status == STATUS_FINAL ||
            wins == LOCK_PROVISIONAL_WINS)
            return code;
        if (item.response.status == STATUS_UNAVAILABLE ||
            item.response.refusal == REFUSAL_KEY_LIMIT)
            return check_response(&item);
        copy_value(&item, holder, sizeof holder);
    }
    ctl_complain("%s has not finished adding its counts. Complete its tallyctl cluster "
                 "join, then run this command again",
                 name);
    return CTL_FAILED;
}

enum ctl_exit added_positions_unlock(void)
{
    struct ctl_batch_item item = note_request(VERB_FORGET, ADDED_POSITIONS_LOCK_KEY, "");
    const enum ctl_exit code = ctl_batch_submit(&item, 1);

    return code == CTL_OK ? check_response(&item) : code;
}

/* ---- the positions ---- */

#define ADDING "adding="

struct exchange {
    enum { READ, BEGIN, COMMIT } step;
    const char *log_id;
    const json_t *positions;
    json_t *found;     /* READ */
    bool is_contested; /* READ */
};

static struct ctl_batch_item record_request(const struct exchange *x, const char *stream,
                                            uint64_t end, char value[PHONE_NOTE_SIZE])
{
    if (x->step == READ)
        return note_request(VERB_RECALL, stream, "");
    if (x->step == BEGIN)
        snprintf(value, PHONE_NOTE_SIZE, "%" PRIu64 " " ADDING "%s",
                 json_get_unsigned(x->positions, stream), x->log_id);
    else
        snprintf(value, PHONE_NOTE_SIZE, "%" PRIu64, end);
    return note_request(VERB_REMEMBER, stream, value);
}

static void take_record(struct exchange *x, const char *stream, uint64_t end,
                        struct msg_text value)
{
    const uint64_t number = phone_note_number(value, "");
    const struct slice adder = phone_note_field(value, ADDING);

    x->is_contested |= number < end && adder.len > 0 && !slice_equals(adder, x->log_id);
    if (number > json_get_unsigned(x->found, stream))
        json_object_set_new(x->found, stream, json_integer((json_int_t)number));
}

/* Sends one request for each stream in which `wanted` is ahead of x->positions. */
static enum ctl_exit exchange_records(struct exchange *x, json_t *wanted)
{
    static struct ctl_batch_item batch[BATCH_SIZE];
    static char values[BATCH_SIZE][PHONE_NOTE_SIZE];
    enum ctl_exit code = CTL_OK;

    for (void *at = json_object_iter(wanted); at != NULL && code == CTL_OK;) {
        const char *streams[BATCH_SIZE];
        size_t count = 0;

        for (; at != NULL && count < BATCH_SIZE; at = json_object_iter_next(wanted, at)) {
            const char *stream = streams[count] = json_object_iter_key(at);
            const uint64_t end = json_get_unsigned(wanted, stream);

            batch[count] = record_request(x, stream, end, values[count]);
            count += end > json_get_unsigned(x->positions, stream);
        }
        code = count > 0 ? ctl_batch_submit(batch, count) : CTL_OK;
        for (size_t i = 0; i < count && code == CTL_OK; i++) {
            code = check_response(&batch[i]);
            if (x->step == READ)
                take_record(x, streams[i], json_get_unsigned(wanted, streams[i]),
                            (struct msg_text){batch[i].text, batch[i].response.text.len});
        }
    }
    return code;
}

enum ctl_exit added_positions_read(json_t *wanted, const char *log_id, json_t *positions,
                                   bool *is_contested)
{
    struct exchange x = {
        .step = READ, .log_id = log_id, .positions = positions, .found = positions};
    const enum ctl_exit code = exchange_records(&x, wanted);

    *is_contested |= x.is_contested;
    return code;
}

enum ctl_exit added_positions_begin(json_t *wanted, const char *log_id,
                                    const json_t *positions)
{
    return exchange_records(
        &(struct exchange){.step = BEGIN, .log_id = log_id, .positions = positions},
        wanted);
}

enum ctl_exit added_positions_commit(json_t *wanted, const json_t *positions)
{
    return exchange_records(&(struct exchange){.step = COMMIT, .positions = positions},
                            wanted);
}

void added_positions_of_streams(const struct streams *streams, json_t *positions)
{
    char id[ID_HEX + 1];

    for (const struct stream *s = streams->table; s != NULL; s = s->hh.next) {
        id_format(&s->end.position.stream, id);
        json_object_set_new(positions, id,
                            json_integer((json_int_t)s->end.position.number));
    }
}

enum ctl_exit added_positions_of_node(json_t *positions)
{
    struct ctl_node files = {.running = false};
    json_auto_t *status = NULL;

    if (ctl_node_request(&files, ctl_plain_request("status"), &status) != ERR_OK)
        return CTL_FAILED;
    added_positions_of_streams(core_streams(files.look.core), positions);
    ctl_node_close(&files);
    return CTL_OK;
}

static bool add_note(void *notes, const json_t *note)
{
    return json_object_set(notes, json_get_text(note, "of", ""),
                           json_object_get(note, "value")) == 0;
}

json_t *added_positions_list(struct ctl *ctl)
{
    json_auto_t *notes = json_object();

    return listing_each(ctl, "notes", ADDED_POSITIONS_NOTE, add_note, notes) == CTL_OK
               ? json_incref(notes)
               : NULL;
}

bool added_positions_is_stream(struct msg_text key)
{
    return key.len == ID_HEX && slice_span((struct slice){key.bytes, key.len},
                                           SLICE_DIGITS "abcdef") == key.len;
}

static bool add_record(void *positions, const json_t *note)
{
    const char *key = json_get_text(note, "of", "");
    const json_int_t number = strtoll(json_get_text(note, "value", ""), NULL, 10);

    return strlen(key) != ID_HEX || !added_positions_is_stream(phone_text(key)) ||
           json_object_set_new(positions, key, json_integer(number > 0 ? number : 0)) ==
               0;
}

enum ctl_exit added_positions_of_records(struct ctl *ctl, json_t *positions)
{
    return listing_each(ctl, "notes", ADDED_POSITIONS_NOTE, add_record, positions);
}

/* ---- the blocks beyond the positions ---- */

struct rest {
    json_t *positions; /* advanced with each block that is summed */
    json_t *amounts, *records;
    /* Receives only the ops about voters, so its totals are the corrections for duplicate
     * votes, which no block records. */
    struct core *votes;
    bool beyond; /* read the blocks beyond the positions, and not those up to them */
};

static bool add_amount(json_t *amounts, const char *key, int key_len, uint64_t amount)
{
    char name[NAME_MAX_BYTES + 1];

    if (amount == 0)
        return true;
    snprintf(name, sizeof name, "%.*s", key_len, key);
    amount += (uint64_t)json_get_number(amounts, name);
    return json_object_set_new(amounts, name, json_integer((json_int_t)amount)) == 0;
}

static bool list_record(json_t *records, const struct op *op)
{
    char stream[ID_HEX + 1];
    struct msg_text name, key;

    note_op_split(op, &name, &key);
    if (op->component != COMPONENT_NOTES || !added_positions_is_stream(key) ||
        !slice_equals((struct slice){name.bytes, name.len}, ADDED_POSITIONS_NOTE))
        return true;
    snprintf(stream, sizeof stream, "%.*s", key.len, key.bytes);
    return json_object_set_new(records, stream, json_true()) == 0;
}

static enum err sum_frame(void *arg, const struct wal_frame *frame)
{
    const struct rest *rest = arg;
    char id[ID_HEX + 1];
    struct position at;
    uint64_t position;
    struct block block;
    struct op op;
    enum err err;

    if (frame->len == 0 || frame->bytes[0] >= BLOCK_OTHER_RECORDS ||
        !block_peek(frame->bytes, frame->len, &at))
        return ERR_OK;
    id_format(&at.stream, id);
    position = json_get_unsigned(rest->positions, id);
    if (rest->beyond ? at.number != position + 1 : at.number > position)
        return ERR_OK;
    err = block_decode(frame->bytes, frame->len, &crypto_real, &block);
    if (err != ERR_OK)
        return err;
    for (struct block_cursor c = block_ops(&block); block_next_op(&c, &op);) {
        const struct origin from = {.at = at, .stamp_ms = block.stamp_ms};

        if (op_has_voter_id(&op) && !core_apply_vote(rest->votes, &op, &from))
            return ERR_MEMORY;
        if (rest->beyond &&
            !(add_amount(rest->amounts, op.key, op.key_len, (uint64_t)op_amount(&op)) &&
              list_record(rest->records, &op)))
            return ERR_MEMORY;
    }
    if (rest->beyond && json_object_set_new(rest->positions, id,
                                            json_integer((json_int_t)at.number)) != 0)
        return ERR_MEMORY;
    return ERR_OK;
}

/* Reads the blocks on one side of the positions. The corrections that the earlier blocks
 * cause have been added already, so they are subtracted from those of all blocks. */
static enum err sum_side(struct disk *disk, struct rest *rest, bool beyond)
{
    struct wal_end end;
    enum err err;

    rest->beyond = beyond;
    err = wal_scan(disk, NULL, sum_frame, rest, &end);
    for (const struct item *item = core_seek_counter(rest->votes, "", 0, false);
         item != NULL && err == ERR_OK; item = counters_next(item))
        if (!add_amount(rest->amounts, item->key, item->key_len,
                        beyond ? (uint64_t)item->total : -(uint64_t)item->total))
            err = ERR_MEMORY;
    return err;
}

static enum err sum_log(struct disk *disk, struct rest *rest)
{
    enum err err;

    rest->votes = core_new(
        &(struct core_config){.crypto = &crypto_real, .requests = CORE_REQUESTS});
    if (rest->votes == NULL)
        return ERR_MEMORY;
    err = sum_side(disk, rest, false);
    if (err == ERR_OK)
        err = sum_side(disk, rest, true);
    core_free(rest->votes);
    return err;
}

static uint64_t count_beyond(const struct streams *streams, const json_t *positions)
{
    char id[ID_HEX + 1];
    uint64_t count = 0;

    for (const struct stream *s = streams->table; s != NULL; s = s->hh.next) {
        id_format(&s->end.position.stream, id);
        if (s->end.position.number > json_get_unsigned(positions, id))
            count += s->end.position.number - json_get_unsigned(positions, id);
    }
    return count;
}

enum ctl_exit added_positions_sum_rest(const char *dir, const struct streams *streams,
                                       const json_t *positions, json_t *amounts,
                                       json_t *records)
{
    struct rest rest = {
        .positions = json_deep_copy(positions), .amounts = amounts, .records = records};
    char log[PATH_MAX];
    struct disk *disk;
    enum err err = ERR_OK;
    uint64_t missing;

    snprintf(log, sizeof log, "%s/log", dir);
    if (count_beyond(streams, positions) > 0 &&
        (err = with_archive_open(log, &disk)) == ERR_OK) {
        /* Retained segments that cannot be read show up as missing blocks below. */
        (void)with_archive_add(disk, NULL, 0);
        err = sum_log(disk, &rest);
        with_archive_close(disk);
    }
    missing = count_beyond(streams, rest.positions);
    json_decref(rest.positions);
    if (err != ERR_OK)
        ctl_complain("cannot read %s in the state directory: %s", log, err_name(err));
    else if (missing > 0)
        ctl_complain(
            "nothing was added: the cluster already has part of this node's earlier "
            "counts, and %s no longer has %" PRIu64 " blocks of the rest. Compare the "
            "totals (tallyctl -d on the directory %s in the state directory), correct "
            "them with tallyctl set, and delete %s/" CLUSTER_JOIN_MARKER,
            log, missing, dir, dir);
    return err == ERR_OK && missing == 0 ? CTL_OK : CTL_FAILED;
}
