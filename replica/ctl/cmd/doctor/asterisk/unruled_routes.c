/* replica/ctl/cmd/doctor/asterisk/unruled_routes.c: Finds the routes of plain Asterisk that send dialed
 * numbers to a trunk without tally-rules, although other routes to that trunk have it. */
#include <stdio.h>

#include "replica/ctl/cmd/doctor/asterisk/bypasses.h"
#include "replica/ctl/cmd/doctor/asterisk/country_table.h"
#include "replica/ctl/cmd/doctor/asterisk/emergency_call.h"

/* A shorter pattern without "." or "!" is for extensions or service numbers. */
enum { OUTSIDE_DIGITS_MIN = 7, SAMPLE_DIGITS = 11, TRUNK_SIZE = 2 * DIALPLAN_NAME_SIZE };

/* Each of the objects is a set of its keys. */
struct search {
    struct doctor *doctor;
    struct dialplan_console *console;
    json_t *ruled_trunks, *emergency_numbers, *warned;
};

/* Writes the step's first destination without its number: PJSIP/trunk1 for PJSIP/NUMBER@trunk1 and
 * for PJSIP/trunk1/sip:NUMBER@host, and DAHDI/g0 for DAHDI/g0/NUMBER. */
static const char *trunk_of(const struct listing *step, char trunk[TRUNK_SIZE])
{
    struct slice target = dialplan_argument(listing_runs(step, "Dial"), 0), name;
    size_t slash;

    target.len = slice_find(target, "&");
    slash = slice_find(target, "/");
    name = slice_from(target, slash + (slash < target.len));
    if (slice_has_any(name, "/"))
        name.len = slice_find(name, "/");
    else if (!slice_has_any(name, "@"))
        name.len = 0;
    if (slice_has_any(name, "@"))
        name = dialplan_after(name, "@");
    snprintf(trunk, TRUNK_SIZE, "%.*s/%.*s", (int)slash, target.at, (int)name.len,
             name.at);
    return trunk;
}

/* A trunk is ruled if a step dials it after tally-rules. */
static json_t *find_ruled_trunks(struct listing extension)
{
    json_t *trunks = json_object();
    char trunk[TRUNK_SIZE];

    while (listing_next(&extension, LISTING_EXTENSION)) {
        bool is_ruled = false;

        for (struct listing step = extension; listing_next_step(&step);) {
            is_ruled |= dialplan_has(step.arguments, RULES_CALL);
            if (is_ruled && dialplan_has(listing_runs(&step, "Dial"), "U(tally-answered"))
                json_object_set_new_nocheck(trunks, trunk_of(&step, trunk), json_true());
        }
    }
    return trunks;
}

/* Returns true for a pattern such as _112. or _9911!, which may have an outside-line digit. */
static bool is_for_emergencies(const struct search *s, struct slice name)
{
    char number[DIAL_NUMBER_SIZE];

    for (unsigned i = 0; dial_pattern_number(name, i, number); i++) {
        number[strlen(number) - (name.at[name.len - 1] == '.')] = '\0';
        if (json_object_get(s->emergency_numbers, number) != NULL ||
            json_object_get(s->emergency_numbers, number + 1) != NULL)
            return true;
    }
    return false;
}

/* Writes a number of the extension. Returns false if it is no pattern for outside numbers. */
static bool sample_of(const struct search *s, struct slice name,
                      char number[DIAL_NUMBER_SIZE])
{
    struct dial_pattern pattern;

    if (!dial_pattern_parse(name, &pattern) || is_for_emergencies(s, name) ||
        (!pattern.is_open &&
         (pattern.len < OUTSIDE_DIGITS_MIN || dial_pattern_number(name, 0, number))))
        return false;
    dial_pattern_sample(&pattern,
                        pattern.is_open && pattern.len < SAMPLE_DIGITS ? SAMPLE_DIGITS
                                                                       : pattern.len,
                        number);
    return true;
}

/* The check of the order of steps covers an extension that calls the rules too late. */
static bool precedes_rules(struct listing step)
{
    while (listing_next_step(&step))
        if (dialplan_has(step.arguments, RULES_CALL))
            return true;
    return false;
}

static void warn_if_unruled(struct search *s, const struct emergency_call *call)
{
    char trunk[TRUNK_SIZE], shown[TRUNK_SIZE], key[TRUNK_SIZE + 1],
        route[DIALPLAN_NAME_SIZE], context[DIALPLAN_NAME_SIZE];

    if (!call->has_unruled_dial || precedes_rules(call->unruled_dial) ||
        json_object_get(s->ruled_trunks, trunk_of(&call->unruled_dial, trunk)) == NULL)
        return;
    doctor_copy_slice(route, sizeof route, call->first.name);
    doctor_copy_slice(context, sizeof context, call->first.context);
    snprintf(key, sizeof key, "%s@%s", route, context);
    if (json_object_get(s->warned, key) != NULL)
        return;
    json_object_set_new(s->warned, key, json_true());
    doctor_copy_line(shown, sizeof shown, trunk);
    doctor_warn(
        s->doctor, RULES_CHECK,
        "the route %s in [%s] dials %s without tally-rules, so its calls are not billed, and locked phones can place them: "
        "add the two lines of your other routes, and name the route in TALLY_FREE_ROUTES if it is free",
        route, context, shown);
}

/* Traces a call to each pattern that the context can reach. Returns true if the context is for
 * phones: a trunk's context has no rules or emergency route, and may pass calls on to another PBX. */
static bool trace_patterns(struct search *s, const char *context, bool warns)
{
    json_auto_t *included = dialplan_includes(s->console, context),
                *routed = json_object();
    char number[DIAL_NUMBER_SIZE];
    bool has_phones = false;
    const char *name;
    json_t *unused;

    json_object_foreach(included, name, unused)
    {
        struct listing l = dialplan_read(s->console, "%s", name);

        (void)emergency_add_routed_numbers(s->console, l, routed);
        while (listing_next(&l, LISTING_EXTENSION)) {
            struct emergency_call call;

            if (!sample_of(s, l.name, number))
                continue;
            call = emergency_call_trace(s->console, context, number, l.is_conditional);
            has_phones |= call.fate == CALL_RULED;
            if (warns)
                warn_if_unruled(s, &call);
        }
    }
    has_phones |= json_object_size(routed) > 0;
    return has_phones;
}

void bypasses_check_unruled(struct doctor *d, struct dialplan_console *console,
                            const json_t *entries)
{
    struct listing l = dialplan_read_all(console);
    struct search s = {.doctor = d,
                       .console = console,
                       .ruled_trunks = find_ruled_trunks(l),
                       .emergency_numbers = country_table_emergency_numbers(console),
                       .warned = json_object()};
    char name[DIALPLAN_NAME_SIZE];

    /* These two are for a dialplan without a table. */
    json_object_set_new(s.emergency_numbers, "112", json_true());
    json_object_set_new(s.emergency_numbers, "911", json_true());
    while (listing_next(&l, LISTING_CONTEXT))
        if (json_object_get(entries, dialplan_copy(name, l.context)) != NULL &&
            trace_patterns(&s, name, false))
            (void)trace_patterns(&s, name, true);
    json_decref(s.ruled_trunks);
    json_decref(s.emergency_numbers);
    json_decref(s.warned);
}
