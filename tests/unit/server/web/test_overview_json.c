/* tests/unit/server/web/test_overview_json.c: Tests the JSON behind the web overview
 * page, the check of the Host header, and the Content-Security-Policy. */
#include <criterion/criterion.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "server/web/overview_json.h"
#include "server/web/security.h"

static json_t *render(const char *status_json, bool running,
                      const struct call_rates *rates)
{
    const struct readiness readiness = {.reason =
                                            running ? READINESS_YES : READINESS_DOWN};
    struct overview_json_input input = {.status_json = status_json,
                                        .running = running,
                                        .readiness = &readiness,
                                        .open_calls = 3,
                                        .rates = rates,
                                        .now_ms = 1700000000000};
    char *text = overview_json_render(&input);
    json_t *json;

    cr_assert_not_null(text);
    json = json_loads(text, 0, NULL);
    cr_assert_not_null(json, "%s", text);
    free(text);
    return json;
}

static const char *string_member(const json_t *json, const char *name)
{
    return json_string_value(json_object_get(json, name));
}

static const char status_json[] =
    "{\"status\": {\"node\": \"a\", \"numbers\": \"FINAL\", \"key\": \"no-business\"},"
    "\"peers\": {\"peers\": []}, \"disk\": null, \"more\": false,"
    "\"counters\": [{\"name\": \"song-1\", \"total\": 7, \"retired\": true}]}";

Test(overview_json, the_json_has_the_totals_and_the_verdict_but_nothing_private)
{
    json_t *json = render(status_json, true, call_rates_map());
    json_t *counter = json_array_get(json_object_get(json, "counters"), 0);

    cr_expect_str_eq(string_member(json, "node"), "a");
    cr_expect_str_eq(string_member(json, "verdict"), "ok");
    cr_expect_str_eq(string_member(counter, "name"), "song-1");
    cr_expect_eq(json_integer_value(json_object_get(counter, "total")), 7);
    cr_expect_eq(json_object_size(counter), 2);
    cr_expect_null(json_object_get(json, "key"));
    json_decref(json);
}

Test(overview_json,
     while_the_state_process_is_down_the_totals_remain_and_the_verdict_is_not_ok)
{
    json_t *json = render(status_json, false, call_rates_map());

    cr_expect_str_eq(string_member(json, "verdict"), "not ok");
    cr_expect_eq(json_array_size(json_object_get(json, "counters")), 1);
    cr_expect_eq(json_array_size(json_object_get(json, "problems")), 1);
    json_decref(json);
    json = render("", false, call_rates_map());
    cr_expect_str_eq(string_member(json, "verdict"), "not ok");
    cr_expect_eq(json_array_size(json_object_get(json, "counters")), 0);
    json_decref(json);
}

Test(overview_json, call_rates_are_given_per_minute_and_as_ten_minute_averages)
{
    struct call_rates *rates = call_rates_map();
    json_t *json, *hour, *day;

    for (uint64_t i = 0; i < 15; i++)
        call_rates_sample(rates, i * 60000, (i + 1) * (i + 1));
    json = render(status_json, true, rates);
    hour = json_object_get(json_object_get(json, "calls"), "hour");
    day = json_object_get(json_object_get(json, "calls"), "day");
    cr_expect_eq(json_array_size(hour), 60);
    cr_expect_eq(json_integer_value(json_array_get(hour, 59)), 15 * 15 - 14 * 14);
    cr_expect(json_is_null(json_array_get(hour, 0)));
    cr_expect_eq(json_array_size(day), 144);
    cr_expect_eq(json_number_value(json_array_get(day, 143)), 20);
    cr_expect(json_is_null(json_array_get(day, 141)));
    json_decref(json);
}

Test(overview_json, on_loopback_the_host_must_be_an_ip_address_or_localhost)
{
    static const char *const good[] = {"127.0.0.1:8080", "127.0.0.1",  "localhost",
                                       "LOCALHOST:80",   "[::1]:8080", "[::1]"};
    static const char *const bad[] = {"evil.example",
                                      "localhost.evil.example:8080",
                                      "127.0.0.1.evil.example",
                                      "",
                                      ":8080",
                                      "[::1",
                                      "[::1.evil.example]:8080",
                                      "::1",
                                      NULL};

    for (size_t i = 0; i < sizeof good / sizeof *good; i++)
        cr_expect(web_host_allowed(good[i], true, ""), "%s", good[i]);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        cr_expect_not(web_host_allowed(bad[i], true, "votes.example"), "%s",
                      bad[i] ? bad[i] : "none");
    cr_expect(web_host_allowed("studio.example:8080", false, ""));
}

Test(overview_json, configured_host_names_must_match_in_full)
{
    static const char names[] = "votes.example.org tally";
    static const char *const good[] = {"votes.example.org", "VOTES.example.org:443",
                                       "votes.example.org.:443", "tally"};
    static const char *const bad[] = {
        "example.org", "votes", "tally.example.org", "votes.example.org tally", " ", "."};

    for (size_t i = 0; i < sizeof good / sizeof *good; i++)
        cr_expect(web_host_allowed(good[i], true, names), "%s", good[i]);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        cr_expect_not(web_host_allowed(bad[i], true, names), "%s", bad[i]);
}

Test(overview_json, a_refusal_names_the_setting_and_echoes_only_a_valid_host_name)
{
    char text[WEB_REFUSAL_MAX], longest[300] = "";
    const char *const bad[] = {"<b>x</b>", "a\tb", "", longest, "[::1", NULL};

    web_host_refusal("votes.example.org:443", text);
    cr_expect_not_null(strstr(text, "\n    host = votes.example.org\n"), "%s", text);
    memset(longest, 'a', sizeof longest - 1);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        web_host_refusal(bad[i], text);
        cr_expect_null(strstr(text, "host = "), "%s", text);
        cr_expect_not_null(strstr(text, "Host: localhost"), "%s", text);
    }
    longest[254] = '\0';
    web_host_refusal(longest, text);
    cr_expect_eq(text[strlen(text) - 1], '\n', "the longest name fits");
}

Test(overview_json, only_configured_sites_may_embed_the_page_in_a_frame)
{
    char text[WEB_POLICY_MAX];

    web_security_policy("", false, text);
    cr_expect_not_null(strstr(text, "; frame-ancestors 'none'"));
    web_security_policy("", true, text);
    cr_expect_not_null(strstr(text, "; frame-ancestors 'self'"));
    web_security_policy("https://www.example.org *.example.net:8080", false, text);
    cr_expect_not_null(strstr(
        text, "; frame-ancestors 'self' https://www.example.org *.example.net:8080"));
    web_security_policy("any", false, text);
    cr_expect_null(strstr(text, "frame-ancestors"), "even a local file may");
    cr_expect_not_null(strstr(text, "default-src 'none'; script-src 'self';"));
}
