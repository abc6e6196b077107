#include "server/web/display_page_json.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

/* ---- display names ---- */

static bool has_star(const struct conf_page_counter *counter)
{
    return strchr(counter->pattern, '*') != NULL;
}

/* Returns the part of `name` that the pattern's '*' matched. Time codes have a fixed
 * width, so any date will do for measuring the prefix. */
static const char *wildcard_part(const struct conf_page_counter *counter,
                                 const char *name)
{
    const struct tm local = {.tm_mday = 1};
    char expanded[CONF_PAGE_PATTERN_MAX + 1];

    if (!conf_page_expand_pattern(counter->pattern, &local, expanded) ||
        strlen(expanded) - 1 > strlen(name))
        return name;
    return name + strlen(expanded) - 1;
}

/* Returns the label for a counter: the line "room-* Room" labels room-1 as "Room 1". A
 * number page with a single counter and no label text shows only its title, so the label
 * is "". */
static json_t *display_name(const struct conf_page *page,
                            const struct conf_page_counter *counter, const char *name)
{
    if (counter->label[0] != '\0' && has_star(counter))
        return json_sprintf("%s %s", counter->label, wildcard_part(counter, name));
    if (counter->label[0] != '\0')
        return json_string(counter->label);
    return json_string(conf_page_has_word(page, CONF_PAGE_KIND, "number") &&
                               page->count == 1 && !has_star(counter)
                           ? ""
                           : name);
}

/* ---- counters ---- */

/* Returns true if another counter= line of the page shows this counter. An exact name
 * takes precedence over a pattern; among patterns, the first wins. */
static bool is_shown_elsewhere(const struct conf_pages *pages,
                               const struct conf_page *page,
                               const struct shm_pages_totals *totals, size_t i)
{
    const struct shm_pages_total *total = &totals->total[i];

    if (!has_star(&pages->counter[total->pattern]))
        return false;
    for (size_t j = 0; j < totals->count; j++) {
        const struct shm_pages_total *other = &totals->total[j];

        if (other->pattern - page->first < page->count && j != i &&
            strcmp(other->name, total->name) == 0 &&
            (j < i || !has_star(&pages->counter[other->pattern])))
            return true;
    }
    return false;
}

static json_t *counters_of(const struct conf_pages *pages, const struct conf_page *page,
                           const struct shm_pages_totals *totals)
{
    json_t *list = json_array();

    for (size_t i = 0; i < totals->count; i++) {
        const struct shm_pages_total *total = &totals->total[i];

        if (total->pattern - page->first >= page->count ||
            is_shown_elsewhere(pages, page, totals, i))
            continue;
        json_array_append_new(
            list,
            json_pack("{s:o, s:I}", "name",
                      display_name(page, &pages->counter[total->pattern], total->name),
                      "total", (json_int_t)total->total));
    }
    return list;
}

static double votes_of(const json_t *counter)
{
    json_int_t total = json_integer_value(json_object_get(counter, "total"));

    return total > 0 ? (double)total : 0;
}

/* Replaces each counter's total by its share of the sum of all totals, scaled to
 * PAGE_JSON_SHARE_SCALE. Equal totals get equal shares, so ties are preserved. */
static void hide_votes(json_t *counters)
{
    double sum = 0;
    json_t *counter;
    size_t i;

    json_array_foreach(counters, i, counter)
    {
        sum += votes_of(counter);
    }
    json_array_foreach(counters, i, counter)
    {
        double share =
            sum > 0 ? (double)PAGE_JSON_SHARE_SCALE * votes_of(counter) / sum : 0;

        json_object_set_new(counter, "total", json_integer((json_int_t)(share + 0.5)));
    }
}

/* ---- the document ---- */

static json_t *split_words(const char *text)
{
    json_t *list = json_array();

    while (*text != '\0') {
        size_t len = strcspn(text, " ");

        json_array_append_new(list, json_stringn(text, len));
        text += len + strspn(text + len, " ");
    }
    return list;
}

static json_t *settings_of(const struct conf_page *page)
{
    static const struct {
        const char *name;
        enum conf_page_setting setting;
    } texts[] = {{"kind", CONF_PAGE_KIND},         {"title", CONF_PAGE_TITLE},
                 {"note", CONF_PAGE_NOTE},         {"reached", CONF_PAGE_REACHED},
                 {"unit", CONF_PAGE_UNIT},         {"order", CONF_PAGE_ORDER},
                 {"language", CONF_PAGE_LANGUAGE}, {"color", CONF_PAGE_COLOR},
                 {"look", CONF_PAGE_LOOK}};
    json_t *document = json_object();

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        json_object_set_new(document, texts[i].name,
                            json_string(conf_page_text(page, texts[i].setting)));
    json_object_set_new(
        document, "goal",
        json_integer(strtoll(conf_page_text(page, CONF_PAGE_GOAL), NULL, 10)));
    json_object_set_new(
        document, "decimals",
        json_integer(strtoll(conf_page_text(page, CONF_PAGE_DECIMALS), NULL, 10)));
    json_object_set_new(document, "sound",
                        json_boolean(conf_page_has_word(page, CONF_PAGE_SOUND, "yes")));
    json_object_set_new(document, "hide",
                        split_words(conf_page_text(page, CONF_PAGE_HIDE)));
    return document;
}

char *page_json_render(const struct conf_pages *pages, const struct conf_page *page,
                       const struct page_json_input *input)
{
    json_t *document = settings_of(page),
           *counters = counters_of(pages, page, input->totals);
    char *text;

    if (conf_page_has_word(page, CONF_PAGE_HIDE, "votes"))
        hide_votes(counters);
    json_object_set_new(document, "version", json_string(TALLY_VERSION));
    json_object_set_new(document, "fresh", json_boolean(input->fresh));
    json_object_set_new(document, "again", json_integer(input->poll_ms));
    json_object_set_new(document, "counters", counters);
    text = document != NULL ? json_dumps(document, JSON_COMPACT) : NULL;
    json_decref(document);
    return text;
}

unsigned page_json_poll_ms(uint64_t requests, uint64_t elapsed_ms, unsigned poll_ms)
{
    uint64_t viewers = elapsed_ms > 0 ? requests * poll_ms / elapsed_ms : 0;
    uint64_t wait_ms = viewers * 1000 / PAGE_JSON_RATE_MAX;

    return wait_ms < PAGE_JSON_POLL_MS       ? PAGE_JSON_POLL_MS
           : wait_ms > PAGE_JSON_POLL_MAX_MS ? PAGE_JSON_POLL_MAX_MS
                                             : (unsigned)wait_ms;
}
