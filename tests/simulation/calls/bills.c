#include <inttypes.h>
#include <string.h>

#include "common/request/call_details.h"
#include "replica/engine/core/limits/call_lease_index.h"
#include "replica/history/call_set.h"
#include "replica/history/carried_event.h"
#include "tests/simulation/broken.h"
#include "tests/simulation/calls/world.h"

const char *const phone_keys[PHONES] = {"r1", "r2", "f1", "b-f1"};
const struct stay_quota meters[METERS] = {[MONTHLY] = {"minutes", PER_MONTH},
                                          [HOURLY] = {"minutes", PER_HOUR},
                                          [CREDIT] = {"prepaid", PER_NONE}};

/* An id ends in a mark and the call's number, which quota_derive_id() leaves alone. */
static const char id_mark[] = "call";
enum { NUMBER_AT = ID_BYTES - 1, MARK_AT = NUMBER_AT - sizeof id_mark };

/* The request of a guard that dates an estimate may have been delayed by this much. */
enum { DATE_TOLERANCE_MS = 6000 };

struct id sim_call_id(const struct world *w, const struct sim_call *call,
                      enum meter meter)
{
    const uint8_t number = (uint8_t)(call - w->calls);
    struct id id = id_of_text(meters[meter].name, (uint8_t)strlen(meters[meter].name),
                              (const char *)&number, sizeof number);

    memcpy(id.byte + MARK_AT, id_mark, sizeof id_mark);
    id.byte[NUMBER_AT] = number;
    return id;
}

/* Returns the number of the id's call, or CALLS_MAX. */
static size_t call_of(const struct id *id)
{
    return memcmp(id->byte + MARK_AT, id_mark, sizeof id_mark) == 0 ? id->byte[NUMBER_AT]
                                                                    : CALLS_MAX;
}

int32_t sim_call_units(const struct sim_call *call)
{
    return (int32_t)((call->length_ms - 1) / (call->unit_s * 1000U) + 1);
}

/* ---- blocks ---- */

static size_t decode(const struct logged_block *logged, struct block *block,
                     const struct op **ops)
{
    static struct op buffer[BLOCK_OPS_MAX];
    size_t count;

    if (block_decode_ops(logged->bytes, logged->len, block, buffer, &count) != ERR_OK)
        broken("the log has a malformed block");
    *ops = buffer;
    return count;
}

void bills_add_block(struct machine *m, const struct logged_block *logged)
{
    unsigned counts[CALLS_MAX] = {0};
    struct block block;
    const struct op *ops;
    const size_t op_count = decode(logged, &block, &ops);

    for (const struct op *op = ops; op < ops + op_count; op++) {
        struct event carried = {.id = op->id};
        const size_t i = call_of(&op->id);
        struct quota_value value;

        if (carried_event_read(op, &carried) && call_of(&carried.id) < CALLS_MAX) {
            m->logged[call_of(&carried.id)].has_lease |= carried.is_estimate;
            m->logged[call_of(&carried.id)].has_report |= !carried.is_estimate;
        }
        if (op->kind != OP_PUT || i == CALLS_MAX)
            continue;
        value = quota_value_read(op->text, op->text_len);
        m->logged[i].has_lease |= call_lease_is_key(op->key, op->key_len);
        counts[i] += quota_is_report(&value) && !value.is_charge;
    }
    for (size_t i = 0; i < CALLS_MAX; i++) {
        if (counts[i] > 0 && counts[i] < METERS && !m->logged[i].has_report)
            broken("a block has only %u counts of the report of call %zu", counts[i], i);
        m->logged[i].has_report |= counts[i] > 0;
    }
}

void bills_read(const struct machine *m, event_fn *fn, void *arg)
{
    struct decoder d = {
        .fn = fn, .arg = arg, .kinds = 1U << EVENT_QUOTA, .reads_calls = true};

    for (size_t i = 0; i < m->count; i++) {
        struct block block;
        const struct op *ops;
        const size_t count = decode(&m->blocks[i], &block, &ops);

        decoder_read_ops(&d, &block, ops, count, NULL);
    }
    call_set_each_estimate(&d, 0, fn, arg);
    if (d.err != ERR_OK)
        broken("the decoder fails: %s", err_name(d.err));
    decoder_clear(&d);
}

/* ---- bills ---- */

struct reading {
    const struct machine *machine;
    enum bills_time time;
    enum phone phone;
    unsigned records[CALLS_MAX][METERS];
    int64_t total[PHONES][METERS]; /* what the events say that the totals have */
};

