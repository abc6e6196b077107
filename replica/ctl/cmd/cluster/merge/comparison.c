#include "replica/ctl/cmd/cluster/merge/comparison.h"

#include <stdio.h>
#include <string.h>

#include "common/conf/value.h"
#include "common/request/key.h"
#include "common/text/time_text.h"
#include "replica/ctl/cmd/cluster/merge/inventory.h"
#include "replica/ctl/cmd/cluster/merge/item_line.h"
#include "replica/ctl/cmd/cluster/merge/prefix_check.h"
#include "replica/health/differing_settings.h"
#include "replica/output/json_get.h"
#include "replica/output/out.h"

enum { NAMES_SHOWN = 30 }; /* of one kind */

/* Returns the first name of that kind if `previous` is NULL, and NULL after the last. */
static const char *next_name(const json_t *inventory, const char *kind,
                             const char *previous)
{
    json_t *names = json_object_get(inventory, kind);

    return json_object_iter_key(
        previous != NULL ? json_object_iter_next(names, json_object_key_to_iter(previous))
                         : json_object_iter(names));
}

/* ---- names ---- */

static void print_shared(const char *kind, const char *name, size_t *count)
{
    if (++*count <= NAMES_SHOWN)
        ctl_complain("both sides have a %s %s", kind, name);
}

static void print_omitted(size_t count)
{
    if (count > NAMES_SHOWN)
        ctl_complain("and %zu more of that kind", count - NAMES_SHOWN);
}

static void read_cluster_phones(const json_t *cluster, struct site_phones *phones)
{
    for (const char *name = NULL; (name = next_name(cluster, "phone", name)) != NULL;) {
        char key[OF_MAX_BYTES + 1];
        const size_t len = key_unescape(name, strlen(name), key);

        site_phones_add(phones, (struct msg_text){key, (uint8_t)len});
    }
}

static void compare_phones(const struct comparison *c, size_t *shared, size_t *other_keys)
{
    struct site_phones clusters = {.country = c->phones->country};

    read_cluster_phones(c->cluster, &clusters);
    for (const struct site_phone *p = c->phones->table; p != NULL; p = p->hh.next) {
        char key[OF_MAX_BYTES], text[KEY_ESCAPED_SIZE];
        const struct msg_text name =
            site_phones_merged_name(c->phones, c->prefix, p, key);

        if (site_phones_find(&clusters, name) == NULL)
            continue;
        key_escape(name.bytes, name.len, text);
        if (site_phones_is_other_key(c->phones, c->prefix, p))
            print_shared("quota key", text, other_keys);
        else
            print_shared("phone", text, shared);
    }
    print_omitted(*shared);
    print_omitted(*other_keys);
    site_phones_clear(&clusters);
}

static bool has_name(const json_t *inventory, const char *kind, const char *name)
{
    return json_object_get(json_object_get(inventory, kind), name) != NULL;
}

/* A name can be both a switch and a list. Each side then lists only the switch. */
static size_t compare_names(const struct comparison *c, const char *kind,
                            const char *other_kind)
{
    size_t count = 0;

    for (const char *name = NULL; (name = next_name(c->own, kind, name)) != NULL;) {
        if (has_name(c->cluster, kind, name) || has_name(c->cluster, other_kind, name))
            print_shared(kind, name, &count);
    }
    print_omitted(count);
    return count;
}

/* ---- prefixes ---- */

static void print_prefixes(const struct comparison *c, const char *inviter)
{
    struct item_line line = {0};
    const char *prefix;
    json_t *is_of_pbx;
    char suggested[SITE_PREFIX_SIZE];
    const bool is_suggested = *c->site == '\0' && prefix_suggested(c->phones, suggested);
    const char *site = *c->site != '\0' ? c->site : "none";

    json_object_foreach(c->used->set, prefix, is_of_pbx)
    {
        if (json_is_true(is_of_pbx))
            item_line_add(&line, "%s", *prefix != '\0' ? prefix : "none");
    }
    if (*line.text == '\0')
        item_line_add(&line, "%s", c->used->is_partial ? "unknown" : "none");
    ctl_complain(
        "prefixes of phones (TALLY_SITE): %s%s on this machine; %s%s in the cluster",
        is_suggested && strcmp(suggested, c->prefix) != 0 ? "perhaps " : "",
        is_suggested ? suggested : site, line.text,
        line.omitted > 0 ? " and others" : "");
    if (c->used->is_partial)
        ctl_complain(
            "warning: %s has too many phones to list all current prefixes. Check with tallyctl "
            "phones there that no site has taken this one since the invitation",
            inviter);
}

