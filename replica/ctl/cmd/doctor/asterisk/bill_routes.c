/* Sources: deploy/asterisk/src/rules.conf and freepbx/rules.conf, which set TALLY_BILL_ROUTE;
 * FreePBX's core module, functions.inc.php; Asterisk main/asterisk.c, handle_show_settings(). */
#include "replica/ctl/cmd/doctor/asterisk/bill_routes.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/array.h"
#include "common/base/minmax.h"
#include "replica/billing/prices.h"
#include "replica/ctl/cmd/doctor/asterisk/country_table.h"
#include "replica/ctl/cmd/doctor/asterisk/freepbx_module.h"
#include "replica/ctl/cmd/doctor/asterisk/route_names.h"
#include "replica/ctl/cmd/doctor/asterisk/rules_dialplan.h"
#include "replica/ctl/cmd/doctor/asterisk/site_prefix.h"

enum { SHOWN_SIZE = 120, FREEPBX_CUT_BYTES = 12 };

struct route {
    struct slice name;
    char stored[CALL_ROUTE_MAX_BYTES + 1];
};

struct inspection {
    struct doctor *doctor;
    const struct route_table *table;
    struct route *routes; /* those that are billed; each is listed once */
    size_t count, capacity;
    json_t *auto_names; /* Its keys are the names that the route `auto` stands for. */
};

/* ---- stored names ---- */

/* `id` is FreePBX's ID of the route, and is empty on plain Asterisk. */
static struct route route_of(struct slice name, struct slice id)
{
    struct route route = {.name = name};
    bool is_whole = name.len > 0;
    size_t len = 0;

    for (size_t i = 0; i < name.len; i++) {
        const char c = (char)tolower((unsigned char)name.at[i]);

        if (call_route_allows(c) && len < CALL_ROUTE_MAX_BYTES)
            route.stored[len++] = c;
        else if (c != ' ')
            is_whole = false;
    }
    if (!is_whole && id.len > 0) {
        len = min_u64(len, FREEPBX_CUT_BYTES);
        route.stored[len++] = '#';
        for (size_t i = 0; i < id.len && len < CALL_ROUTE_MAX_BYTES; i++)
            route.stored[len++] = id.at[i];
        route.stored[len] = '\0';
    }
    return route;
}

/* On plain Asterisk, a name identifies its route, and the rules ignore its case. */
static bool is_same_name(const struct inspection *in, struct slice a, struct slice b)
{
    return a.len == b.len &&
           (in->table->is_freepbx ? strncmp(a.at, b.at, a.len)
                                  : strncasecmp(a.at, b.at, a.len)) == 0;
}

static void warn_if_lost(const struct inspection *in, const struct route *route,
                         const struct route *alike, struct slice extension)
{
    char name[SHOWN_SIZE], other[SHOWN_SIZE];

    doctor_copy_slice(name, sizeof name, route->name);
    if (*route->stored == '\0') {
        doctor_copy_slice(other, sizeof other, extension);
        doctor_warn(
            in->doctor, RULES_CHECK,
            "the name of the route \"%s\" of %s is stored as empty, so its calls have no route on bills: use letters from a to z, or digits",
            name, other);
    } else if (alike != NULL) {
        doctor_copy_slice(other, sizeof other, alike->name);
        doctor_warn(
            in->doctor, RULES_CHECK,
            "the routes \"%s\" and \"%s\" are both stored as %s, so bills add their minutes together: rename one of them",
            other, name, route->stored);
    }
}

/* `pattern` has the route's ID, or on plain Asterisk its name, and an extension that takes it. */
static void add_route(struct inspection *in, const struct route_pattern *pattern,
                      struct slice name)
{
    const struct route route =
        route_of(name, in->table->is_freepbx ? pattern->route : (struct slice){"", 0});
    const struct rules_plan plan = route_table_plan(in->table, pattern);
    const struct route *alike = NULL;

    in->doctor->has_hidden_routes |= slice_has_any(name, "$");
    if (slice_has_any(name, "$") || plan.is_free || plan.is_barred)
        return;
    for (size_t i = in->count; i-- > 0;) {
        if (strcmp(in->routes[i].stored, route.stored) != 0)
            continue;
        if (is_same_name(in, in->routes[i].name, name))
            return;
        alike = &in->routes[i];
    }
    warn_if_lost(in, &route, alike, pattern->steps.name);
    if (ARRAY_RESERVE(in->routes, in->count, in->capacity))
        in->routes[in->count++] = route;
}

/* Returns the name that the module has set for a route. `at` is NULL if the module has set no such
 * global, and the name is empty if ROUTENAME is correct. */
static struct slice module_name(struct dialplan_console *console, struct slice id)
{
    char prefix[SHOWN_SIZE];
    const char *name;

    if (!freepbx_module_is_loaded(console))
        return (struct slice){0};
    snprintf(prefix, sizeof prefix, "TALLY_OUTRT_NAME_%.*s=", (int)id.len, id.at);
    name = doctor_after_prefix(console_output(console, "dialplan show globals"), prefix);
    return (struct slice){name, name == NULL ? 0 : strcspn(name, "\r\n")};
}

/* FreePBX writes a name with HTML entities, and Asterisk cuts it at the first semicolon. The
 * shortest entities, such as &lt, have two letters, so R&D is no match. */
static bool ends_in_entity(struct slice name)
{
    size_t start = name.len;

    while (start > 0 &&
           (isalnum((unsigned char)name.at[start - 1]) || name.at[start - 1] == '#'))
        start--;
    return start > 0 && name.at[start - 1] == '&' && name.len - start >= 2;
}

