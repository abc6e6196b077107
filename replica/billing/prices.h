/* replica/billing/prices.h: The price of a minute on each route, by site and time. No I/O.
 *
 * Prices are notes in an ordinary list (replica/FORMAT.md). A key is [SITE/]ROUTE[@TIME], as in
 * b-/abroad@2026-11-01T00:00:00.000Z, and a value is "0.10 EUR". A key without a site applies to the
 * phones whose site has no price of its own, and a key without a time applies from the beginning. */
#ifndef REPLICA_BILLING_PRICES_H
#define REPLICA_BILLING_PRICES_H
#include <jansson.h>

#include "common/request/call_details.h"
#include "common/request/prices_list.h"
#include "common/rules/site_prefix.h"
#include "replica/billing/money.h"

#define PRICE_NO_ROUTE "no-route" /* the route of the minutes that have none */
#define PRICE_ROUTE_EXPECTED \
    "a route as bills list it: 1 to 16 letters, digits or # - . _"

enum { PRICE_KEY_SIZE = 80, PRICE_ROUTE_SIZE = CALL_ROUTE_MAX_BYTES + 1 };

struct price {
    char site[SITE_PREFIX_SIZE], route[PRICE_ROUTE_SIZE];
    uint64_t since_ms;
    /* It has no currency if the note's value is invalid. Such a price still ends the one before it. */
    struct money minute;
};

/* Sorted by site, route and time. Zero-initialize it. */
struct prices {
    struct price *at;
    size_t count;
};

static inline bool price_is_valid(const struct price *price)
{
    return price != NULL && *price->minute.currency != '\0';
}

/* Copies a route's name in lower case. Returns false if no call can have that route. */
bool price_parse_route(struct slice text, char route[PRICE_ROUTE_SIZE]);
/* Returns true for PRICE_NO_ROUTE, and for the names that the country tables give to numbers. */
bool price_route_is_standard(const char *route);
/* Accepts only what price_format_key() writes, so that no two keys mean the same. */
bool price_parse_key(const char *key, struct price *price);
const char *price_format_key(const struct price *price, char key[PRICE_KEY_SIZE]);

/* Reads an array of {"of", "value"}, and skips the notes with an invalid key. Call prices_clear() in
 * any case. Returns false if out of memory. */
bool prices_load(const json_t *notes, struct prices *prices);
void prices_clear(struct prices *prices);
/* These return one price's note, and the array of all, or NULL if out of memory. */
json_t *price_note_json(const struct price *price);
json_t *prices_notes_json(const struct prices *prices);
/* Returns true once any valid price is set. */
bool prices_are_set(const struct prices *prices);
/* Returns true if any valid price is the site's own, or is for all sites. */
bool prices_apply_at(const struct prices *prices, const char *site);

/* Returns the last price with exactly this site and route that starts at or before the time, or NULL. */
const struct price *prices_find_own(const struct prices *prices, const char *site,
                                    const char *route, uint64_t time_ms);
/* Returns the price in force: the site's own, or else the one for all sites, or else NULL. */
const struct price *prices_find(const struct prices *prices, const char *site,
                                const char *route, uint64_t time_ms);

#endif