/* ---- settings ---- */

static void print_difference(void *count, const struct setting_difference *difference)
{
    ctl_complain("%s", difference->what);
    ++*(size_t *)count;
}

static void format_setting(const json_t *value, const struct value_unit *units,
                           char text[VALUE_NUMBER_SIZE])
{
    if (json_is_boolean(value))
        snprintf(text, VALUE_NUMBER_SIZE, "%s", json_is_true(value) ? "yes" : "no");
    else if (json_is_null(value))
        snprintf(text, VALUE_NUMBER_SIZE, "unlimited");
    else
        value_number_format((uint64_t)json_integer_value(value), units, text);
}

static void compare_settings(const struct comparison *c, const char *inviter)
{
    static const struct {
        const char *member, *name;
        const struct value_unit *units;
    } log_settings[] = {{"keep_ms", "keep-time", value_period},
                        {"keep_bytes", "keep-size", value_size},
                        {"erase_history", "erase-history", value_plain},
                        {"counters", "counters", value_plain}};
    json_t *own = json_object_get(c->own, "settings"),
           *other = json_object_get(c->cluster, "settings"),
           *nodes = json_pack("{s:{s:[{s:s, s:O*}, {s:s, s:O*}]}}", "nodes", "list",
                              "name", "this machine", "settings", own, "name", inviter,
                              "settings", other);
    size_t count = 0;

    differing_settings_find(nodes, print_difference, &count);
    json_decref(nodes);
    for (size_t i = 0; i < sizeof log_settings / sizeof *log_settings; i++) {
        const json_t *here = json_object_get(own, log_settings[i].member),
                     *there = json_object_get(other, log_settings[i].member);
        char first[VALUE_NUMBER_SIZE], second[VALUE_NUMBER_SIZE];

        if (here == NULL || there == NULL || json_equal(here, there))
            continue;
        format_setting(here, log_settings[i].units, first);
        format_setting(there, log_settings[i].units, second);
        ctl_complain("%s is %s on this machine; %s on %s", log_settings[i].name, first,
                     second, inviter);
        count++;
    }
    if (count > 0)
        ctl_complain(
            "for the effects of different settings, see \"Prepare a new machine\" in "
            "cluster.md");
}

void comparison_print(const struct comparison *c, size_t *shared_phones)
{
    static const char *const kinds[][2] = {{"limit", "limit"},
                                           {"counter", "counter"},
                                           {"quota", "quota"},
                                           {"list", "switch"},
                                           {"switch", "list"}};
    const char *inviter = json_get_text(c->cluster, "node", "");
    const bool is_partial = json_get_true(c->cluster, "partial");
    char when[TIME_TEXT_SIZE];
    size_t others = 0;

    *shared_phones = 0;
    if (!name_valid(inviter, strlen(inviter)))
        inviter = "the inviting node";
    time_text_plain(json_get_unsigned(c->cluster, "time_ms"), when);
    ctl_complain("this machine's data compared with that of %s, as of %.16s:", inviter,
                 when);
    compare_phones(c, shared_phones, &others);
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        others += compare_names(c, kinds[i][0], kinds[i][1]);
    if (others > 0)
        ctl_complain(
            "in a cluster, each name means one thing at all sites: a limit then counts the "
            "calls of both, and a switch applies to both");
    else if (*shared_phones == 0 && !is_partial && !c->used->has_new)
        ctl_complain("the two sides have no name in common");
    if (is_partial)
        ctl_complain(
            "warning: this comparison is incomplete, because %s has more than %d names of one "
            "kind, needs more than %d seconds to read its log, or part of its log is damaged. "
            "The remaining phones are compared after the join, but other names never are, so "
            "compare the two sides' limits, counters, quotas, lists and switches by hand",
            inviter, INVENTORY_NAMES_MAX, INVENTORY_LOG_BUDGET_MS / 1000);
    if (c->used->has_new)
        ctl_complain(
            "warning: a site has taken a prefix since the invitation, so this comparison may "
            "lack its names. To compare those too, use a new join token");
    print_prefixes(c, inviter);
    compare_settings(c, inviter);
}
