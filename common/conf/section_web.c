/* common/conf/section_web.c: The [metrics], [web] and [api] sections of tally.conf. */
#include <string.h>

#include "common/conf/parse.h"

static enum err parse_counters(struct conf_parse *p, void *field, const char *text)
{
    struct conf_web *web = field;
    const char *word;
    size_t len;

    while ((word = conf_next_word(&text, &len)) != NULL) {
        char pattern[CONF_PAGE_PATTERN_MAX + 1] = "";

        if (len < sizeof pattern)
            memcpy(pattern, word, len);
        if (!conf_page_pattern_valid(pattern))
            return conf_refuse(p, p->line, ERR_MALFORMED, "counters = %.*s: expected %s",
                               (int)len, word, p->setting->type->expected);
        if (web->count == CONF_SHOWN_MAX)
            return conf_refuse(p, p->line, ERR_TOO_LONG,
                               "more than %d counters and patterns", CONF_SHOWN_MAX);
        memcpy(web->counters[web->count].pattern, word, len);
        web->counters[web->count++].line = p->line;
    }
    return ERR_OK;
}

static const struct conf_type type_counters = {
    .expected = "counter names, or prefixes followed by *, such as song-*",
    .list = CONF_LIST(struct conf_web, counters, count),
    .may_be_empty = true,
    .parse = parse_counters,
};

/* Needs no length check, because the field can hold a whole configuration line. */
static enum err parse_hosts(struct conf_parse *p, void *field, const char *text)
{
    (void)p;
    return value_words(text, value_host_valid, field) ? ERR_OK : ERR_MALFORMED;
}

static const struct conf_type type_hosts = {
    .expected = "host names without https:// or a port, such as votes.example.org",
    .parse = parse_hosts,
};

static enum err parse_sites(struct conf_parse *p, void *field, const char *text)
{
    (void)p;
    return value_words(text, value_site_valid, field) ? ERR_OK : ERR_MALFORMED;
}

static const struct conf_type type_sites = {
    .expected = "any, or sites without a path, such as https://www.example.org",
    .parse = parse_sites,
};

static const struct conf_setting settings[] = {
    {"metrics", "listen", &conf_type_address, FIELD(metrics.listen), 0, 0, ""},
    {"metrics", "counters", &type_counters, FIELD(metrics), 0, 0, NULL},
    {"web", "listen", &conf_type_address, FIELD(web.listen), 0, 0, ""},
    {"web", "counters", &type_counters, FIELD(web), 0, 0, NULL},
    {"web", "host", &type_hosts, FIELD(web_hosts), 0, 0, ""},
    {"web", "embed", &type_sites, FIELD(web_embed), 0, 0, ""},
    {"web", "overview", &conf_type_switch, FIELD(web_overview), 0, 0, "yes"},
    {"api", "listen", &conf_type_address, FIELD(api.listen), 0, 0, ""},
    {"api", "fallback-listen", &conf_type_address, FIELD(api.fallback), 0, 0, ""},
    {"api", "cert", &conf_type_path, FIELD(api.cert), 0, CONF_TEXT_SIZE - 1, ""},
    {"api", "key", &conf_type_path, FIELD(api.key), 0, CONF_TEXT_SIZE - 1, ""},
    {"api", "plain-http", &conf_type_switch, FIELD(api.plain_http), 0, 0, "no"},
};
const struct conf_table conf_web_table = {CONF_TABLE(settings)};

enum err conf_choose_api_listener(struct conf_parse *p)
{
    struct conf_api *api = &p->conf->api;

    if (api->fallback.len > 0 && !conf_is_loopback(&api->fallback))
        return conf_refuse(p, api->fallback.line, ERR_MALFORMED,
                           "fallback-listen = %s: expected a loopback address. For any "
                           "other, use listen",
                           api->fallback.text);
    if (api->listen.len == 0)
        api->listen = api->fallback;
    return ERR_OK;
}

enum err conf_check_api(struct conf_parse *p)
{
    const struct conf_api *api = &p->conf->api;
    const bool has_cert = api->cert[0] != '\0';

    if (has_cert != (api->key[0] != '\0'))
        return conf_refuse(p, conf_line_of(p->conf, "api", has_cert ? "cert" : "key"),
                           ERR_MALFORMED, "[api] needs both cert and key, or neither");
    if (api->listen.len > 0 && !has_cert && !api->plain_http &&
        !conf_is_loopback(&api->listen))
        return conf_refuse(p, api->listen.line, ERR_MALFORMED,
                           "listen = %s: tokens would cross the network unencrypted: set "
                           "cert and key, or plain-http = yes if a proxy or VPN protects "
                           "this port",
                           api->listen.text);
    return ERR_OK;
}
