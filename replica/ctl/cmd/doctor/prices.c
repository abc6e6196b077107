/* replica/ctl/cmd/doctor/prices.c: Once any price is set, names the routes that have none: those of the
 * local Asterisk, and those of recent calls at any site. Its findings never change the exit status. */
#include <inttypes.h>
#include <string.h>

#include "common/text/quantity.h"
#include "replica/billing/bill_query.h"
#include "replica/billing/used_routes.h"
#include "replica/ctl/cmd/doctor/doctor.h"
#include "replica/ctl/lib/history/bill_charges.h"
#include "replica/ctl/lib/history/history.h"
#include "replica/phones/unbilled.h"

#define CHECK "prices"

/* Removes the route from d->billed_routes, so that it is named only once. This function and the
 * next two return true if they have warned. */
static bool warn_of_calls(struct doctor *d, const char *name, const struct charge *charge)
{
    const char *route = *name != '\0' ? name : PRICE_NO_ROUTE;

    if (charge->unpriced == 0)
        return false;
    (void)json_object_del(d->billed_routes, route);
    doctor_warn(d, CHECK,
                "no price applies to %" PRIu64
                " recent minute%s %s%s, so their bills have no "
                "charge: run tallyctl price '%s' PRICE%s",
                charge->unpriced, quantity_plural(charge->unpriced),
                *name != '\0' ? "on the route " : "without a route", name, route,
                charge->predates_price ? " --since TIME --force" : "");
    return true;
}

static bool check_calls(struct doctor *d, const struct prices *prices,
                        const struct history_node *node)
{
    struct event_selection selection = {
        .options = history_whole_log(d->ctl, HISTORY_PROBLEM_ANY)};
    struct range_bill total = {0};
    struct bill_result result;
    bool warned = false;

    selection.options.filter = (struct history_filter){
        .has_since = true,
        .since_ms = node->now_ms > RECENT_CALLS_MS ? node->now_ms - RECENT_CALLS_MS : 0};
    if (bill_query_run(&selection, "", node, 0, (struct bill_options){.prices = prices},
                       &result) != ERR_OK ||
        !phone_bills_add_up(&result.bills, &total)) {
        doctor_warn(d, CHECK,
                    "cannot read the log to check that recent calls have a price");
        warned = true;
    } else if (total.routes.charge.unpriced != 0) {
        for (size_t i = 0; i < total.routes.count; i++)
            if (*total.routes.at[i].name != '\0')
                warned |=
                    warn_of_calls(d, total.routes.at[i].name, &total.routes.at[i].charge);
        warned |= warn_of_calls(d, "", &total.routes.rest_charge);
    }
    route_sums_clear(&total.routes);
    bill_result_clear(&result);
    return warned;
}

static bool check_dialplan(struct doctor *d, const struct prices *prices, uint64_t now_ms)
{
    const char *route;
    json_t *site;
    bool warned = false;

    json_object_foreach(d->billed_routes, route, site)
    {
        if (price_is_valid(prices_find(prices, json_string_value(site), route, now_ms)))
            continue;
        doctor_warn(d, CHECK,
                    "the route %s has no price, so a bill with its calls will have no "
                    "charge: run tallyctl price '%s' PRICE",
                    route, route);
        warned = true;
    }
    return warned;
}

void doctor_price_of_route(struct doctor *d, const char *check, const char *site,
                           const char *route)
{
    struct history_node node = {.peers = NULL};
    struct prices prices = {0};
    char text[MONEY_TEXT_SIZE];

    if (*route == '\0')
        route = PRICE_NO_ROUTE;
    if (doctor_can_list(d, PRICES_LIST) &&
        bill_charges_read_prices(d->ctl, &prices) == CTL_OK &&
        history_get_node(d->ctl, &node) == CTL_OK) {
        const struct price *price = prices_find(&prices, site, route, node.now_ms);

        if (price_is_valid(price))
            doctor_say(d, check, NULL, "a minute costs %s",
                       money_format(&price->minute, text));
        else
            doctor_say(d, check, NULL, "the route %s has no price", route);
    } else {
        doctor_say(d, check, "run: tallyctl status", "cannot read the prices");
    }
    json_decref(node.peers);
    prices_clear(&prices);
}

void doctor_prices(struct doctor *d)
{
    struct history_node node = {.peers = NULL};
    struct prices prices = {0};

    if (doctor_can_list(d, PRICES_LIST) &&
        bill_charges_read_prices(d->ctl, &prices) == CTL_OK && prices_are_set(&prices) &&
        history_get_node(d->ctl, &node) == CTL_OK) {
        bool warned = d->counts_no_minutes || (d->billed_routes == NULL &&
                                               json_get_true(d->status, "not_billed"));

        if (warned)
            doctor_warn(d, CHECK, UNBILLED_WHAT " %s: " UNBILLED_REMEDY,
                        d->counts_no_minutes ? "is empty" : "was empty at a recent call");
        warned |= check_calls(d, &prices, &node);
        warned |= check_dialplan(d, &prices, node.now_ms);
        if (!warned)
            doctor_say(d, CHECK, NULL, "all %srecent calls have a price%s",
                       d->billed_routes != NULL && !d->has_hidden_routes
                           ? "billed routes and "
                           : "",
                       d->has_hidden_routes
                           ? "; routes that the dialplan computes are not checked"
                           : "");
    }
    json_decref(node.peers);
    prices_clear(&prices);
}
