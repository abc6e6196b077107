#include "server/web/page_json.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

/* ---- names ---- */

static bool has_star(const struct conf_page_counter *counter)
{
    return strchr(counter->pattern, '*') != NULL;
}

/* What the '*' of the pattern stands for in this name. Any time has as many digits as any other. */
static const char *behind_pattern(const struct conf_page_counter *counter,
                                  const char *name)
{
    const struct tm local = {.tm_mday = 1};
    char begin[CONF_PAGE_PATTERN_MAX + 1];

    if (!conf_page_pattern_at(counter->pattern, &local, begin) ||
        strlen(begin) - 1 > strlen(name))
        return name;
    return name + strlen(begin) - 1;
}

/* "room-* Room" makes "Room 1" of room-1. A single number without a text stands alone below the title. */
static json_t *name_for_people(const struct conf_page *page,
                               const struct conf_page_counter *counter, const char *name)
{
    if (counter->text[0] != '\0' && has_star(counter))
        return json_sprintf("%s %s", counter->text, behind_pattern(counter, name));
    if (counter->text[0] != '\0')
        return json_string(counter->text);
    return json_string(conf_page_has(page, CONF_PAGE_KIND, "number") &&
                               page->count == 1 && !has_star(counter)
                           ? ""
                           : name);
}

/* ---- counters ---- */

/* True if the page shows this counter by another line: one that names it alone goes before a pattern, and else the first. */
static bool is_shown_elsewhere(const struct conf_pages *pages,
                               const struct conf_page *page,
                               const struct page_totals *totals, size_t i)
{
    const struct page_total *total = &totals->total[i];

    if (!has_star(&pages->counter[total->pattern]))
        return false;
    for (size_t j = 0; j < totals->count; j++) {
        const struct page_total *other = &totals->total[j];

        if (other->pattern - page->first < page->count && j != i &&
            strcmp(other->name, total->name) == 0 &&
            (j < i || !has_star(&pages->counter[other->pattern])))
            return true;
    }
    return false;
}

static json_t *counters_of(const struct conf_pages *pages, const struct conf_page *page,
                           const struct page_totals *totals)
{
    json_t *list = json_array();

    for (size_t i = 0; i < totals->count; i++) {
        const struct page_total *total = &totals->total[i];

        if (total->pattern - page->first >= page->count ||
            is_shown_elsewhere(pages, page, totals, i))
            continue;
        json_array_append_new(
            list,
            json_pack("{s:o, s:I}", "name",
                      name_for_people(page, &pages->counter[total->pattern], total->name),
                      "total", (json_int_t)total->total));
    }
    return list;
}

static double votes_of(const json_t *counter)
{
    json_int_t total = json_integer_value(json_object_get(counter, "total"));

    return total > 0 ? (double)total : 0;
}

/* Equal totals have equal shares, so a tie stays one. */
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
        double share = sum > 0 ? PAGE_TEXT_WHOLE * votes_of(counter) / sum : 0;

        json_object_set_new(counter, "total", json_integer((json_int_t)(share + 0.5)));
    }
}

/* ---- the page ---- */

static json_t *words_of(const char *text)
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
    json_t *all = json_object();

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        json_object_set_new(all, texts[i].name,
                            json_string(conf_page_text(page, texts[i].setting)));
    json_object_set_new(
        all, "goal",
        json_integer(strtoll(conf_page_text(page, CONF_PAGE_GOAL), NULL, 10)));
    json_object_set_new(
        all, "decimals",
        json_integer(strtoll(conf_page_text(page, CONF_PAGE_DECIMALS), NULL, 10)));
    json_object_set_new(all, "sound",
                        json_boolean(conf_page_has(page, CONF_PAGE_SOUND, "yes")));
    json_object_set_new(all, "hide", words_of(conf_page_text(page, CONF_PAGE_HIDE)));
    return all;
}

char *page_text(const struct conf_pages *pages, const struct conf_page *page,
                const struct page_facts *facts)
{
    json_t *all = settings_of(page), *counters = counters_of(pages, page, facts->totals);
    char *text;

    if (conf_page_has(page, CONF_PAGE_HIDE, "votes"))
        hide_votes(counters);
    json_object_set_new(all, "version", json_string(TALLY_VERSION));
    json_object_set_new(all, "fresh", json_boolean(facts->fresh));
    json_object_set_new(all, "again", json_integer(facts->again_ms));
    json_object_set_new(all, "counters", counters);
    text = all != NULL ? json_dumps(all, JSON_COMPACT) : NULL;
    json_decref(all);
    return text;
}

unsigned page_again_ms(uint64_t asked, uint64_t during_ms, unsigned again_ms)
{
    uint64_t viewers = during_ms > 0 ? asked * again_ms / during_ms : 0;
    uint64_t wait_ms = viewers * 1000 / PAGE_ASKED_MAX;

    return wait_ms < PAGE_AGAIN_MS       ? PAGE_AGAIN_MS
           : wait_ms > PAGE_AGAIN_MAX_MS ? PAGE_AGAIN_MAX_MS
                                         : (unsigned)wait_ms;
}
