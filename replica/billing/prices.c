#include "replica/billing/prices.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/conf/datetime.h"
#include "replica/output/json_get.h"

/* ---- keys ---- */

bool price_parse_route(struct slice text, char route[PRICE_ROUTE_SIZE])
{
    memset(route, 0, PRICE_ROUTE_SIZE);
    if (text.len == 0 || text.len > CALL_ROUTE_MAX_BYTES)
        return false;
    for (size_t i = 0; i < text.len; i++) {
        const char c = text.at[i];

        route[i] = (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
        if (!call_route_allows(route[i]))
            return false;
    }
    return true;
}

bool price_route_is_standard(const char *route)
{
    static const char *const names[] = {"abroad",  "emergency", "freephone",
                                        "mobile",  "national",  "premium",
                                        "service", "unknown",   PRICE_NO_ROUTE};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(route, names[i]) == 0)
            return true;
    return false;
}

bool price_parse_key(const char *key, struct price *price)
{
    const char *slash = strchr(key, '/'), *start = slash != NULL ? slash + 1 : key;
    const struct slice route = {start, strcspn(start, "@")};
    const char *time = route.at + route.len;
    char canonical[PRICE_KEY_SIZE];

    *price = (struct price){0};
    return price_parse_route(route, price->route) &&
           (slash == NULL ||
            site_prefix_parse((struct slice){key, (size_t)(slash - key)}, price->site)) &&
           (*time == '\0' || datetime_parse_absolute(time + 1, DATE_NO_SLASHES, true, 0,
                                                     &price->since_ms) == NULL) &&
           strcmp(price_format_key(price, canonical), key) == 0;
}

const char *price_format_key(const struct price *price, char key[PRICE_KEY_SIZE])
{
    const time_t seconds = (time_t)(price->since_ms / 1000);
    size_t len = (size_t)snprintf(key, PRICE_KEY_SIZE, "%s%s%s", price->site,
                                  *price->site != '\0' ? "/" : "", price->route);
    struct tm tm;

    if (price->since_ms == 0 || gmtime_r(&seconds, &tm) == NULL)
        return key;
    len += strftime(key + len, PRICE_KEY_SIZE - len, "@%Y-%m-%dT%H:%M:%S", &tm);
    snprintf(key + len, PRICE_KEY_SIZE - len, ".%03uZ",
             (unsigned)(price->since_ms % 1000));
    return key;
}

/* ---- the list ---- */

static int compare_to(const struct price *price, const char *site, const char *route,
                      uint64_t time_ms)
{
    int order = strcmp(price->site, site);

    if (order == 0)
        order = strcmp(price->route, route);
    return order != 0 ? order : (price->since_ms > time_ms) - (price->since_ms < time_ms);
}

static int compare_prices(const void *left, const void *right)
{
    const struct price *b = right;

    return compare_to(left, b->site, b->route, b->since_ms);
}

bool prices_load(const json_t *notes, struct prices *prices)
{
    *prices = (struct prices){calloc(json_array_size(notes) + 1, sizeof *prices->at), 0};
    if (prices->at == NULL)
        return false;
    for (size_t i = 0; i < json_array_size(notes); i++) {
        const json_t *note = json_array_get(notes, i);
        struct price *price = &prices->at[prices->count];

        if (!price_parse_key(json_get_text(note, "of", ""), price))
            continue;
        if (money_parse(json_get_text(note, "value", ""), &price->minute) != NULL)
            price->minute = (struct money){0};
        prices->count++;
    }
    qsort(prices->at, prices->count, sizeof *prices->at, compare_prices);
    return true;
}

void prices_clear(struct prices *prices)
{
    free(prices->at);
    *prices = (struct prices){0};
}

json_t *price_note_json(const struct price *price)
{
    char key[PRICE_KEY_SIZE], value[MONEY_TEXT_SIZE];

    return json_pack("{s:s, s:s}", "of", price_format_key(price, key), "value",
                     money_format(&price->minute, value));
}

json_t *prices_notes_json(const struct prices *prices)
{
    json_t *notes = json_array();

    for (size_t i = 0; i < prices->count; i++)
        if (json_array_append_new(notes, price_note_json(&prices->at[i])) != 0) {
            json_decref(notes);
            return NULL;
        }
    return notes;
}

bool prices_apply_at(const struct prices *prices, const char *site)
{
    for (size_t i = 0; i < prices->count; i++) {
        const struct price *price = &prices->at[i];

        if (price_is_valid(price) &&
            (*price->site == '\0' || strcmp(price->site, site) == 0))
            return true;
    }
    return false;
}

bool prices_are_set(const struct prices *prices)
{
    for (size_t i = 0; i < prices->count; i++)
        if (price_is_valid(&prices->at[i]))
            return true;
    return false;
}

const struct price *prices_find_own(const struct prices *prices, const char *site,
                                    const char *route, uint64_t time_ms)
{
    size_t first = 0, end = prices->count;
    const struct price *found;

    while (first < end) {
        const size_t middle = first + (end - first) / 2;

        if (compare_to(&prices->at[middle], site, route, time_ms) <= 0)
            first = middle + 1;
        else
            end = middle;
    }
    if (end == 0)
        return NULL;
    found = &prices->at[end - 1];
    return compare_to(found, site, route, found->since_ms) == 0 ? found : NULL;
}

const struct price *prices_find(const struct prices *prices, const char *site,
                                const char *route, uint64_t time_ms)
{
    const struct price *own =
        *site != '\0' ? prices_find_own(prices, site, route, time_ms) : NULL;

    return own != NULL ? own : prices_find_own(prices, "", route, time_ms);
}
