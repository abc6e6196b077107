#include "replica/engine/core/quotas/quota_carry.h"

#include "replica/engine/core/internal.h"
#include "replica/engine/core/quotas/quota_reports.h"

static const struct id cursor_id = {{1}};

static uint8_t key_len(const struct quota_key *key)
{
    return (uint8_t)(key->prefix_len + ID_BYTES);
}

static struct quota_key cursor_key(const struct msg_request *request)
{
    return quota_key_of(&(struct msg_request){.name = CARRY_CURSOR_QUOTA,
                                              .name_len = sizeof CARRY_CURSOR_QUOTA - 1,
                                              .of = request->old},
                        &cursor_id);
}

static bool find_cursor(const struct core *core, const struct msg_request *request,
                        struct entry *cursor)
{
    const struct quota_key key = cursor_key(request);
    struct entries_cursor entries =
        entries_latest(core, COMPONENT_LIMITS, key.bytes, key_len(&key));

    return entries_next(&entries, cursor);
}

static struct quota_value record_of(const struct msg_request *request)
{
    return quota_value_read(request->text.bytes, request->text.len);
}

/* A count would be billed a second time, and a reset would cancel the cluster's own counts. */
static bool may_be_carried(const struct msg_request *request)
{
    struct msg_text former_key;
    const struct quota_value record =
        quota_value_read_reason(request->text.bytes, request->text.len, &former_key);

    if (quota_is_report(&record))
        return former_key.len <= OF_MAX_BYTES;
    return quota_is_marker(record.type)
               ? record.type == QUOTA_PAST || quota_is_receipt(&record)
               : record.since_s == 0;
}

static bool is_valid(const struct msg_request *request)
{
    return request->old.len > 0 && request->old.len <= OF_MAX_BYTES &&
           request->max >= 0 && request->max <= TOTAL_MAX &&
           request->for_ms <= TOTAL_MAX &&
           (request->text.len == 0 || (request->max > 0 && may_be_carried(request)));
}

static bool is_counted(const struct core *core, const struct msg_request *request,
                       uint64_t period)
{
    const struct quota_record *record =
        quota_find_count(quota_target_of(core, request).quota, &request->id, period);

    return record != NULL && record->ends_ms != CALL_REPORT_UNCOUNTED;
}

/* Returns true if the cluster has counted a retry of the carried report, under either key. */
static bool has_report(const struct core *core, const struct msg_request *request)
{
    struct msg_request former = *request;
    const uint64_t period =
        quota_value_read_reason(request->text.bytes, request->text.len, &former.of).type;

    return is_counted(core, request, period) || is_counted(core, &former, period);
}

bool quota_carry_has_sum(const struct core *core, const struct msg_request *request)
{
    const struct quota_value record = record_of(request);

    if (quota_is_report(&record))
        return is_valid(request) &&
               !quota_has_expired(request->for_ms, core_wall(core)) &&
               !has_report(core, request);
    return request->text.len > 0 && !quota_is_marker(record.type);
}

enum quota_carry_state quota_carry_check(const struct core *core,
                                         const struct msg_request *request)
{
    const struct quota_value record = record_of(request);
    const struct id record_id = quota_derive_id(&request->id, record.type);
    struct entry entry;
    int64_t cursor = 0;

    if (!is_valid(request))
        return QUOTA_CARRY_INVALID;
    if (find_cursor(core, request, &entry))
        cursor = quota_value_read(entry.text, entry.text_len).amount;
    if (request->max == 0)
        return cursor != 0 ? QUOTA_CARRY_DUE : QUOTA_CARRY_DONE;
    if (cursor >= request->max)
        return QUOTA_CARRY_DONE;
    if (quota_is_report(&record) && core_gathers(core, &record_id))
        return QUOTA_CARRY_LATER;
    return cursor + request->amount == request->max ? QUOTA_CARRY_DUE
                                                    : QUOTA_CARRY_INVALID;
}

static void put(struct core *core, const struct quota_key *key, const struct entry *entry)
{
    const struct op op =
        entries_put_op(COMPONENT_LIMITS, OP_PUT, key->bytes, key_len(key), entry);

    entries_write(core, &op);
}

static void drop(struct core *core, const struct quota_key *key,
                 const struct entry *entry)
{
    const struct op op =
        entries_drop_op(COMPONENT_LIMITS, key->bytes, key_len(key), entry);

    entries_write(core, &op);
}

static void move_cursor(struct core *core, const struct msg_request *request,
                        uint64_t rank)
{
    const struct quota_key key = cursor_key(request);
    const struct quota_value value = {.type = QUOTA_ENDLESS, .amount = request->max};
    char text[QUOTA_VALUE_MAX];
    struct entry old;

    if (find_cursor(core, request, &old))
        drop(core, &key, &old);
    if (request->max > 0)
        put(core, &key,
            &(struct entry){.id = cursor_id,
                            .rank = rank,
                            .text = text,
                            .text_len = quota_value_write(&value, NULL, text)});
}

/* The bills get the call from its QUOTA_PAST record, so neither of these records is a count. */
static void put_report(struct core *core, const struct msg_request *request,
                       uint64_t rank)
{
    const struct quota_value report = record_of(request);
    const struct quota_key receipt = quota_report_receipt_key(request);
    struct quota_key sum = quota_key_of(request, &request->id);

    quota_key_set_id(&sum, quota_derive_id(&request->id, rank));
    if (quota_carry_has_sum(core, request))
        quota_put(core, &sum, (struct entry){.rank = rank, .ends_ms = request->for_ms},
                  &(struct quota_value){.type = report.type,
                                        .amount = report.amount,
                                        .max = report.max,
                                        .stale_s = report.stale_s},
                  NULL);
    quota_put(core, &receipt, (struct entry){.rank = rank},
              &(struct quota_value){.type = QUOTA_BARRIER,
                                    .amount = report.amount,
                                    .since_s = report.since_s},
              NULL);
}

void quota_carry_write(struct core *core, const struct msg_request *request,
                       uint64_t rank)
{
    const struct quota_key key = quota_key_of(request, &request->id);
    const struct quota_value record = record_of(request);
    /* As in quota_put(), a marker is stored as expired. */
    const struct entry entry = {.at = core_pending_position(core),
                                .id = request->id,
                                .rank = rank,
                                .ends_ms =
                                    quota_is_marker(record.type) ? 1 : request->for_ms,
                                .text = request->text.bytes,
                                .text_len = request->text.len};

    move_cursor(core, request, rank);
    if (quota_is_report(&record))
        put_report(core, request, rank);
    else if (request->text.len > 0)
        put(core, &key, &entry);
    if (record.type == QUOTA_PAST)
        drop(core, &key, &entry);
}
