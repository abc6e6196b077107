#include "replica/ctl/lib/history/bill_charges.h"

#include <inttypes.h>

#include "common/base/oom.h"
#include "common/text/quantity.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"

enum ctl_exit bill_charges_read_prices(struct ctl *ctl, struct prices *prices)
{
    json_auto_t *notes = json_array();
    const enum ctl_exit code =
        listing_each(ctl, "notes", PRICES_LIST, listing_append, notes);

    *prices = (struct prices){0};
    if (code == CTL_OK)
        oom_check(prices_load(notes, prices));
    return code;
}

static bool is_requested(const struct ctl *ctl)
{
    return ctl->cmdline->option[CTL_OPT_PRICES] != NULL;
}

bool bill_charges_are_wanted(const struct ctl *ctl, enum bill_charges_output output)
{
    if (is_requested(ctl))
        return true;
    return output == CHARGES_IN_SUMMARY
               ? table_is_text(ctl->format)
               : ctl->format == TABLE_ALIGNED || ctl->format == TABLE_EXCEL;
}

const struct prices *bill_charges_load(struct ctl *ctl, enum bill_charges_output output,
                                       struct prices *prices)
{
    *prices = (struct prices){0};
    if (is_requested(ctl))
        ctl_must(bill_charges_read_prices(ctl, prices));
    else if (bill_charges_are_wanted(ctl, output) &&
             bill_charges_read_prices(ctl, prices) != CTL_OK)
        ctl_complain("warning: any charges are omitted, because the list " PRICES_LIST
                     " cannot be read");
    return is_requested(ctl) || prices_are_set(prices) ? prices : NULL;
}

struct table_layout bill_charges_layout(const struct table_layout *layout, bool is_priced)
{
    struct table_layout copy = *layout;

    if (is_priced) {
        table_layout_append(&copy,
                            (struct table_column){"charge", "charge", TABLE_MONEY});
        table_layout_append(&copy,
                            (struct table_column){"currency", "currency", TABLE_WORD});
    }
    return copy;
}

static void warn_of_route(const char *route, const struct charge *charge)
{
    if (charge->unpriced != 0)
        ctl_complain("warning: no price applies to %" PRIu64
                     " minute%s %s%s: run tallyctl price '%s' PRICE%s",
                     charge->unpriced, quantity_plural(charge->unpriced),
                     *route != '\0' ? "on the route " : "without a route", route,
                     *route != '\0' ? route : PRICE_NO_ROUTE,
                     charge->predates_price ? " --since TIME --force" : "");
}

void bill_charges_warn_of_routes(const struct route_sums *sums)
{
    if (sums->charge.unpriced == 0)
        return;
    for (size_t i = 0; i < sums->count; i++)
        if (*sums->at[i].name != '\0')
            warn_of_route(sums->at[i].name, &sums->at[i].charge);
    warn_of_route("", &sums->rest_charge);
}

void bill_charges_warn(const struct route_sums *sums)
{
    if (!sums->is_priced || charge_is_known(&sums->charge))
        return;
    bill_charges_warn_of_routes(sums);
    if (sums->charge.unpriced == 0)
        ctl_complain("warning: there is no total charge, because %s",
                     charge_problem(&sums->charge));
}

enum ctl_exit bill_charges_exit(const struct ctl *ctl, enum ctl_exit code,
                                const struct charge *charge)
{
    return code == CTL_OK && is_requested(ctl) && charge->unpriced != 0 ? CTL_INCOMPLETE
                                                                        : code;
}
