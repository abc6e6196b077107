#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/request/call_report.h"
#include "replica/engine/core/internal.h"
#include "replica/engine/core/limits/call_leases.h"
#include "replica/engine/core/peer_rules.h"
#include "replica/engine/core/quotas/quota_internal.h"
#include "replica/phones/check_out.h"
#include "tests/simulation/broken.h"
#include "tests/simulation/calls/world.h"
#include "tests/simulation/kind.h"
#include "tests/simulation/must_alloc.h"
#include "tests/simulation/trace.h"

#define START_MS UINT64_C(1900000000000)
#define RETRY_MS (7 * DAY_MS)

enum { BURST = 12, DELAY_MS = 5000, LOGGED_MS = 60 };
enum figure {
    REPORTS,
    REPEATS,
    WITHHELD,
    ESTIMATES,
    CHECK_OUTS,
    UNDOS,
    RESTORES,
    MERGES
};
static uint64_t *figure;

/* ---- requests ---- */

static struct machine *any_member(struct world *w)
{
    return &w->machine[w->machine[SECOND].node != NULL ? rng_below(&w->rng, 2) : FIRST];
}

static struct machine *node_for(struct world *w, enum phone phone)
{
    return phone == FORMER_PHONE && !w->has_joined ? &w->machine[FORMER] : any_member(w);
}

static struct msg_request request_of(uint8_t verb, enum phone phone, enum meter meter)
{
    struct msg_request request = {.verb = verb,
                                  .of = phone_text(phone_keys[phone]),
                                  .per = meters[meter].per,
                                  .name_len = (uint8_t)strlen(meters[meter].name)};

    memcpy(request.name, meters[meter].name, request.name_len);
    return request;
}

static int64_t total_of(const struct machine *m, enum phone phone, enum meter meter)
{
    const struct phone_store store = machine_store(m, phone);

    return phone_store_total(&store, meters[meter]);
}

static struct stay_note stay_of(const struct machine *m, enum phone phone)
{
    const struct phone_store store = machine_store(m, phone);

    return stay_note_parse(phone_store_note(&store, PHONE_NOTE_STAY));
}

/* ---- guards ---- */

static void renew(struct world *w, struct sim_call *call)
{
    static const char tag[] = "1s id=1.1";
    struct machine *m = node_for(w, call->phone);

    for (enum meter meter = 0; meter < METERS; meter++) {
        struct msg_request get = request_of(VERB_GET, call->phone, meter);
        struct msg_response response;
        char text[LEASE_QUERY_SIZE + sizeof tag];

        get.text = lease_msg_put_query(
            (struct lease_query){.id = sim_call_id(w, call, meter),
                                 .call = {call->next_ms, call->unit_s}},
            text);
        memcpy(text + LEASE_QUERY_SIZE, tag, sizeof tag);
        get.text.len = sizeof text - 1;
        core_read(machine_store(m, call->phone).core, &get, &response);
    }
    machines_run(w, 0);
    machines_run(w, LOGGED_MS);
    if (!m->logged[call - w->calls].has_lease && call->next_ms == 0)
        broken("the lease of a new call is not logged");
    call->renewed_ms = call->next_ms;
    call->next_ms = cutoff_unlimited(call->next_ms).next_ms;
    call->due_ms = call->answered_ms + min_u64(call->next_ms, call->length_ms);
    if (rng_chance(&w->rng, 1, 20)) {
        call->due_ms += DELAY_MS;
        call->estimate = ANY_LENGTH;
    }
}

static void answer(struct world *w)
{
    const enum phone phone = (enum phone)rng_below(
        &w->rng,
        w->machine[FORMER].node != NULL && !w->has_joined ? RENAMED : FORMER_PHONE);

    if (w->count == CALLS_MAX)
        return;
    w->calls[w->count++] = (struct sim_call){
        .phone = phone,
        .unit_s = rng_chance(&w->rng, 1, 3) ? 1 : 60,
        .answered_ms = w->now.wall_ms,
        .due_ms = w->now.wall_ms,
        .length_ms = (uint32_t)rng_between(
            &w->rng, 100, rng_chance(&w->rng, 1, 4) ? 2000 : 4 * MINUTE_MS),
        .estimate = LAST_RENEWAL};
}

