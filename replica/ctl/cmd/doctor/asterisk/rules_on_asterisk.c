/* replica/ctl/cmd/doctor/asterisk/rules_on_asterisk.c: Finds the extensions that call tally-rules in a
 * dialplan that the administrator wrote. Options of Dial() that depend on a variable are assumed to
 * be right. */
#include "replica/ctl/cmd/doctor/asterisk/country_table.h"
#include "replica/ctl/cmd/doctor/asterisk/route_names.h"
#include "replica/ctl/cmd/doctor/asterisk/rules_dialplan.h"

#define LIMIT_CALL "tally-outbound,s,1("

struct extension {
    bool calls_rules, dials, may_run_answer, has_unmetered_dial, is_emergency;
    bool has_limit;
    bool jumps_early; /* A Goto precedes the first tally-rules. */
    bool is_checked;  /* Every path to the current priority passes tally-rules. */
    bool awaits_dial; /* No Dial() has followed the last tally-rules yet. */
    bool skips_rules, has_late_limit;
    bool
        looks_up_exten; /* The last tally-rules passes the whole ${EXTEN} to the table. */
};

static bool is_name(struct slice text, struct slice name)
{
    return name.len > 0 && text.len == name.len &&
           strncasecmp(text.at, name.at, name.len) == 0;
}

static void add_names(struct asterisk_routes *routes, struct route_names passed,
                      struct slice name)
{
    routes->has_computed |= passed.has_computed;
    for (size_t i = 0; i < passed.count; i++)
        if (country_route_is_auto(passed.at[i]))
            routes->has_auto = true;
        else
            routes->has_name |= is_name(passed.at[i], name);
}

static void read_priority(const struct listing *step, struct extension *e)
{
    enum { DIAL_OPTIONS = 2 };

    e->is_emergency |= (slice_equals(step->application, "Set") ||
                        slice_equals(step->application, "MSet")) &&
                       slice_starts_with(step->arguments, "__TALLY_EMERGENCY=1");
    if (e->calls_rules && slice_equals(step->application, "Dial")) {
        const struct slice target = dialplan_argument(step->arguments, 0),
                           options = dialplan_argument(step->arguments, DIAL_OPTIONS);
        const bool may_run_answer =
            slice_has_any(options, "$") || dialplan_has(options, "U(tally-answered");

        e->dials = true;
        e->may_run_answer |= may_run_answer;
        /* A fixed target, such as the reception, is probably no trunk. */
        e->has_unmetered_dial |= !may_run_answer && slice_has_any(target, "$") &&
                                 !slice_starts_with(target, "Local/");
    }
}

/* Checks the position of tally-rules. Any label is assumed to be the target of an early jump. */
static void check_order(const struct listing *step, struct extension *e)
{
    e->has_limit |= dialplan_has(step->arguments, LIMIT_CALL);
    e->jumps_early |= !e->calls_rules && (slice_starts_with(step->application, "Goto") ||
                                          listing_runs(step, "Goto").at != NULL);
    if (e->jumps_early && step->label.len > 0)
        e->is_checked = false;
    if (dialplan_has(step->arguments, RULES_CALL)) {
        e->is_checked = e->awaits_dial = true;
    } else if (listing_runs(step, "Dial").at != NULL ||
               listing_runs(step, "RetryDial").at != NULL) {
        e->skips_rules |=
            !e->is_checked && dialplan_has(step->arguments, "U(tally-answered");
        e->awaits_dial = false;
    } else if (dialplan_has(step->arguments, "${TALLY_STATUS}")) {
        e->has_late_limit |= e->has_limit && e->awaits_dial;
    }
}

/* A carrier may want the number without its leading + or, in North America, its 1. */
static bool removes_line_digit(const struct listing *step)
{
    return step->name.len > 1 && step->name.at[0] == '_' &&
           strchr("023456789", step->name.at[1]) != NULL &&
           dialplan_has(dialplan_argument(listing_runs(step, "Dial"), 0), "/${EXTEN:1}");
}

/* Returns true if the arguments of tally-rules have ${EXTEN} where it is a word, as in a subroutine.
 * A route with a name of its own may serve a SIP address, such as sales. */
