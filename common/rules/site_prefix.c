#include "common/rules/site_prefix.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/request/key.h"
#include "common/request/phone_lock.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyz"

bool site_prefix_parse(struct slice text, char prefix[SITE_PREFIX_SIZE])
{
    const bool valid = text.len < SITE_PREFIX_SIZE && slice_span(text, LETTERS) > 0 &&
                       slice_span(text, LETTERS SLICE_DIGITS) == text.len - 1 &&
                       text.at[text.len - 1] == '-';

    memset(prefix, 0, SITE_PREFIX_SIZE);
    if (valid)
        memcpy(prefix, text.at, text.len);
    return valid;
}

bool site_prefix_valid(const char *prefix)
{
    char copy[SITE_PREFIX_SIZE];

    return site_prefix_parse((struct slice){prefix, strlen(prefix)}, copy);
}

bool site_prefix_of_name(struct slice name, char prefix[SITE_PREFIX_SIZE])
{
    char head[SITE_PREFIX_SIZE];
    size_t len = 0;

    while (len < name.len && len < sizeof head && (len == 0 || head[len - 1] != '-')) {
        const char c = name.at[len];

        head[len++] = (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
    }
    return site_prefix_parse((struct slice){head, len}, prefix);
}

struct slice site_prefix_strip(struct slice prefix, struct slice name)
{
    if (prefix.len == 0 || name.len < prefix.len ||
        strncasecmp(name.at, prefix.at, prefix.len) != 0)
        return name;
    return slice_from(name, prefix.len);
}

static enum site_prefix_result classify(const char *prefix, struct slice stored,
                                        unsigned country)
{
    if (stored.len == 0 || slice_equals(stored, PHONE_NONE) ||
        slice_starts_with(stored, prefix))
        return SITE_PREFIX_KEPT;
    if (key_is_phone(stored.at, stored.len, country))
        return SITE_PREFIX_AMBIGUOUS;
    return strlen(prefix) + stored.len > OF_MAX_BYTES ? SITE_PREFIX_TOO_LONG
                                                      : SITE_PREFIX_ADDED;
}

enum site_prefix_result site_prefix_apply(const char *prefix, struct slice stored,
                                          unsigned country, char key[OF_MAX_BYTES + 1])
{
    const enum site_prefix_result result = classify(prefix, stored, country);

    assert(stored.len <= OF_MAX_BYTES);
    snprintf(key, OF_MAX_BYTES + 1, "%s%.*s", result == SITE_PREFIX_ADDED ? prefix : "",
             (int)stored.len, stored.at);
    return result;
}