/* ---- faults ---- */

/* Asterisk also forgets the reports that it was retrying. */
static void crash_asterisk(struct world *w)
{
    for (struct sim_call *call = w->calls; call < w->calls + w->count; call++) {
        if (call->state == RUNNING) {
            call->length_ms = (uint32_t)min_u64(call->length_ms,
                                                w->now.wall_ms - call->answered_ms + 1);
            call->estimate = call->next_ms > 0 ? call->estimate : ANY_LENGTH;
        }
        call->state = OVER;
    }
}

/* A restore can lose any lease, and a power failure the last renewal of a recent call. */
static void weaken_estimates(struct world *w, enum estimate_bound at_most)
{
    for (struct sim_call *call = w->calls; call < w->calls + w->count; call++)
        if (call->estimate > at_most &&
            (at_most == ANY_LENGTH ||
             call->answered_ms + call->length_ms + 2 * (uint64_t)CALL_LEASE_TTL_MS >
                 w->now.wall_ms))
            call->estimate = at_most;
}

static void lose_power(struct machine *m)
{
    weaken_estimates(m->world, ALL_BUT_A_MINUTE);
    machine_lose_power(m);
}

/* ---- reports ---- */

static void submit_report(struct machine *m, const struct sim_call *call)
{
    const struct world *w = m->world;
    struct msg_request counts[METERS];

    for (enum meter meter = 0; meter < METERS; meter++) {
        struct msg_request *count = &counts[meter];

        *count = request_of(VERB_COUNT, call->phone, meter);
        count->id = sim_call_id(w, call, meter);
        count->amount = sim_call_units(call);
        count->tag_len =
            (uint8_t)snprintf(count->tag, sizeof count->tag, "%" PRIu32 "s id=1.1",
                              (call->length_ms + 999) / 1000);
        count->next_count = meter + 1 < METERS ? count + 1 : NULL;
        call_report_date(count, w->now.wall_ms, w->now.wall_ms - call->answered_ms,
                         call->length_ms);
    }
    machine_submit(m, counts[0]);
}

static bool period_has_ended(const struct world *w, const struct sim_call *call,
                             enum meter meter)
{
    return meters[meter].per != PER_NONE &&
           calendar_at(call->answered_ms + call->length_ms)
                   .ends_ms[meters[meter].per - PER_HOUR] <= w->now.wall_ms;
}

/* Leaves so little space in the pending block that it may take only a part of a report. */
static void fill_block(struct machine *m)
{
    const size_t ops = rng_between(&m->world->rng, 8, 12);

    while (core_fits(node_core(m->node), ops, wal_room(node_wal(m->node))))
        machine_submit(m, MACHINE_FILLER);
}

/* Checks what the report does to the totals of the node that gets it. */
static void report(struct world *w, struct sim_call *call)
{
    struct machine *m = node_for(w, call->phone);
    struct logged_call *logged = &m->logged[call - w->calls];
    const struct stay_note stay = stay_of(m, call->phone);
    const bool is_repeat = logged->has_report,
               is_late = call->answered_ms <= stay_note_open_ms(&stay),
               is_remembered =
                   call->answered_ms + w->kept_ms > w->now.wall_ms ||
                   call->answered_ms + call->length_ms + IDS_MS > w->now.wall_ms;
    int64_t before[METERS];

    for (enum meter meter = 0; meter < METERS; meter++)
        before[meter] = total_of(m, call->phone, meter);
    if (rng_chance(&w->rng, 1, 200))
        fill_block(m);
    submit_report(m, call);
    if (rng_chance(&w->rng, 1, 8))
        submit_report(m, call);
    machines_run(w, 0);
    for (enum meter meter = 0; meter < METERS; meter++) {
        const int64_t added = total_of(m, call->phone, meter) - before[meter];
        const bool may_count =
            !is_repeat && !is_late && !period_has_ended(w, call, meter);

        if (added != (may_count ? sim_call_units(call) : 0) &&
            (is_remembered || added != 0))
            broken("the report of call %td adds %" PRId64
                   " to meter %u; repeat %d, late %d",
                   call - w->calls, added, meter, is_repeat, is_late);
    }
    logged->is_withheld |= is_late && !is_repeat && is_remembered;
    figure[is_repeat ? REPEATS : REPORTS]++;
    figure[WITHHELD] += is_late && !is_repeat;
}