static bool passes_name(const struct listing *step, struct slice call)
{
    struct dial_pattern unused;

    return dialplan_has(dialplan_argument(call, 0), "${EXTEN") &&
           (slice_equals(step->name, "s") ||
            (country_route_is_auto(dialplan_argument(call, 1)) &&
             !slice_starts_with(step->name, "_") &&
             !dial_pattern_parse(step->name, &unused)));
}

struct asterisk_routes asterisk_find_routes(struct listing dialplan, struct slice name)
{
    struct asterisk_routes routes = {0};

    while (listing_next(&dialplan, LISTING_EXTENSION)) {
        struct extension e = {0};

        for (struct listing step = dialplan, previous = {0}; listing_next_step(&step);
             previous = step) {
            const struct slice call = dialplan_after(step.arguments, RULES_CALL);

            if (call.at != NULL) {
                const struct slice route = dialplan_argument(call, 1);

                routes.any = e.calls_rules = true;
                e.looks_up_exten = country_route_is_auto(route) &&
                                   slice_equals(dialplan_argument(call, 0), "${EXTEN}");
                if (passes_name(&step, call))
                    routes.passes_name = step;
                add_names(&routes, route_names_find(&previous, &step), name);
            }
            if (e.looks_up_exten && removes_line_digit(&step))
                routes.keeps_digit = dialplan.name;
            read_priority(&step, &e);
            check_order(&step, &e);
        }
        routes.lacks_answer |= e.dials && !e.may_run_answer;
        routes.has_unmetered_trunk |= e.may_run_answer && e.has_unmetered_dial;
        routes.has_emergency |= e.calls_rules && e.is_emergency;
        if (e.calls_rules && e.skips_rules)
            routes.skips_rules = dialplan.name;
        if (e.has_late_limit)
            routes.late_limit = dialplan.name;
    }
    return routes;
}

struct rules_route asterisk_find_route(struct dialplan_console *console,
                                       struct listing dialplan, struct slice name)
{
    const struct asterisk_routes routes = asterisk_find_routes(dialplan, name);
    struct rules_route route = {.exists = routes.has_name};
    json_t *names, *unused;
    const char *each;

    if (routes.has_computed)
        route.doubt = "the dialplan computes a name that it passes to tally-rules";
    else if (asterisk_hides_steps(dialplan))
        route.doubt = HIDDEN_STEPS;
    if (route.exists || !routes.has_auto)
        return route;
    route.exists = route.is_emergency =
        country_table_is_loaded(console) && slice_equals(name, COUNTRY_EMERGENCY_ROUTE);
    names = country_table_routes(console);
    json_object_foreach(names, each, unused)
    {
        route.exists |= is_name((struct slice){each, strlen(each)}, name);
        if (strchr(each, '$') != NULL)
            route.doubt = "the country table or an override computes a name";
    }
    json_decref(names);
    return route;
}

/* Most machines have the Lua and DUNDi switches of Asterisk's sample files, without using them. */
bool asterisk_hides_steps(struct listing dialplan)
{
    while (listing_next(&dialplan, LISTING_SWITCH))
        if (slice_equals(dialplan.name, "Realtime") ||
            (slice_equals(dialplan.name, "Lua") &&
             !slice_equals(dialplan.context, "demo") &&
             !slice_equals(dialplan.context, "default") &&
             !slice_equals(dialplan.context, "local") &&
             !slice_equals(dialplan.context, "public")))
            return true;
    return false;
}

bool asterisk_next_endpoint(const char **endpoints, struct slice *id)
{
    const char *at = strstr(*endpoints, ENDPOINT_LABEL);

    if (at == NULL)
        return false;
    *endpoints = next_line(at);
    at += strlen(ENDPOINT_LABEL);
    *id = slice_trim((struct slice){at, strcspn(at, "\n")});
    id->len = slice_find(*id, " /"); /* A slash precedes the caller ID. */
    return true;
}

struct slice asterisk_find_endpoint(const char *endpoints, struct slice name)
{
    struct slice found = {0}, id;

    while (asterisk_next_endpoint(&endpoints, &id)) {
        if (id.len != name.len || strncasecmp(id.at, name.at, name.len) != 0)
            continue;
        found = id;
        if (memcmp(id.at, name.at, name.len) == 0)
            break;
    }
    return found;
}
