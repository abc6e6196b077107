/* tests/unit/server/web/test_display_page_json.c: Tests the JSON behind the web page of a [page
 * NAME] section. */
#include <criterion/criterion.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/conf/conf.h"
#include "server/web/display_page_json.h"

static struct conf *parse(const char *lines)
{
    struct conf_error error;
    struct conf *conf = NULL;
    char text[1024];
    enum err err;

    snprintf(text, sizeof text,
             "[node]\nname = n\nstate = s\n[page other]\ncounter = x\n%s", lines);
    err = conf_parse(text, strlen(text), "tally.conf", &conf, &error);
    cr_assert_eq(err, ERR_OK, "%s", error.text);
    return conf;
}

struct counted {
    unsigned pattern;
    const char *name;
    int64_t total;
};

/* Renders the JSON of the page that `lines` defines, given these totals. That page is the
 * second in the configuration, so its patterns start at index 1. */
static json_t *render(const char *lines, size_t count, const struct counted *counted)
{
    static struct shm_pages_totals totals;
    struct conf *conf = parse(lines);
    const struct page_json_input input = {
        .totals = &totals, .fresh = true, .poll_ms = 1000};
    json_t *json;
    char *text;

    totals.count = count;
    for (size_t i = 0; i < count; i++) {
        totals.total[i].pattern = counted[i].pattern;
        totals.total[i].total = counted[i].total;
        snprintf(totals.total[i].name, sizeof totals.total[i].name, "%s",
                 counted[i].name);
    }
    text = page_json_render(&conf->pages, &conf->pages.page[1], &input);
    cr_assert_not_null(text);
    json = json_loads(text, 0, NULL);
    cr_assert_not_null(json, "%s", text);
    free(text);
    conf_free(conf);
    return json;
}

/* Checks the page's counters against `expected`, which lists them in the form "Song 1, 7;
 * ". Frees `json`. */
static void expect_counters(json_t *json, const char *expected)
{
    char text[1024] = "";
    const json_t *counter;
    size_t i, len = 0;

    json_array_foreach(json_object_get(json, "counters"), i, counter)
    {
        cr_expect_eq(json_object_size(counter), 2);
        len += (size_t)snprintf(text + len, sizeof text - len, "%s, %lld; ",
                                json_string_value(json_object_get(counter, "name")),
                                json_integer_value(json_object_get(counter, "total")));
    }
    cr_expect_str_eq(text, expected);
    json_decref(json);
}

Test(page_json, every_setting_is_rendered_with_its_json_type)
{
    static const struct counted counted[] = {{1, "euros", 11250}};
    json_t *json =
        render("[page p]\ntitle = A \"roof\" <b>\ncounter = euros\ngoal = 15000\n"
               "hide = state, percent\nsound = yes\nunit = EUR\n",
               1, counted);
    json_t *expected = json_pack(
        "{s:s, s:b, s:i, s:s, s:s, s:s, s:i, s:s, s:s, s:[s,s], s:s, s:i, s:s, s:s, s:s, s:b, "
        "s:[{s:s, s:i}]}",
        "version", TALLY_VERSION, "fresh", 1, "again", 1000, "kind", "goal", "title",
        "A \"roof\" <b>", "note", "", "goal", 15000, "reached", "", "unit", "EUR", "hide",
        "state", "percent", "order", "votes", "decimals", 0, "language", "en", "color",
        "", "look", "", "sound", 1, "counters", "name", "euros", "total", 11250);

    cr_assert_not_null(expected);
    cr_expect(json_equal(json, expected), "%s", json_dumps(json, 0));
    json_decref(json);
    json_decref(expected);
}

Test(page_json, only_the_pages_own_counters_are_listed_and_by_their_labels)
{
    static const struct counted counted[] = {{0, "x", 99},      {1, "song-1", 7},
                                             {2, "song-1", 7},  {2, "song-2", 5},
                                             {2, "song-10", 1}, {3, "vote", 0}};

    expect_counters(
        render("[page p]\ncounter = song-1 Zw\xc3\xb6lf Laternen\ncounter = song-* Song\n"
               "counter = vote\n[page q]\ncounter = x\n",
               6, counted),
        "Zw\xc3\xb6lf Laternen, 7; Song 2, 5; Song 10, 1; vote, 0; ");
}

Test(page_json, a_single_number_has_no_label_by_default)
{
    static const struct counted counted[] = {{1, "served-20261224", 41}};

    expect_counters(render("[page p]\ncounter = served-%Y%m%d\n", 1, counted), ", 41; ");
    expect_counters(render("[page p]\ncounter = served-%Y%m%d Desk\n", 1, counted),
                    "Desk, 41; ");
    expect_counters(render("[page p]\ncounter = served-%Y*\nkind = number\n", 1, counted),
                    "served-20261224, 41; ");
}

Test(page_json, hidden_votes_are_replaced_by_shares_that_preserve_ties)
{
    static const struct counted counted[] = {
        {1, "a", 123457}, {2, "b", 123457}, {3, "c", 123457}, {4, "d", -5}};
    static const struct counted none[] = {{1, "a", 0}, {2, "b", 0}};
    static const char page[] =
        "[page p]\ncounter = a\ncounter = b\ncounter = c\ncounter = d\n"
        "hide = votes\n";

    expect_counters(render(page, 4, counted), "a, 3333; b, 3333; c, 3333; d, 0; ");
    expect_counters(render(page, 2, none), "a, 0; b, 0; ");
}

Test(page_json, the_poll_interval_grows_with_the_number_of_viewers)
{
    cr_expect_eq(page_json_poll_ms(1, 0, 1000), 1000);
    cr_expect_eq(page_json_poll_ms(1000, 1000, 1000), 1000);
    cr_expect_eq(page_json_poll_ms(4000, 1000, 1000), 2000, "4,000 viewers");
    cr_expect_eq(page_json_poll_ms(4000, 2000, 2000), 2000,
                 "the same ones, when they have heard it");
    cr_expect_eq(page_json_poll_ms(100000, 1000, 1000), 5000);
    cr_expect_eq(page_json_poll_ms(10, 3600000, 2000), 1000, "all have gone");
}