static bool text_is(struct msg_text text, const char *expected)
{
    return slice_equals((struct slice){text.bytes, text.len}, expected);
}

static enum meter meter_of(const struct event *event)
{
    return text_is(event->name, meters[CREDIT].name)         ? CREDIT
           : event->period == QUOTA_CALENDAR + CALENDAR_HOUR ? HOURLY
                                                             : MONTHLY;
}

static void check_estimate(const struct reading *r, const struct sim_call *call,
                           const struct event *event)
{
    struct call_details details = {.seconds = 0};

    (void)call_details_parse(event->text.bytes, event->text.len, &details);
    if (event->counted_ms - call->answered_ms > DATE_TOLERANCE_MS)
        broken("an estimate is not dated by its answer");
    if (call->state != RUNNING && event->amount > sim_call_units(call))
        broken("an estimate has %" PRId64 " units of a call of %d", event->amount,
               sim_call_units(call));
    if (r->time != AT_THE_END || call->estimate == ANY_LENGTH)
        return;
    if ((sim_call_units(call) - event->amount) * call->unit_s > 60 ||
        (call->estimate == LAST_RENEWAL &&
         (details.seconds + 2) * 1000 < call->renewed_ms))
        broken("an estimate has %" PRIu32 " s of a call of %" PRIu32 " ms",
               details.seconds, call->length_ms);
}

static void check_report(const struct reading *r, const struct sim_call *call,
                         const struct event *event)
{
    const struct world *w = r->machine->world;
    const struct phone_store store = machine_store(r->machine, call->phone);
    const struct stay_note stay =
        stay_note_parse(phone_store_note(&store, PHONE_NOTE_STAY));

    if (event->counted_ms != call->answered_ms || event->amount != sim_call_units(call))
        broken("a report has another time or amount than its call");
    if (r->time == AFTER_UNDO && call->phone == r->phone && meter_of(event) == CREDIT &&
        r->machine->logged[call - w->calls].is_withheld &&
        call->answered_ms + w->kept_ms > w->now.wall_ms &&
        call->answered_ms > stay_note_open_ms(&stay) &&
        event->ends_ms == CALL_REPORT_UNCOUNTED)
        broken("an undo has not charged call %td", call - w->calls);
}

static bool add_event(void *arg, const struct event *event)
{
    struct reading *r = arg;
    const struct world *w = r->machine->world;
    const size_t i = call_of(&event->id);

    for (enum phone phone = 0; phone < PHONES; phone++)
        if (text_is(event->of, phone_keys[phone]) &&
            (event->ends_ms == 0 || event->ends_ms > w->now.wall_ms))
            r->total[phone][meter_of(event)] += event->amount;
    if (i == CALLS_MAX)
        return true;
    r->records[i][meter_of(event)]++;
    if (event->is_estimate == r->machine->logged[i].has_report)
        broken("call %zu is an estimate although it has a report, or the reverse", i);
    (event->is_estimate ? check_estimate : check_report)(r, &w->calls[i], event);
    return true;
}

static void check_records(const struct reading *r, size_t i)
{
    const struct logged_call *logged = &r->machine->logged[i];
    const unsigned *records = r->records[i],
                   expected = logged->has_report || logged->has_lease;

    if (records[CREDIT] != expected || records[MONTHLY] != expected ||
        records[HOURLY] != expected)
        broken("call %zu has %u, %u and %u records for its meters", i, records[MONTHLY],
               records[HOURLY], records[CREDIT]);
    if (r->time == AT_THE_END && expected == 0 &&
        r->machine->world->calls[i].estimate != ANY_LENGTH)
        broken("call %zu is on no bill", i);
}

void bills_check(const struct machine *m, enum bills_time time, enum phone phone)
{
    struct reading r = {.machine = m, .time = time, .phone = phone};

    bills_read(m, add_event, &r);
    for (size_t i = 0; i < m->world->count; i++)
        check_records(&r, i);
    for (phone = 0; phone < PHONES; phone++) {
        const struct phone_store store = machine_store(m, phone);

        for (enum meter meter = 0; meter < METERS; meter++)
            if (phone_store_total(&store, meters[meter]) != r.total[phone][meter])
                broken("the total of %s in meter %u is %" PRId64
                       ", and its bill has %" PRId64,
                       phone_keys[phone], meter, phone_store_total(&store, meters[meter]),
                       r.total[phone][meter]);
    }
}
