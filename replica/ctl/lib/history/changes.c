#include "replica/ctl/lib/history/changes.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

void changes_clear(struct changes *changes)
{
    struct change *change, *next;

    HASH_ITER(hh, changes->table, change, next)
    {
        HASH_DEL(changes->table, change);
        free(change);
    }
}

void changes_open(struct changes *changes, struct ctl *ctl)
{
    const struct history_options options = {.host = history_host_of(ctl),
                                            .without_checkpoint = true};

    if (history_open(&options, &changes->history) != ERR_OK)
        ctl_must(CTL_FAILED);
}

void changes_close(struct changes *changes)
{
    changes_clear(changes);
    history_close(changes->history);
}

/* ---- where it stands ---- */

void changes_skip(struct changes *changes, const json_t *status)
{
    const json_t *log = json_object_get(status, "log");
    const char *check = json_get_text(log, "check", NULL);
    const struct wal_mark end = {.lsn = history_range_of(status).limit,
                                 .check = check != NULL ? strtoull(check, NULL, 16) : 0};

    if (end.lsn != 0)
        history_resume(changes->history, end, true);
    else
        history_rewind(changes->history, history_default_span(changes->history));
}

enum history_position changes_where(struct changes *changes, const json_t *status)
{
    const struct history_range range = history_range_of(status);

    return history_check_position(changes->history, &range);
}

/* ---- reading ---- */

static bool meant(const struct changes *changes, const char *name)
{
    for (int i = 0; i < changes->count; i++)
        if (fnmatch(changes->patterns[i], name, 0) == 0)
            return true;
    return changes->count == 0;
}

/* NULL: not meant, or *memory is false. */
static struct change *change_of(struct changes *changes, const struct op *op,
                                bool *memory)
{
    char name[NAME_MAX_BYTES + 1];
    struct change *change;

    *memory = true;
    HASH_FIND(hh, changes->table, op->key, op->key_len, change);
    if (change != NULL)
        return change;
    memcpy(name, op->key, op->key_len);
    name[op->key_len] = '\0';
    if (!meant(changes, name))
        return NULL;
    change = calloc(1, sizeof *change);
    if (change != NULL) {
        memcpy(change->name, name, sizeof name);
        HASH_ADD_KEYPTR(hh, changes->table, change->name, op->key_len, change);
    }
    *memory = change != NULL && change->hh.tbl != NULL;
    if (*memory)
        return change;
    free(change);
    return NULL;
}

struct taking {
    struct changes *changes;
    bool memory;
};

/* Only totals are shown, and those come from the node, so votes need no interpretation. */
static bool take(void *arg, const struct history_block *block)
{
    struct taking *t = arg;

    t->changes->more = HASH_COUNT(t->changes->table) >= CHANGES_MOST;
    for (size_t i = 0; i < block->op_count && !t->changes->more && t->memory; i++) {
        const struct op *op = &block->ops[i];
        struct change *change = op_is_count(op) || op_amount(op) != 0
                                    ? change_of(t->changes, op, &t->memory)
                                    : NULL;

        if (change != NULL) {
            change->counts += op_is_count(op);
            change->amount += op_amount(op);
            change->known = false;
        }
    }
    return t->memory && !t->changes->more;
}

enum ctl_exit changes_read(struct changes *changes, const json_t *status)
{
    const struct history_range range = history_range_of(status);
    struct taking t = {.changes = changes, .memory = true};
    enum ctl_exit code;

    changes->more = false;
    code =
        history_read(changes->history, &range, take, &t) == ERR_OK ? CTL_OK : CTL_FAILED;
    if (t.memory)
        return code;
    ctl_complain("out of memory");
    return CTL_FAILED;
}

/* ---- totals ---- */

static void take_totals(struct changes *changes, const json_t *reply)
{
    const json_t *list = json_object_get(reply, "counters"), *counter;
    size_t i;

    json_array_foreach(list, i, counter)
    {
        const char *name = json_get_text(counter, "name", NULL);
        struct change *change = NULL;

        if (name != NULL)
            HASH_FIND_STR(changes->table, name, change);
        if (change == NULL)
            continue;
        change->total = json_get_number(counter, "total");
        change->known = true;
    }
}

bool changes_totals(struct changes *changes, struct live *live)
{
    const struct change *change = changes->table;

    while (change != NULL) {
        json_t *names = json_array(), *reply;

        for (; change != NULL && json_array_size(names) < CONTROL_NAMES_MAX;
             change = change->hh.next)
            if (json_array_append_new(names, json_string(change->name)) != 0)
                break;
        reply = live_ask(live, json_pack("{s:s, s:o}", "do", "counters", "names", names));
        if (reply == NULL)
            return false;
        take_totals(changes, reply);
        json_decref(reply);
    }
    return true;
}