static uint64_t draw_delay(struct world *w)
{
    static const uint64_t longest[] = {20000, 30 * MINUTE_MS, DAY_MS, RETRY_MS};

    return rng_between(&w->rng, 1, longest[rng_below(&w->rng, 4)]);
}

/* An attempt may not arrive, and its response may be lost. */
static void run_call(struct world *w, struct sim_call *call)
{
    bool arrives;

    if (call->state == RUNNING && call->next_ms < call->length_ms) {
        /* An estimate is shortest if the power fails just before a renewal. */
        if (rng_chance(&w->rng, 1, 100)) {
            crash_asterisk(w);
            lose_power(node_for(w, call->phone));
        } else {
            renew(w, call);
        }
        return;
    }
    arrives = rng_chance(&w->rng, 1, 2);
    if (arrives)
        report(w, call);
    call->due_ms = w->now.wall_ms + draw_delay(w);
    call->state = (arrives && rng_chance(&w->rng, 1, 2)) ||
                          call->due_ms > call->answered_ms + RETRY_MS
                      ? OVER
                      : REPORTING;
}

static void run_until(struct world *w, uint64_t until_ms)
{
    while (w->now.wall_ms < until_ms) {
        struct sim_call *next = NULL;

        for (struct sim_call *call = w->calls; call < w->calls + w->count; call++)
            if (call->state != OVER &&
                call->due_ms < (next != NULL ? next->due_ms : until_ms))
                next = call;
        machines_run(w, max_u64(next != NULL ? next->due_ms : until_ms, w->now.wall_ms) -
                            w->now.wall_ms);
        if (next != NULL)
            run_call(w, next);
    }
}

static void submit_waiting_reports(struct machine *m, enum phone phone)
{
    const struct world *w = m->world;

    for (const struct sim_call *call = w->calls; call < w->calls + w->count; call++)
        if (call->state == REPORTING && call->phone == phone)
            submit_report(m, call);
}

/* ---- the desk ---- */

static void pay(struct world *w, enum phone phone)
{
    struct msg_request payment = request_of(VERB_COUNT, phone, CREDIT);

    payment.amount = -(int32_t)rng_between(&w->rng, 1, 100);
    payment.correction = true;
    payment.tag_len = tag_write("paid", strlen("paid"), payment.tag);
    machine_submit(node_for(w, phone), payment);
    machines_run(w, 1);
}

/* It is forced, so calls may be running. At a standalone node, reports can share the block of its note. */
static void run_desk(struct machine *m, enum phone phone, enum check_out_action action)
{
    struct world *w = m->world;
    struct check_out request = {.action = action,
                                .n = stay_of(m, phone).n,
                                .by = "desk",
                                .calendar_at = calendar_at,
                                .key = rng_between(&w->rng, 1, PHONE_NOTE_NUMBER_MAX),
                                .quota = meters[CREDIT]};
    struct check_out_step step;

    for (enum stay_total total = 0; total < STAY_TOTALS; total++)
        request.total[total].may_clear = true;
    for (unsigned steps = 0;; steps++) {
        enum check_out_verdict verdict;

        request.store = machine_store(m, phone);
        verdict = check_out_next(&request, &step);
        if (verdict != CHECK_OUT_BEGINS && verdict != CHECK_OUT_CONTINUES)
            return;
        if (steps == 32)
            broken("a check-out or its undo does not end");
        if (action == CHECK_OUT_END_STAY && w->machine[SECOND].node == NULL &&
            rng_chance(&w->rng, 1, 4)) {
            machine_submit(m, step.write.request);
            submit_waiting_reports(m, phone);
            machines_run(w, 1);
        } else {
            (void)machine_await(m, step.write.request);
        }
    }
}

