#include "replica/ctl/cmd/cluster/merge/merge_prices.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/oom.h"
#include "common/request/phone_lock.h"
#include "common/rules/quota_names.h"
#include "common/text/quantity.h"
#include "replica/ctl/cmd/cluster/merge/item_line.h"
#include "replica/ctl/lib/history/bill_charges.h"

/* ---- the prices to carry ---- */

/* Appends the prices for all sites as this site's own, up to the time from which it has others. */
static void add_for_site(json_t *notes, const struct prices *own, const char *site)
{
    for (size_t i = 0; i < own->count; i++) {
        struct price price = own->at[i];

        if (*price.site != '\0' ||
            prices_find_own(own, site, price.route, price.since_ms) != NULL)
            continue;
        snprintf(price.site, sizeof price.site, "%s", site);
        oom_check(json_array_append_new(notes, price_note_json(&price)) == 0);
    }
}

static json_t *notes_to_carry(const struct prices *own, const json_t *sites,
                              const char *prefix)
{
    json_t *notes = oom_checked(json_array());

    if (*prefix != '\0')
        add_for_site(notes, own, prefix);
    for (size_t i = 0; i < json_array_size(sites); i++) {
        const char *site = json_string_value(json_array_get(sites, i));

        if (site != NULL && strcmp(site, prefix) != 0)
            add_for_site(notes, own, site);
    }
    for (size_t i = 0; i < own->count; i++)
        if (*own->at[i].site != '\0')
            oom_check(json_array_append_new(notes, price_note_json(&own->at[i])) == 0);
    return notes;
}

/* Also reads the log's own prices, which the caller clears in any case. */
static json_t *read_prices(struct former_log *log, const char *prefix, struct prices *own)
{
    json_auto_t *listing = NULL;

    if (bill_charges_read_prices(&log->ctl, own) != CTL_OK ||
        (own->count > 0 &&
         ctl_request(&log->ctl, ctl_plain_request("prices"), &listing) != CTL_OK))
        return NULL;
    return notes_to_carry(own, json_object_get(listing, "sites"), prefix);
}

json_t *merge_prices_to_carry(struct former_log *log, const char *prefix)
{
    struct prices own;
    json_t *notes = read_prices(log, prefix, &own);

    prices_clear(&own);
    return notes;
}

/* ---- the comparison ---- */

struct comparison {
    const struct merge_prices_check *check;
    struct prices own, carried, cluster, merged;
    /* The joining side's calls whose price would change, and those that would get their first. */
    uint64_t changed, changed_without_phone, newly_priced;
    char example[PRICE_ROUTE_SIZE]; /* the route of a call whose price would change */
};

/* Where both sides have a note with the same key, the cluster's stays. */
static bool load_merged(struct comparison *c)
{
    json_auto_t *notes = prices_notes_json(&c->cluster);
    bool ok = notes != NULL;

    for (size_t i = 0; ok && i < c->carried.count; i++) {
        const struct price *p = &c->carried.at[i],
                           *found = prices_find_own(&c->cluster, p->site, p->route,
                                                    p->since_ms);

        ok = (found != NULL && found->since_ms == p->since_ms) ||
             json_array_append_new(notes, price_note_json(p)) == 0;
    }
    return ok && prices_load(notes, &c->merged);
}

static const struct price *price_of_call(const struct prices *prices,
                                         struct msg_text phone, const char *route,
                                         uint64_t time_ms)
{
    char site[SITE_PREFIX_SIZE];

    (void)site_prefix_of_name((struct slice){phone.bytes, phone.len}, site);
    return prices_find(prices, site, route, time_ms);
}

static bool is_changed(const struct price *before, const struct price *after)
{
    return price_is_valid(before) &&
           (after == NULL || !money_equals(&before->minute, &after->minute));
}

