#include "replica/ctl/lib/history/note_filter.h"

#include <fnmatch.h>
#include <string.h>

#include "common/request/note_validation.h"
#include "replica/block/component.h"
#include "replica/ctl/lib/client/component_verb_request.h"

/* ---- options ---- */

/* Gets the country in which national numbers are read. */
static enum ctl_exit read_country(struct ctl *ctl, const struct msg_text *key,
                                  unsigned *country)
{
    json_t *status;
    enum ctl_exit code;

    *country = ctl->country;
    if (!ctl->node.running) {
        if (ctl->cmdline->option[CTL_OPT_DIR] != NULL &&
            key_is_phone(key->bytes, key->len, 0))
            ctl_complain("the node is stopped, so its country is unknown: to match all "
                         "formats of the number, use -c FILE instead of -d");
        return CTL_OK;
    }
    code = ctl_request(ctl, ctl_plain_request("status"), &status);
    if (code != CTL_OK)
        return code;
    *country = (unsigned)json_get_number(json_object_get(status, "settings"), "country");
    json_decref(status);
    return CTL_OK;
}

/* Reads --of as tallyctl recall does. The note's name has no effect on its keys. */
static enum ctl_exit parse_key(struct ctl *ctl, struct key_spellings *keys)
{
    struct verb_args args = {0};
    struct msg_request request;
    unsigned country;
    enum ctl_exit code = ctl_component_parse_options(ctl, &verb_specs[VERB_RECALL], "any",
                                                     &args, &request);

    if (code == CTL_OK)
        code = read_country(ctl, &request.of, &country);
    if (code != CTL_OK)
        return code;
    request.country = (uint16_t)country;
    key_spellings(&request, keys);
    return CTL_OK;
}

enum ctl_exit note_filter_parse(struct ctl *ctl, struct note_filter *filter)
{
    const char *name = ctl->cmdline->option[CTL_OPT_NOTES];

    *filter = (struct note_filter){.name = NULL};
    if (name != ctl_value_omitted) {
        const char *error = note_check_stored_name(name, strlen(name));

        if (error != NULL && !ctl_is_pattern(name))
            return ctl_usage_error("--notes %.80s: %s", name, error);
        filter->name = name;
    }
    return ctl->cmdline->option[CTL_OPT_OF] != NULL ? parse_key(ctl, &filter->keys)
                                                    : CTL_OK;
}

/* ---- operations ---- */

struct msg_text note_op_name(const struct op *op)
{
    return (struct msg_text){op->key, (uint8_t)strnlen(op->key, op->key_len)};
}

struct msg_text note_op_key(const struct op *op)
{
    const size_t name_len = note_op_name(op).len,
                 start = name_len + (name_len < op->key_len);

    return (struct msg_text){op->key + start, (uint8_t)(op->key_len - start)};
}

static bool equals(struct msg_text text, const char *bytes, size_t len)
{
    return text.len == len && memcmp(text.bytes, bytes, len) == 0;
}

/* Locks and receipts are stored under the note's key, followed by a NUL (FORMAT.md). */
static bool is_internal(struct msg_text key)
{
    return key.len > OF_MAX_BYTES || memchr(key.bytes, '\0', key.len) != NULL;
}

/* Version 0.2.0 logged a copy of the old value directly before a write with late=fail.
 * Its id begins with the complement of the write's id (FORMAT.md). */
static bool is_undo_entry(const struct op *op, struct block_cursor rest)
{
    enum { UNDO_ID_BYTES = 12 };
    struct op claim;
    bool is_undo = block_next_op(&rest, &claim) && claim.kind == OP_CLAIM;

    for (size_t i = 0; is_undo && i < UNDO_ID_BYTES; i++)
        is_undo = (op->id.byte[i] ^ claim.id.byte[i]) == UINT8_MAX;
    return is_undo;
}

static bool matches_key(const struct key_spellings *keys, const struct op *op)
{
    const struct msg_text key = note_op_key(op);

    /* A marked entry under 192168111 was not written for 192.168.1.11. */
    for (size_t i = 0; i < keys->count; i++)
        if (equals(key, keys->key[i].bytes, keys->key[i].len))
            return !keys->released_is_lossy || i == keys->canonical ||
                   !key_id_is_marked(&op->id);
    return keys->count == 0;
}

static bool matches_name(const char *pattern, const struct op *op)
{
    const struct msg_text name = note_op_name(op);
    char text[UINT8_MAX + 1];

    memcpy(text, name.bytes, name.len);
    text[name.len] = '\0';
    return fnmatch(pattern, text, 0) == 0;
}

/* Every change puts an entry, which is empty for a deletion. Drops only remove entries
 * that were replaced or have expired. */
bool note_filter_matches(const struct note_filter *filter, const struct op *op,
                         const struct block_cursor *rest)
{
    return op->component == COMPONENT_NOTES &&
           (op->kind == OP_PUT || op->kind == OP_CLAIM) &&
           !is_internal(note_op_key(op)) &&
           (filter->name == NULL || matches_name(filter->name, op)) &&
           matches_key(&filter->keys, op) && !is_undo_entry(op, *rest);
}