static void warn_of_entity(const struct inspection *in, const struct route *route)
{
    char name[SHOWN_SIZE];

    doctor_copy_slice(name, sizeof name, route->name);
    doctor_warn(
        in->doctor, RULES_CHECK,
        "FreePBX cuts a route's name to \"%s\", so bills call that route %s: %s", name,
        route->stored,
        freepbx_module_choose(
            in->table->console, "click Apply Config",
            "rename it without accents, quotes and ampersands, or move to Tally's FreePBX module"));
}

static void add_freepbx_route(struct inspection *in, const struct route_pattern *pattern,
                              struct slice name)
{
    const struct slice own = module_name(in->table->console, pattern->route);
    const size_t known = in->count;

    add_route(in, pattern, own.len > 0 ? own : name);
    if (in->count > known && own.at == NULL && ends_in_entity(name))
        warn_of_entity(in, &in->routes[known]);
}

/* Returns FreePBX's ROUTENAME. `at` is NULL if the pattern sets none. */
static struct slice freepbx_name(const struct route_pattern *pattern)
{
    struct slice name = {0};

    for (struct listing step = pattern->steps;
         name.at == NULL && listing_next_step(&step);)
        name = dialplan_after(listing_runs(&step, "Set"), "_ROUTENAME=");
    return name;
}

void bill_routes_stored_name(const struct route_table *table,
                             const struct route_pattern *pattern,
                             char stored[CALL_ROUTE_MAX_BYTES + 1])
{
    struct route route = route_of(pattern->route, (struct slice){"", 0});

    if (table->is_freepbx) {
        const struct slice own = module_name(table->console, pattern->route);

        route = route_of(own.len > 0 ? own : freepbx_name(pattern), pattern->route);
    }
    memcpy(stored, route.stored, sizeof route.stored);
}

static void add_freepbx_routes(struct inspection *in)
{
    for (size_t i = 0; i < in->table->count; i++) {
        const struct route_pattern *pattern = &in->table->patterns[i];
        const struct slice name = freepbx_name(pattern);

        if (name.at != NULL && !pattern->is_emergency)
            add_freepbx_route(in, pattern, name);
    }
}

static void add_auto_routes(struct inspection *in, struct listing step)
{
    const char *each;
    json_t *unused;

    if (in->auto_names != NULL)
        return;
    in->auto_names = country_table_routes(in->table->console);
    json_object_foreach(in->auto_names, each, unused)
    {
        const struct slice name = {each, strlen(each)};

        add_route(in, &(struct route_pattern){.steps = step, .route = name}, name);
    }
}

/* The table has only an extension's first route, and a failover may take another. */
static void add_own_routes(struct inspection *in)
{
    const char *emergency =
        NULL; /* the name of the last extension that marks its calls */
    const struct listing dialplan = dialplan_read_all(in->table->console);

    in->doctor->has_hidden_routes |= asterisk_hides_steps(dialplan);
    for (struct listing step = dialplan, previous = {0};
         listing_next(&step, LISTING_STEP); previous = step) {
        const struct route_names names = route_names_find(&previous, &step);

        if (listing_sets(&step, "TALLY_EMERGENCY"))
            emergency = step.name.at;
        if (step.name.at == emergency)
            continue;
        in->doctor->has_hidden_routes |= names.has_computed;
        for (const struct slice *name = names.at; name < names.at + names.count; name++)
            if (country_route_is_auto(*name))
                add_auto_routes(in, step);
            else
                add_route(in, &(struct route_pattern){.steps = step, .route = *name},
                          *name);
    }
}

/* ---- dialed numbers ---- */

/* Tries the longest number of E.164, in a call of several hours on an Asterisk that has created up to
 * a million channels. */
static bool can_shorten_number(const char *system_name, const struct route *route)
{
    static const char number[] = "123456789012345";
    char option[CALL_DETAILS_OPTION_MAX], tag[TAG_MAX_BYTES];
    const int len = snprintf(option, sizeof option, "10000/%s/[%s]%s-1798800000.999999",
                             number, route->stored, system_name);
    struct call_details call;

    return call_details_parse(tag, call_details_to_tag(option, (size_t)len, tag),
                              &call) &&
           !slice_equals(call.number, number);
}

static void check_numbers(const struct inspection *in)
{
    const char *line = doctor_after_prefix(
        console_output(in->table->console, "core show settings"), "System name:");
    char system_name[SHOWN_SIZE], name[SHOWN_SIZE];

    if (line == NULL)
        return;
    doctor_copy_line(system_name, sizeof system_name, line + strspn(line, " "));
    for (size_t i = 0; *system_name != '\0' && i < in->count; i++) {
        if (!can_shorten_number(system_name, &in->routes[i]))
            continue;
        doctor_copy_slice(name, sizeof name, in->routes[i].name);
        doctor_warn(
            in->doctor, RULES_CHECK,
            "with the systemname %s, statements can shorten a number of 15 digits on the route \"%s\": give the route a name of at most 9 characters",
            system_name, name);
    }
}

static json_t *billed_routes_json(const struct inspection *in)
{
    json_t *routes = json_object();
    char site[SITE_PREFIX_SIZE];

    (void)site_prefix_parse(doctor_site_prefix(in->table->globals), site);
    for (size_t i = 0; i < in->count; i++) {
        const char *name = in->routes[i].stored;

        (void)json_object_set_new(routes, *name != '\0' ? name : PRICE_NO_ROUTE,
                                  json_string(site));
    }
    return routes;
}

void bill_routes_check(struct doctor *d, const struct route_table *table,
                       bool stores_numbers)
{
    struct inspection in = {.doctor = d, .table = table};

    if (table->is_freepbx)
        add_freepbx_routes(&in);
    else
        add_own_routes(&in);
    if (stores_numbers)
        check_numbers(&in);
    d->billed_routes = billed_routes_json(&in);
    free(in.routes);
    json_decref(in.auto_names);
}