/* Two separated nodes would store different amounts, so only the first checks out. */
static void check_out(struct world *w, enum phone phone)
{
    struct machine *m = &w->machine[FIRST];

    run_desk(m, phone, CHECK_OUT_END_STAY);
    if (total_of(m, phone, CREDIT) != 0)
        broken("the next guest begins with the credit %" PRId64,
               -total_of(m, phone, CREDIT));
    figure[CHECK_OUTS]++;
}

/* What the reports of the calls up to a time have charged to credit. */
struct earlier_charges {
    const char *phone;
    uint64_t until_ms;
    int64_t amount;
};

static bool add_earlier_charges(void *arg, const struct event *event)
{
    struct earlier_charges *earlier = arg;

    if (event->is_dated && event->ends_ms == 0 &&
        event->counted_ms <= earlier->until_ms &&
        memcmp(event->of.bytes, earlier->phone, strlen(earlier->phone)) == 0)
        earlier->amount += event->amount;
    return true;
}

static void undo(struct machine *m, enum phone phone)
{
    struct earlier_charges before = {.phone = phone_keys[phone],
                                     .until_ms = stay_of(m, phone).from_ms},
                           after = before;

    bills_read(m, add_earlier_charges, &before);
    run_desk(m, phone, CHECK_OUT_UNDO);
    bills_read(m, add_earlier_charges, &after);
    if (after.amount != before.amount)
        broken("an undo charges a call of an earlier guest");
    bills_check(m, AFTER_UNDO, phone);
    figure[UNDOS]++;
}

/* ---- the history ---- */

/* Asterisk's backlog reaches a returning node before the check-outs that its peer has made meanwhile. */
static void heal(struct world *w)
{
    struct machine *m = &w->machine[SECOND];

    for (const struct sim_call *call = w->calls;
         m->node != NULL && call < w->calls + w->count; call++) {
        const struct stay_note stay = stay_of(&w->machine[FIRST], call->phone);
        const int64_t before = total_of(m, call->phone, CREDIT);

        if (call->state != REPORTING || call->answered_ms > stay_note_open_ms(&stay) ||
            call->answered_ms + call->length_ms + MINUTE_MS > w->now.wall_ms)
            continue;
        core_set_behind(node_core(m->node), true);
        submit_report(m, call);
        core_set_behind(node_core(m->node), false);
        machines_run(w, 0);
        if (total_of(m, call->phone, CREDIT) != before)
            broken("a returning node charges call %td to the next guest",
                   call - w->calls);
    }
    w->is_partitioned = false;
}

/* Retries can reach the cluster between the join and the merge, or share a block with it. */
static void merge(struct world *w)
{
    weaken_estimates(w, ALL_BUT_A_MINUTE);
    w->has_joined = true;
    w->is_partitioned = false;
    for (struct sim_call *call = w->calls; call < w->calls + w->count; call++)
        if (call->phone == FORMER_PHONE && call->state == OVER &&
            w->machine[FORMER].logged[call - w->calls].has_report &&
            call->answered_ms + RETRY_MS - DAY_MS > w->now.wall_ms &&
            rng_chance(&w->rng, 1, 2)) {
            call->state = REPORTING; /* Its response was lost after all. */
            call->due_ms = w->now.wall_ms + rng_below(&w->rng, DAY_MS / 2);
        }
    run_until(w, w->now.wall_ms + 1 +
                     rng_below(&w->rng, 2) * rng_below(&w->rng, DAY_MS / 4));
    if (rng_chance(&w->rng, 1, 3))
        submit_waiting_reports(&w->machine[FIRST], FORMER_PHONE);
    machines_merge(w, rng_chance(&w->rng, 1, 2));
    figure[MERGES]++;
}

