#include "server/web/overview_json.h"

#include <jansson.h>

#include "replica/health/verdict.h"
#include "replica/output/json_get.h"

enum {
    HOUR_POINTS = 60,
    DAY_POINTS = 144,
    MINUTES_PER_POINT = CALL_RATES_MINUTES / DAY_POINTS
};

/* ---- call rates ---- */

static json_t *hour_series(const struct call_rates *rates)
{
    json_t *list = json_array();

    for (unsigned ago = HOUR_POINTS; ago-- > 0;) {
        uint32_t calls = call_rates_get(rates, ago);

        json_array_append_new(list, calls == CALL_RATES_UNKNOWN ? json_null()
                                                                : json_integer(calls));
    }
    return list;
}

/* Returns the average calls per minute, to one decimal, over the ten minutes that end
 * `ago` minutes back. Unknown minutes are skipped; the result is null if all are
 * unknown. */
static json_t *average(const struct call_rates *rates, unsigned ago)
{
    uint64_t sum = 0, known = 0, tenths;

    for (unsigned i = 0; i < MINUTES_PER_POINT; i++) {
        uint32_t calls = call_rates_get(rates, ago + i);

        if (calls == CALL_RATES_UNKNOWN)
            continue;
        sum += calls;
        known++;
    }
    if (known == 0)
        return json_null();
    tenths = sum * 10 / known;
    return tenths % 10 == 0 ? json_integer((json_int_t)(tenths / 10))
                            : json_real((double)tenths / 10);
}

static json_t *day_series(const struct call_rates *rates)
{
    json_t *list = json_array();

    for (unsigned i = DAY_POINTS; i-- > 0;)
        json_array_append_new(list, average(rates, i * MINUTES_PER_POINT));
    return list;
}

/* ---- node status ---- */

static enum verdict_word compute_verdict(const json_t *document,
                                         const struct overview_json_input *input,
                                         json_t **problems)
{
    const json_t *disk = json_object_get(document, "disk");
    const struct verdict_around around = {.free = (uint64_t)json_get_number(disk, "free"),
                                          .size = (uint64_t)json_get_number(disk, "size"),
                                          .now_ms = input->now_ms};

    if (input->readiness->reason == READINESS_DOWN ||
        input->readiness->reason == READINESS_HUNG)
        return verdict_of_unserved(input->readiness, problems);
    return verdict_of(json_object_get(document, "status"),
                      json_object_get(document, "peers"), &around, problems);
}

static json_t *peers_of(const json_t *status)
{
    const json_t *peers = json_object_get(status, "peers");

    return json_pack("{s:I, s:I}", "count", json_get_number(peers, "count"), "connected",
                     json_get_number(peers, "connected"));
}

/* Returns the counters with only their name and total; other members are for tallyctl. */
static json_t *counters_of(const json_t *document)
{
    json_t *list = json_array(), *counter;
    size_t i;

    json_array_foreach(json_object_get(document, "counters"), i, counter)
    {
        json_array_append_new(list, json_pack("{s:O, s:O}", "name",
                                              json_object_get(counter, "name"), "total",
                                              json_object_get(counter, "total")));
    }
    return list;
}

char *overview_json_render(const struct overview_json_input *input)
{
    json_t *document = json_loads(input->status_json, 0, NULL), *problems = NULL,
           *overview;
    const json_t *status = json_object_get(document, "status");
    enum verdict_word verdict = compute_verdict(document, input, &problems);
    char *text;

    overview = json_pack(
        "{s:s, s:s, s:b, s:s, s:o, s:s, s:o, s:o, s:b, s:{s:I, s:o, s:o}}", "node",
        json_get_text(status, "node", ""), "version", TALLY_VERSION, "running",
        input->running, "verdict", verdict_name(verdict), "problems", problems, "numbers",
        json_get_text(status, "numbers", ""), "peers", peers_of(status), "counters",
        counters_of(document), "more", json_get_true(document, "more"), "calls", "open",
        (json_int_t)input->open_calls, "hour", hour_series(input->rates), "day",
        day_series(input->rates));
    text = overview != NULL ? json_dumps(overview, JSON_COMPACT | JSON_REAL_PRECISION(6))
                            : NULL;
    json_decref(overview);
    json_decref(document);
    return text;
}
