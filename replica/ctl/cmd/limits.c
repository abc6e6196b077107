/* replica/ctl/cmd/limits.c: tallyctl limits: the places in use, by node and call; and how much of each quota is used. */
#include "replica/ctl/cmd/limits.h"

#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "replica/ctl/cmd/commands.h"
#include "replica/ctl/lib/client/listing.h"

/* ---- status ---- */

static void print_limit(const json_t *limit, uint64_t today_ms)
{
    const uint64_t refused_ms = (uint64_t)json_get_number(limit, "refused_at_ms");
    const json_int_t places = json_get_number(limit, "places");
    const bool is_quota = json_get_true(limit, "quota");
    char clock[CTL_TIME_SIZE];

    if (places == 0 && refused_ms < today_ms)
        return;
    printf("%-12s %s:", is_quota ? "quota" : "limit", json_get_text(limit, "name", ""));
    if (!is_quota && json_get_true(limit, "keyed"))
        printf(" %" JSON_INTEGER_FORMAT " in use, of all keys", places);
    else if (!is_quota)
        printf(" %" JSON_INTEGER_FORMAT " of %" JSON_INTEGER_FORMAT " in use", places,
               json_get_number(limit, "max"));
    if (refused_ms >= today_ms) {
        ctl_format_clock(refused_ms, clock);
        printf("%s refused callers today, the last at %.8s", is_quota ? "" : ";",
               strchr(clock, ' ') + 1);
    }
    putchar('\n');
}

void limits_print_status(const json_t *status)
{
    const uint64_t today_ms = ctl_day_begin(clock_wall_ms());
    const json_t *limit;
    size_t i;

    json_array_foreach(json_object_get(status, "limits"), i, limit)
    {
        print_limit(limit, today_ms);
    }
}

/* ---- the list ---- */

/* The node lists shares. Those of one limit or quota come one after another, and are gathered here. */
struct gathering {
    const struct ctl *ctl;
    json_t *
        limit; /* {"name", "of", "quota", "used", "max", "ends_ms", "calls"}; NULL: none yet */
    json_int_t newest_ms; /* of the share whose max it has */
    bool any;
};

static void print_call(const json_t *call)
{
    const char *name = json_get_text(call, "call", "");
    char since[CTL_TIME_SIZE];

    ctl_format_clock((uint64_t)json_get_number(call, "since_ms"), since);
    printf("    %-12s since %.19s  ", json_get_text(call, "node", "-"), since);
    ctl_print_text(name, strlen(name));
    putchar('\n');
}

static void print_gathered(const json_t *limit)
{
    const char *of = json_get_text(limit, "of", "");
    const json_int_t max = json_get_number(limit, "max"),
                     ends_ms = json_get_number(limit, "ends_ms");
    char ends[CTL_TIME_SIZE];
    const json_t *call;
    size_t i;

    printf("%s%s", json_get_text(limit, "name", ""), of[0] != '\0' ? " of " : "");
    ctl_print_text(of, strlen(of));
    printf(": %" JSON_INTEGER_FORMAT, json_get_number(limit, "used"));
    if (max > 0)
        printf(" of %" JSON_INTEGER_FORMAT, max);
    fputs(json_get_true(limit, "quota") ? " counted" : " in use", stdout);
    if (ends_ms > 0) {
        ctl_format_clock((uint64_t)ends_ms, ends);
        printf(", until %.19s", ends);
    }
    putchar('\n');
    json_array_foreach(json_object_get(limit, "calls"), i, call)
    {
        print_call(call);
    }
}

static void end_limit(struct gathering *g)
{
    if (g->limit != NULL && g->ctl->json)
        ctl_print_json(g->limit);
    else if (g->limit != NULL)
        print_gathered(g->limit);
    json_decref(g->limit);
    g->limit = NULL;
}

static bool is_same_text(const json_t *a, const json_t *b, const char *member)
{
    return strcmp(json_get_text(a, member, ""), json_get_text(b, member, "")) == 0;
}

/* The oldest call first. */
static void add_call(json_t *calls, const json_t *share)
{
    const json_int_t since_ms = json_get_number(share, "since_ms");
    size_t low = 0, high = json_array_size(calls);

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (json_get_number(json_array_get(calls, middle), "since_ms") <= since_ms)
            low = middle + 1;
        else
            high = middle;
    }
    json_array_insert_new(
        calls, low,
        json_pack("{s:s, s:s, s:I}", "node", json_get_text(share, "node", ""), "call",
                  json_get_text(share, "value", ""), "since_ms", since_ms));
}

static bool add_share(void *arg, const json_t *share)
{
    struct gathering *g = arg;
    const json_int_t amount = json_get_number(share, "amount"),
                     since_ms = json_get_number(share, "since_ms");
    const bool is_quota = amount > 0;

    if (g->limit == NULL || !is_same_text(g->limit, share, "name") ||
        !is_same_text(g->limit, share, "of") ||
        json_get_true(g->limit, "quota") != is_quota) {
        end_limit(g);
        g->limit = json_pack("{s:s, s:s*, s:b, s:i, s:O*, s:o*}", "name",
                             json_get_text(share, "name", ""), "of",
                             json_get_text(share, "of", NULL), "quota", is_quota, "used",
                             0, "ends_ms", json_object_get(share, "ends_ms"), "calls",
                             is_quota ? NULL : json_array());
        g->newest_ms = 0;
    }
    json_object_set_new(
        g->limit, "used",
        json_integer(json_get_number(g->limit, "used") + (is_quota ? amount : 1)));
    if (since_ms >= g->newest_ms) {
        json_object_set_new(g->limit, "max", json_integer(json_get_number(share, "max")));
        g->newest_ms = since_ms;
    }
    if (!is_quota)
        add_call(json_object_get(g->limit, "calls"), share);
    g->any = true;
    return !ctl_out_broken();
}

static enum ctl_exit limits_run(struct ctl *ctl)
{
    const char *name = ctl->words->args > 0 ? ctl->words->arg[0] : NULL;
    const char *expected =
        name != NULL ? verb_rows[VERB_LIMIT].refuse_name(name, strlen(name)) : NULL;
    struct gathering g = {.ctl = ctl};
    enum ctl_exit code;

    if (expected != NULL)
        return ctl_usage("%.80s: %s", name, expected);
    code = listing_each(ctl, "limits", name, add_share, &g);
    end_limit(&g);
    if (code == CTL_FINE && !g.any && !ctl->json)
        printf("no place%s%s is in use\n", name != NULL ? " of " : "",
               name != NULL ? name : "");
    return code;
}

static const struct ctl_command limits_command = {
    .name = "limits",
    .args = "[LIMIT]",
    .most = 1,
    .line = "places in use, by node and call; and quotas",
    .text =
        "A call takes a place with AGI(agi://127.0.0.1/limit,LIMIT=MAX), and has it until\n"
        "it ends. A quota is a count with of= or for=.\n"
        "\n"
        "Example: who is on the trunk?\n"
        "  tallyctl limits trunk1\n",
    .run = limits_run,
};

const struct ctl_command *const ctl_limits_commands[] = {&limits_command, NULL};
