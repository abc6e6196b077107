#include "replica/ctl/cmd/doctor/asterisk/country_table.h"

#include <stdio.h>
#include <stdlib.h>

#define LOOKUP "tally-country"
#define AUTO   "auto"

enum { JUMPS_MAX = 10 };

bool country_route_is_auto(struct slice route)
{
    return route.len == strlen(AUTO) && memcmp(route.at, AUTO, route.len) == 0;
}

bool country_route_is_standard(struct slice route)
{
    static const char *const names[] = {COUNTRY_EMERGENCY_ROUTE,
                                        "freephone",
                                        "national",
                                        "mobile",
                                        "service",
                                        "premium",
                                        "abroad",
                                        "unknown",
                                        NULL};

    for (const char *const *name = names; *name != NULL; name++)
        if (slice_equals(route, *name))
            return true;
    return false;
}

/* The include file declares the context even without a table. */
bool country_table_is_loaded(struct dialplan_console *console)
{
    struct listing table = dialplan_read(console, COUNTRY_TABLE);

    return listing_next(&table, LISTING_EXTENSION);
}

bool country_table_lists_emergency_numbers(struct dialplan_console *console)
{
    struct listing list = dialplan_read(console, COUNTRY_EMERGENCY_LIST);

    return listing_next(&list, LISTING_EXTENSION);
}

json_t *country_table_emergency_numbers(struct dialplan_console *console)
{
    json_t *numbers = json_object();
    char number[DIAL_NUMBER_SIZE];

    for (struct listing l = dialplan_read(console, COUNTRY_EMERGENCY_LIST);
         listing_next(&l, LISTING_EXTENSION);)
        for (unsigned i = 0; dial_pattern_number(l.name, i, number); i++)
            json_object_set_new(numbers, number, json_true());
    return numbers;
}

static void add_returned_names(json_t *names, struct listing step)
{
    char name[DIALPLAN_NAME_SIZE];

    while (listing_next(&step, LISTING_STEP))
        if (*dialplan_copy(name, dialplan_argument(listing_runs(&step, "Return"), 0)))
            json_object_set_new_nocheck(names, name, json_true());
}

json_t *country_table_routes(struct dialplan_console *console)
{
    json_t *names = json_object();

    if (!country_table_is_loaded(console))
        json_object_set_new(names, AUTO, json_true());
    add_returned_names(names, dialplan_read(console, COUNTRY_TABLE));
    add_returned_names(names, dialplan_read(console, COUNTRY_OVERRIDES));
    json_object_del(names, COUNTRY_EMERGENCY_ROUTE);
    return names;
}

/* Finds the first step of the extension that takes the number. */
static bool find_first_step(struct dialplan_console *console, const char *number,
                            const char *context, struct listing *step)
{
    const struct dialplan_matches matches = dialplan_match(console, number, context);

    if (matches.count > 0)
        *step = matches.extensions[0];
    free(matches.extensions);
    return matches.count > 0 && listing_next_step(step);
}

/* Returns the number's route, and writes `called` if a step removes a code. */
static struct slice search(struct dialplan_console *console, const char *number,
                           const char *context, char called[DIAL_NUMBER_SIZE])
{
    char current[DIAL_NUMBER_SIZE], next[DIAL_NUMBER_SIZE];
    struct listing step;
    struct dial_edit edit;

    snprintf(current, sizeof current, "%s", number);
    for (int i = 0; i < JUMPS_MAX && find_first_step(console, current, context, &step);
         i++) {
        const struct slice target = dialplan_argument(step.arguments, 0),
                           rest = dialplan_after(target, "${SET(TALLY_CALLED=");

        if (slice_equals(step.application, "Return") &&
            !slice_has_any(step.arguments, "$"))
            return step.arguments;
        if (!slice_equals(step.application, "Goto") ||
            !dial_edit_parse(rest.at != NULL ? dialplan_argument(rest, 0) : target,
                             "${EXTEN", &edit))
            break;
        dial_edit_apply(&edit, current, next);
        snprintf(current, sizeof current, "%s", next);
        if (rest.at != NULL)
            snprintf(called, DIAL_NUMBER_SIZE, "%s", next);
    }
    return (struct slice){"", 0};
}

/* Returns true if the number has * or # only in a leading code such as *67 or #31#, and + only before
 * its digits. Source: IS_PLAIN in deploy/asterisk/src/rules.conf. */
static bool is_plain(const char *number)
{
    if (strspn(number, "*#") == 1 && strspn(number + 1, SLICE_DIGITS) >= 2)
        number += strlen("*67") + (strspn(number + strlen("*67"), "*#") > 0);
    number += strspn(number, "+");
    return *number != '\0' && number[strspn(number, SLICE_DIGITS)] == '\0';
}

struct country_lookup country_table_lookup(struct dialplan_console *console,
                                           const char *number)
{
    struct country_lookup found = {.table_route = {"", 0}};
    const size_t len = strlen(number);
    char key[DIAL_NUMBER_SIZE];

    snprintf(found.called, sizeof found.called, "%s", number);
    snprintf(key, sizeof key, "%.*s", (int)len - (len > 0 && number[len - 1] == '#'),
             number);
    if (!is_plain(key))
        snprintf(key, sizeof key, "*");
    found.route = search(console, key, LOOKUP, found.called);
    if (found.route.len > 0 && !country_route_is_standard(found.route))
        found.table_route = search(console, key, COUNTRY_TABLE, found.called);
    return found;
}

struct slice country_table_original(struct dialplan_console *console, const char *number)
{
    char called[DIAL_NUMBER_SIZE];

    return search(console, number, COUNTRY_TABLE, called);
}

void country_table_check_code(struct doctor *d, struct dialplan_console *console)
{
    const unsigned country = doctor_country(d);
    char sample[DIAL_NUMBER_SIZE];

    snprintf(sample, sizeof sample, "+%u255555555", country);
    if (country != 0 &&
        slice_equals(country_table_lookup(console, sample).route, "abroad"))
        doctor_warn(
            d, "country",
            "tally.conf has country = %u, but the country table takes +%u for a call abroad, so national numbers can miss "
            "barred numbers and other lists: correct that setting, and run " COUNTRY_SETUP
            " with your country",
            country, country);
}
