#include "replica/history/check_out_sums.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/history/report_internal.h"

/* The reasons are those of stay_note_correction() and stay_note_reversal(). Version 0.6.0 wrote no
 * note, so only the reason identifies its check-outs. */
#define CHECK_OUT_REASON ": check-out"
enum { REVERSAL_REASON_LEN = sizeof ": undo of 12345678" - 1 };

struct reversal {
    UT_hash_handle hh;
    char reason[REVERSAL_REASON_LEN + 1];
};

struct check_out_sums check_out_sums_begin(enum calendar_unit by, bool ignores_keys)
{
    return (struct check_out_sums){.report = {.by = by, .until_ms = UINT64_MAX},
                                   .ignores_keys = ignores_keys};
}

static bool is_check_out(struct msg_text reason)
{
    const size_t len = strlen(CHECK_OUT_REASON);

    return reason.len >= len &&
           memcmp(reason.bytes + reason.len - len, CHECK_OUT_REASON, len) == 0;
}

static bool is_reversal(const struct check_out_sums *sums, struct msg_text reason)
{
    const struct reversal *found = NULL;

    if (reason.len >= REVERSAL_REASON_LEN)
        HASH_FIND(hh, sums->reversals, reason.bytes + reason.len - REVERSAL_REASON_LEN,
                  REVERSAL_REASON_LEN, found);
    return found != NULL;
}

/* Returns false if out of memory. */
static bool expect_reversal(struct check_out_sums *sums, const struct id *check_out)
{
    struct reversal wanted = {0}, *added;
    char id[ID_HEX + 1];

    id_format(check_out, id);
    snprintf(wanted.reason, sizeof wanted.reason, ": undo of %.8s", id);
    if (is_reversal(sums, (struct msg_text){wanted.reason, REVERSAL_REASON_LEN}))
        return true;
    added = malloc(sizeof *added);
    if (added == NULL)
        return false;
    *added = wanted;
    HASH_ADD(hh, sums->reversals, reason, REVERSAL_REASON_LEN, added);
    if (added->hh.tbl != NULL)
        return true;
    free(added);
    return false;
}

bool check_out_sums_add(void *arg, const struct event *event)
{
    struct check_out_sums *sums = arg;
    struct event grouped;

    if (event->change != EVENT_CORRECT ||
        !(is_check_out(event->text) || is_reversal(sums, event->text)))
        return true;
    grouped = *event;
    if (sums->ignores_keys)
        grouped.of.len = 0;
    return expect_reversal(sums, &event->id) && report_add(&sums->report, &grouped);
}

json_t *check_out_sums_row_json(const struct check_out_sums *sums, const struct report *r,
                                const struct report_row *row)
{
    const struct report_row *own;
    struct report_row rest;
    json_t *json;

    HASH_FIND(hh, sums->report.rows, &row->key, report_key_size(&row->key), own);
    if (own == NULL)
        return report_row_json(r, row);
    rest = *row;
    rest.credit_added -= own->credit_added;
    rest.credit_removed -= own->credit_removed;
    json = report_row_json(r, &rest);
    if (json_object_set_new(json, "check_outs", json_integer(own->corrections)) == 0)
        return json;
    json_decref(json);
    return NULL;
}

void check_out_sums_clear(struct check_out_sums *sums)
{
    struct reversal *reversal = sums->reversals, *next;

    HASH_CLEAR(hh, sums->reversals);
    for (; reversal != NULL; reversal = next) {
        next = reversal->hh.next;
        free(reversal);
    }
    report_clear(&sums->report);
}