static void run_event(struct world *w)
{
    const uint64_t draw = rng_below(&w->rng, 100);
    const enum phone room = (enum phone)rng_below(&w->rng, FORMER_PHONE);
    struct machine *m = any_member(w);

    if (draw < 45) {
        for (unsigned calls = draw == 0 ? BURST : 1; calls > 0; calls--)
            answer(w);
    } else if (draw < 51) {
        pay(w, w->machine[FORMER].node != NULL && draw < 47 ? FORMER_PHONE : room);
    } else if (draw < 63) {
        check_out(w, room);
    } else if (draw < 75) {
        undo(m, room);
    } else if (draw < 85) {
        if (draw < 82)
            crash_asterisk(w);
        if (draw >= 78)
            lose_power(m);
    } else if (draw < 92) {
        if (w->is_partitioned)
            heal(w);
        else
            w->is_partitioned = true;
    } else if (draw < 95) {
        m->backed_up = m->count;
    } else if (draw < 96 && w->restores) {
        weaken_estimates(w, ANY_LENGTH);
        machine_restore(m);
        figure[RESTORES]++;
    } else if (draw >= 98 && w->machine[FORMER].node != NULL) {
        merge(w);
    } else {
        bills_check(m, AT_ANY_TIME, room);
    }
}

static void finish(struct world *w)
{
    w->is_partitioned = false;
    if (w->machine[FORMER].node != NULL)
        merge(w);
    run_until(w, w->now.wall_ms + RETRY_MS + DAY_MS);
    /* The ids of the expired reports last for some more seconds of uptime. */
    for (unsigned i = 0; i < 2 * IDS_MS / 1000; i++)
        machines_run(w, i == 0 ? 9 * DAY_MS : 1000);
    for (struct machine *m = w->machine; m < w->machine + FORMER && m->node != NULL;
         m++) {
        bills_check(m, AT_THE_END, ROOM);
        corrections_check(m);
        for (const struct quota *q = quotas_index(node_core(m->node))->quotas; q != NULL;
             q = q->hh.next)
            for (const struct quota_record *r = q->records; r != NULL; r = r->above)
                if (quota_is_report(&r->value))
                    broken("a report of %s is still stored after nine days", q->prefix);
    }
    for (size_t i = 0; i < w->count; i++)
        figure[ESTIMATES] += !w->machine[FIRST].logged[i].has_report;
}

static void run(const struct sim_options *options, struct sim_result *result)
{
    static const uint64_t pauses[] = {1000, MINUTE_MS, 2 * MINUTE_MS, 60 * MINUTE_MS,
                                      DAY_MS};
    struct world *w = must_alloc(calloc(1, sizeof *w));
    uint64_t end_ms;

    *result = (struct sim_result){.simulated_ms = options->length_ms};
    figure = result->figure;
    trace_begin(options->seed, &w->now.mono_ms, options->verbose);
    mutants_set(options->mutant);
    rng_seed(&w->rng, options->seed, 26);
    w->now = (struct node_time){.mono_ms = 1,
                                .wall_ms = START_MS + rng_below(&w->rng, 31 * DAY_MS)};
    end_ms = w->now.wall_ms + options->length_ms;
    w->restores = rng_chance(&w->rng, 1, 2);
    machines_open(w, options->seed);
    while (w->now.wall_ms < end_ms) {
        run_event(w);
        run_until(w, w->now.wall_ms +
                         rng_between(&w->rng, 1, pauses[rng_below(&w->rng, 5)]));
    }
    finish(w);
    machines_close(w);
    result->hash = trace_hash();
    free(w);
}

static void print(const struct sim_result *sum)
{
    const uint64_t *f = sum->figure;

    printf("reports      %" PRIu64 ", %" PRIu64 " after their check-outs, %" PRIu64
           " repeats\n",
           f[REPORTS], f[WITHHELD], f[REPEATS]);
    printf("no report    %" PRIu64 "\n", f[ESTIMATES]);
    printf("check-outs   %" PRIu64 ", %" PRIu64 " requests to undo\n", f[CHECK_OUTS],
           f[UNDOS]);
    printf("restores     %" PRIu64 "\n", f[RESTORES]);
    printf("merges       %" PRIu64 "\n", f[MERGES]);
}

const struct kind kind_calls = {.option = " --calls",
                                .length_ms = 10 * DAY_MS,
                                .seconds_max = 600,
                                .mutants = &mutants_of_calls,
                                .run = run,
                                .print = print};
