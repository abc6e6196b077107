#include "replica/ctl/cmd/doctor/asterisk/number_query.h"

#include <stdio.h>

#include "common/rules/site_prefix.h"
#include "replica/ctl/cmd/doctor/asterisk/bill_routes.h"
#include "replica/ctl/cmd/doctor/asterisk/country_table.h"
#include "replica/ctl/cmd/doctor/asterisk/emergency_call.h"
#include "replica/ctl/cmd/doctor/asterisk/site_prefix.h"

bool number_query_parse(const char *text, char number[DIAL_NUMBER_SIZE])
{
    size_t len = 0;

    for (; *text != '\0'; text++) {
        if (strchr(" -.()", *text) != NULL)
            continue;
        if (strchr(DIAL_KEYS, *text) == NULL || len == DIAL_PATTERN_MAX)
            return false;
        number[len++] = *text;
    }
    number[len] = '\0';
    return strpbrk(number, SLICE_DIGITS) != NULL;
}

bool doctor_accepts_number(const char *dialed)
{
    char number[DIAL_NUMBER_SIZE];

    if (number_query_parse(dialed, number))
        return true;
    ctl_complain("--number %s: expected a number as a phone dials it, with up to %d "
                 "digits, +, * or #",
                 dialed, DIAL_PATTERN_MAX);
    return false;
}

/* Returns true if the number is barred. */
static bool report_barring(struct doctor *d, const struct rules_plan *plan,
                           const char *number, bool knows_route)
{
    if (plan->is_barred) {
        doctor_say(d, NUMBER_CHECK, NULL, "barred by TALLY_BARRED_ROUTES");
        return true;
    }
    for (const char *list = plan->barred; *list != '\0'; list = rules_next_list(list)) {
        if (!doctor_can_list(d, list)) {
            doctor_say(
                d, NUMBER_CHECK, "run: tallyctl status",
                "cannot tell whether it is barred, because the list %s cannot be read",
                list);
            return false;
        }
        if (doctor_list_matches(d, list, number)) {
            doctor_say(d, NUMBER_CHECK, NULL, "barred by the list %s", list);
            return true;
        }
    }
    doctor_say(d, NUMBER_CHECK, NULL, knows_route ? "not barred" : "on no barred list");
    return false;
}

static void report_price(struct doctor *d, const struct route_table *table,
                         const struct route_pattern *p, const struct rules_plan *plan)
{
    char route[CALL_ROUTE_MAX_BYTES + 1], site[SITE_PREFIX_SIZE];

    if (plan->is_free) {
        doctor_say(d, NUMBER_CHECK, NULL,
                   "free, because TALLY_FREE_ROUTES has its route");
        return;
    }
    bill_routes_stored_name(table, p, route);
    (void)site_prefix_parse(doctor_site_prefix(table->globals), site);
    doctor_price_of_route(d, NUMBER_CHECK, site, route);
}

/* `passed` is the number that the pattern passes to the rules. */
static void report_call(struct doctor *d, const struct route_table *table,
                        struct route_pattern p, const char *passed)
{
    struct country_lookup found = {.route = p.route};
    char route[DIALPLAN_NAME_SIZE], original[DIALPLAN_NAME_SIZE];
    struct rules_plan plan;

    snprintf(found.called, sizeof found.called, "%s", passed);
    if (p.is_auto)
        found = country_table_lookup(table->console, passed);
    if (p.is_auto && slice_equals(found.route, COUNTRY_EMERGENCY_ROUTE)) {
        doctor_say(d, NUMBER_CHECK, NULL,
                   "%s is an emergency number, which is never barred or billed",
                   found.called);
        return;
    }
    p.route = found.route;
    p.table_route = found.table_route;
    plan = route_table_plan(table, &p);
    doctor_copy_slice(route, sizeof route, p.route);
    doctor_copy_slice(original, sizeof original, p.table_route);
    if (p.route.len == 0)
        doctor_warn(
            d, NUMBER_CHECK,
            "the dialplan computes the route of %s, so only the barred lists are checked",
            found.called);
    else
        doctor_say(d, NUMBER_CHECK, NULL, "%s takes the route %s%s%s", found.called,
                   route, *original != '\0' ? ", which overrides " : "", original);
    dial_keep_digits(found.called);
    if (!report_barring(d, &plan, found.called, p.route.len > 0) && plan.fraud_cap.counts)
        doctor_say(d, NUMBER_CHECK, NULL, "counts toward the fraud cap");
    if (p.route.len > 0)
        report_price(d, table, &p, &plan);
}

/* On plain Asterisk, an emergency route lists its numbers. An open pattern that sets the mark is
 * only the target of their jumps, as in [emergency-trunk]. */
static bool is_emergency_route(const struct route_table *table,
                               const struct route_pattern *p, const char *context,
                               const char *number)
{
    char listed[DIAL_NUMBER_SIZE];

    if (table->is_freepbx)
        return p->is_emergency;
    return !dialplan_is_tallys(context) && !p->pattern.is_open &&
           dial_pattern_number(p->steps.name, 0, listed) &&
           emergency_call_trace(table->console, context, number, p->is_conditional)
                   .fate == CALL_MARKED;
}

/* Returns false if the pattern's steps do not lead to the rules in a way that is understood. */
static bool report_pattern(struct doctor *d, const struct route_table *table,
                           const struct route_pattern *p, const char *number)
{
    char name[DIALPLAN_NAME_SIZE], context[DIALPLAN_NAME_SIZE], passed[DIAL_NUMBER_SIZE];

    doctor_copy_slice(name, sizeof name, p->steps.name);
    doctor_copy_slice(context, sizeof context, p->steps.context);
    if (is_emergency_route(table, p, context, number)) {
        doctor_say(
            d, NUMBER_CHECK, NULL,
            "%s in [%s] is an emergency route, whose calls are never barred or billed",
            name, context);
        return true;
    }
    if (p->is_ruled) {
        dial_edit_apply(&p->edit, number, passed);
        doctor_say(d, NUMBER_CHECK, NULL, "%s in [%s] passes %s to the rules%s", name,
                   context, passed,
                   p->is_conditional ? ", for some callers or at some times" : "");
        report_call(d, table, *p, passed);
    }
    return p->is_ruled;
}

/* Phones can be in different contexts, so the first match of each is reported. FreePBX's routes
 * have one order. */
void number_query_report(struct doctor *d, const struct route_table *table,
                         const char *number)
{
    const bool has_table = !table->is_freepbx && country_table_is_loaded(table->console);
    const struct route_pattern *taken = NULL;
    bool is_reported = false;

    for (size_t i = 0; i < table->count; i++) {
        const struct route_pattern *p = &table->patterns[i];

        if (!dial_pattern_matches(&p->pattern, number) ||
            (taken != NULL &&
             (table->is_freepbx || taken->steps.context.at == p->steps.context.at)))
            continue;
        is_reported |= report_pattern(d, table, p, number);
        if (!p->is_conditional)
            taken = p;
    }
    if (is_reported)
        return;
    doctor_say(d, NUMBER_CHECK, NULL, "no extension passes %s directly to the rules%s",
               number,
               has_table ? ". This is what a route with the name auto would do:" : "");
    if (has_table)
        report_call(d, table, (struct route_pattern){.is_auto = true}, number);
}