static bool compare_call(void *arg, const struct event *event)
{
    struct comparison *c = arg;
    char route[PRICE_ROUTE_SIZE] = PRICE_NO_ROUTE, key[OF_MAX_BYTES];
    const struct price *before, *after;
    struct call_details details;

    if (event->kind != EVENT_QUOTA || event->change != EVENT_COUNT ||
        event->amount <= 0 ||
        !slice_equals((struct slice){event->name.bytes, event->name.len}, MINUTES_QUOTA))
        return true;
    if (call_details_parse(event->text.bytes, event->text.len, &details) &&
        details.route.len > 0)
        (void)price_parse_route(details.route, route);
    before = price_of_call(&c->own, event->of, route, event->counted_ms);
    after = price_of_call(&c->merged, merge_rename_key(c->check->rename, event->of, key),
                          route, event->counted_ms);
    c->newly_priced += !price_is_valid(before) && price_is_valid(after);
    if (!is_changed(before, after))
        return true;
    if (!phone_lock_applies(event->of))
        c->changed_without_phone++;
    else if (c->changed++ == 0)
        memcpy(c->example, route, sizeof route);
    return true;
}

static void print_own_changes(const struct comparison *c)
{
    if (c->changed > 0 && c->check->is_forced)
        ctl_complain("warning: the merge changes the price of %" PRIu64
                     " earlier call%s of this machine, for example on the route %s",
                     c->changed, quantity_plural(c->changed), c->example);
    else if (c->changed > 0)
        ctl_complain(
            "the merge would change the price of %" PRIu64
            " earlier call%s of this machine, "
            "for example on the route %s. To keep their charges, %s, and use a new join token. "
            "To accept the change, add --force",
            c->changed, quantity_plural(c->changed), c->example,
            c->carried.count == 0
                ? "merge with --prefix. Or give the cluster the same prices"
                : "delete the cluster's prices of this site");
    else if (c->own.count > 0 && c->carried.count == 0)
        ctl_complain("warning: this machine's prices are not merged, because it has no "
                     "prefix. The cluster's prices apply");
    if (c->changed_without_phone > 0)
        ctl_complain("warning: all sites share " PHONE_NONE ", so %" PRIu64
                     " of its calls will lose this machine's price",
                     c->changed_without_phone);
    if (c->newly_priced > 0)
        ctl_complain("warning: the cluster's prices will apply to %" PRIu64
                     " earlier call%s of this machine without a price",
                     c->newly_priced, quantity_plural(c->newly_priced));
}

/* The cluster's log is not at hand, so this takes any price of one of its sites to cover calls. */
static bool print_cluster_changes(const struct comparison *c)
{
    struct item_line line = {0};

    for (size_t i = 0; i < c->carried.count; i++) {
        const struct price *p = &c->carried.at[i];
        const struct price *merged =
            prices_find(&c->merged, p->site, p->route, p->since_ms);
        bool changes = false;
        char key[PRICE_KEY_SIZE];

        if (!used_prefixes_has(c->check->used, p->site))
            continue;
        /* Either list's price changes only at the start of one of its notes. */
        for (size_t k = 0; k <= c->cluster.count && !changes; k++) {
            const uint64_t ms =
                k < c->cluster.count ? c->cluster.at[k].since_ms : p->since_ms;

            changes = prices_find(&c->merged, p->site, p->route, ms) == merged &&
                      is_changed(prices_find(&c->cluster, p->site, p->route, ms), merged);
        }
        if (changes)
            item_line_add(&line, "%s", price_format_key(p, key));
    }
    item_line_print(
        &line,
        c->check->is_forced
            ? "warning: these prices of this machine change the charges of the cluster's phones:"
            : "these prices of this machine would change the charges of the "
              "cluster's phones. Delete them, or add --force:");
    return *line.text != '\0';
}

bool merge_prices_compare(const struct merge_prices_check *check, bool *changes)
{
    struct comparison c = {.check = check};
    json_auto_t *carried = read_prices(check->log, check->rename->prefix, &c.own);
    bool ok = carried != NULL;

    if (ok)
        oom_check(prices_load(carried, &c.carried) &&
                  prices_load(check->cluster_prices, &c.cluster) && load_merged(&c));
    *changes = false;
    if (ok && (c.own.count > 0 || c.cluster.count > 0))
        ok = former_log_read(check->log, compare_call, &c);
    if (ok && c.own.count > 0 && check->cluster_prices == NULL)
        ctl_complain(
            "warning: the inviting node has not listed its prices, so this takes "
            "the cluster to have none");
    if (ok) {
        print_own_changes(&c);
        *changes = print_cluster_changes(&c) || c.changed > 0;
    }
    prices_clear(&c.own);
    prices_clear(&c.carried);
    prices_clear(&c.cluster);
    prices_clear(&c.merged);
    return ok;
}
