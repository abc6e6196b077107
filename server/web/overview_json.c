#include "server/web/overview_json.h"

#include <arpa/inet.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/conf/value.h"
#include "replica/health/verdict.h"
#include "replica/output/json_get.h"

enum { HOUR = 60, DAY = 144, TEN = RATES_MINUTES / DAY };

/* ---- calls ---- */

static json_t *hour_of(const struct rates *rates)
{
    json_t *list = json_array();

    for (unsigned ago = HOUR; ago-- > 0;) {
        uint32_t calls = rates_ago(rates, ago);

        json_array_append_new(list,
                              calls == RATES_UNKNOWN ? json_null() : json_integer(calls));
    }
    return list;
}

/* The average of those that are known, with one decimal. */
static json_t *average(const struct rates *rates, unsigned ago)
{
    uint64_t sum = 0, known = 0, tenths;

    for (unsigned i = 0; i < TEN; i++) {
        uint32_t calls = rates_ago(rates, ago + i);

        if (calls == RATES_UNKNOWN)
            continue;
        sum += calls;
        known++;
    }
    if (known == 0)
        return json_null();
    tenths = sum * 10 / known;
    return tenths % 10 == 0 ? json_integer((json_int_t)(tenths / 10))
                            : json_real((double)tenths / 10);
}

static json_t *day_of(const struct rates *rates)
{
    json_t *list = json_array();

    for (unsigned i = DAY; i-- > 0;)
        json_array_append_new(list, average(rates, i * TEN));
    return list;
}

/* ---- the node ---- */

static enum verdict_word judge(const json_t *board, const struct web_facts *facts,
                               json_t **problems)
{
    const json_t *disk = json_object_get(board, "disk");
    const struct verdict_around around = {.free = (uint64_t)json_get_number(disk, "free"),
                                          .size = (uint64_t)json_get_number(disk, "size"),
                                          .now_ms = facts->now_ms};

    if (facts->served->reason == READINESS_AWAY ||
        facts->served->reason == READINESS_HANGS)
        return verdict_of_unserved(facts->served, problems);
    return verdict_of(json_object_get(board, "status"), json_object_get(board, "peers"),
                      &around, problems);
}

static json_t *peers_of(const json_t *status)
{
    const json_t *peers = json_object_get(status, "peers");

    return json_pack("{s:I, s:I}", "count", json_get_number(peers, "count"), "connected",
                     json_get_number(peers, "connected"));
}

/* A counter without what only tallyctl needs. */
static json_t *counters_of(const json_t *board)
{
    json_t *list = json_array(), *counter;
    size_t i;

    json_array_foreach(json_object_get(board, "counters"), i, counter)
    {
        json_array_append_new(list, json_pack("{s:O, s:O}", "name",
                                              json_object_get(counter, "name"), "total",
                                              json_object_get(counter, "total")));
    }
    return list;
}

char *web_text(const struct web_facts *facts)
{
    json_t *board = json_loads(facts->board, 0, NULL), *problems = NULL, *all;
    const json_t *status = json_object_get(board, "status");
    enum verdict_word word = judge(board, facts, &problems);
    char *text;

    all =
        json_pack("{s:s, s:s, s:b, s:s, s:o, s:s, s:o, s:o, s:b, s:{s:I, s:o, s:o}}",
                  "node", json_get_text(status, "node", ""), "version", TALLY_VERSION,
                  "running", facts->running, "verdict", verdict_name(word), "problems",
                  problems, "numbers", json_get_text(status, "numbers", ""), "peers",
                  peers_of(status), "counters", counters_of(board), "more",
                  json_get_true(board, "more"), "calls", "open", (json_int_t)facts->open,
                  "hour", hour_of(facts->rates), "day", day_of(facts->rates));
    text = all != NULL ? json_dumps(all, JSON_COMPACT | JSON_REAL_PRECISION(6)) : NULL;
    json_decref(all);
    json_decref(board);
    return text;
}

/* ---- requests ---- */

enum { HOST_MAX = 254 }; /* bytes of a name in DNS, and a dot at its end */

/* The name or address alone: "[::1]:8080" is "::1", "example.org.:80" is "example.org". False if it is too long to be one
 * that is allowed. */
static bool host_alone(const char *host, char out[HOST_MAX + 1])
{
    bool brackets = host[0] == '[';
    size_t len;

    host += brackets ? 1 : 0;
    len = strcspn(host, brackets ? "]" : ":");
    if (len > HOST_MAX || (brackets && host[len] == '\0'))
        return false;
    if (len > 1 && !brackets && host[len - 1] == '.')
        len--;
    memcpy(out, host, len);
    out[len] = '\0';
    return true;
}

static bool is_among(const char *name, const char *names)
{
    size_t len = strlen(name);

    for (names += strspn(names, " "); *names != '\0'; names += strspn(names, " ")) {
        size_t one = strcspn(names, " ");

        if (one == len && strncasecmp(names, name, len) == 0)
            return true;
        names += one;
    }
    return false;
}

bool web_host_allowed(const char *host, bool on_loopback, const char *names)
{
    char name[HOST_MAX + 1];
    struct in6_addr address;

    if (!on_loopback)
        return true;
    if (host == NULL || !host_alone(host, name))
        return false;
    return strcasecmp(name, "localhost") == 0 ||
           inet_pton(AF_INET, name, &address) == 1 ||
           inet_pton(AF_INET6, name, &address) == 1 || is_among(name, names);
}

void web_host_refusal(const char *host, char text[WEB_REFUSAL_MAX])
{
    char name[HOST_MAX + 1];

    if (host == NULL || !host_alone(host, name) || !value_host_valid(name, strlen(name)))
        snprintf(text, WEB_REFUSAL_MAX,
                 "this page is at localhost, or at an address such as 127.0.0.1\n"
                 "A proxy in front of it has to send a header such as Host: localhost\n");
    else
        snprintf(
            text, WEB_REFUSAL_MAX,
            "this page is at localhost, or at an address such as 127.0.0.1\n"
            "If a proxy makes it public as %s, add this name to host= in section [web] of the node's "
            "tally.conf:\n\n    host = %s\n\nThen run: systemctl reload tally\n",
            name, name);
}

void web_policy(const char *embed, bool own, char text[WEB_POLICY_MAX])
{
    static const char fixed[] =
        "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
        "img-src data:; base-uri 'none'; form-action 'none'; "
        "require-trusted-types-for 'script'";

    /* Even * would leave out frames of local files. */
    if (is_among("any", embed))
        snprintf(text, WEB_POLICY_MAX, "%s", fixed);
    else if (embed[0] == '\0')
        snprintf(text, WEB_POLICY_MAX, "%s; frame-ancestors '%s'", fixed,
                 own ? "self" : "none");
    else
        snprintf(text, WEB_POLICY_MAX, "%s; frame-ancestors 'self' %s", fixed, embed);
}
