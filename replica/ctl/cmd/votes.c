/* replica/ctl/cmd/votes.c: The command tallyctl votes, which lists open and closed votes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/oom.h"
#include "replica/ctl/lib/ctl.h"
#include "replica/engine/core/vote_listing.h"

/* ---- collecting. `votes` maps each vote's hash to its row. ---- */

/* Returns the vote's row, which is added if necessary. Its "results" map counters to their voters until finish_row(). */
static json_t *row_of(json_t *votes, const char *hash)
{
    if (json_object_get(votes, hash) == NULL)
        json_object_set_new(votes, hash,
                            json_pack("{s:n, s:s, s:b, s:b, s:i, s:{}}", "name", "hash",
                                      hash, "closed", false, "forgotten", false, "voters",
                                      0, "results"));
    return json_object_get(votes, hash);
}

/* Names the vote that has this name's hash. Returns its row, or NULL if there is none. */
static json_t *confirm_name(json_t *votes, const char *name)
{
    char hash[VOTE_HASH_SIZE];
    json_t *row;

    vote_hash_of_name(name, hash);
    row = json_object_get(votes, hash);
    if (row != NULL)
        json_object_set_new(row, "name", json_string(name));
    return row;
}

static void add_voters(json_t *votes, const char *hash, json_t *counters)
{
    json_t *row = row_of(votes, hash), *sum = json_object_get(row, "voters"), *voters;
    json_t *results = json_object_get(row, "results");
    const char *counter;

    json_object_foreach(counters, counter, voters)
    {
        json_integer_set(sum, json_integer_value(sum) + json_integer_value(voters));
        json_object_set_new(
            results, counter,
            json_integer(json_get_number(results, counter) + json_integer_value(voters)));
        /* Without vote=, a vote has the name of its counter. */
        confirm_name(votes, counter);
    }
}

static void add_closed(json_t *votes, const char *name, json_t *forgotten)
{
    char hash[VOTE_HASH_SIZE];
    json_t *row;

    vote_hash_of_name(name, hash);
    row = row_of(votes, hash);
    json_object_set_new(row, "name", json_string(name));
    json_object_set_new(row, "closed", json_true());
    json_object_set(row, "forgotten", forgotten);
}

/* Reads all pages of a listing, and passes each member of their "votes" to `add`. */
static void collect(struct ctl *ctl, const char *listing, json_t *votes,
                    void (*add)(json_t *votes, const char *key, json_t *value))
{
    json_t *after = NULL;

    do {
        json_auto_t *page = ctl_must_request(
            ctl, json_pack("{s:s, s:o*}", "do", listing, "after", after));
        const char *key;
        json_t *value;

        json_object_foreach(json_object_get(page, "votes"), key, value)
            add(votes, key, value);
        after = json_get_true(page, "more") ? json_incref(json_object_get(page, "last"))
                                            : NULL;
    } while (after != NULL);
}

/* ---- sorting ---- */

static int compare_names(const void *a, const void *b)
{
    return strverscmp(*(const char *const *)a, *(const char *const *)b);
}

/* Returns the keys of an object as an array in natural order. */
static json_t *sorted_keys(json_t *object)
{
    const char **keys = oom_checked(calloc(json_object_size(object) + 1, sizeof *keys)),
               *key;
    json_t *array, *value;
    size_t count = 0;

    json_object_foreach(object, key, value) keys[count++] = key;
    qsort(keys, count, sizeof *keys, compare_names);
    array = oom_checked(json_array());
    for (size_t i = 0; i < count; i++)
        json_array_append_new(array, json_string(keys[i]));
    free(keys);
    return array;
}

/* Turns the row's results into a sorted array, and adds the names of their counters. Calling it
 * again changes nothing. */
static void finish_row(json_t *row)
{
    json_t *voters = json_object_get(row, "results"), *counters, *results, *counter;
    size_t i;

    if (!json_is_object(voters))
        return;
    counters = sorted_keys(voters);
    results = json_array();
    json_array_foreach(counters, i, counter)
    {
        json_array_append_new(
            results, json_pack("{s:O, s:O}", "counter", counter, "voters",
                               json_object_get(voters, json_string_value(counter))));
    }
    json_object_set_new(row, "counters", counters);
    json_object_set_new(row, "results", results);
}

/* ---- output ---- */

static void print_line(const json_t *row)
{
    printf("%-20s %-9s %8" JSON_INTEGER_FORMAT " %s\n", json_get_text(row, "name", "?"),
           json_get_text(row, "state", ""), json_get_number(row, "voters"),
           json_get_text(row, "counters", ""));
}

static const struct table_layout layout = {
    .column = {{"vote", "name", TABLE_TEXT},
               {"state", "state", TABLE_WORD},
               {"voters", "voters", TABLE_NUMBER},
               {"counters", "counters", TABLE_WORD}},
    .print_plain = print_line,
};

/* Returns the names separated by spaces. */
static json_t *join_names(const json_t *names)
{
    char *text = oom_checked(malloc(json_array_size(names) * (NAME_MAX_BYTES + 1) + 1));
    char *end = text;
    json_t *name, *joined;
    size_t i;

    json_array_foreach(names, i, name) end =
        stpcpy(stpcpy(end, i > 0 ? " " : ""), json_string_value(name));
    joined = json_stringn(text, (size_t)(end - text));
    free(text);
    return joined;
}

static void print_row(struct table *table, json_t *row)
{
    finish_row(row);
    if (table->format == TABLE_JSON) {
        table_add(table, row);
        return;
    }
    table_add_new(
        table,
        json_pack("{s:s*, s:s, s:O, s:o}", "name",
                  json_get_text(row, "name", table_is_text(table->format) ? "?" : NULL),
                  "state",
                  json_get_true(row, "forgotten") ? "forgotten"
                  : json_get_true(row, "closed")  ? "closed"
                                                  : "open",
                  "voters", json_object_get(row, "voters"), "counters",
                  join_names(json_object_get(row, "counters"))));
}

/* Prints all votes, sorted by name or, if that is unknown, by their first counter. */
static void print_all(struct table *table, json_t *votes)
{
    json_auto_t *by_title = json_object(), *titles = NULL;
    json_t *row, *title;
    const char *hash;
    size_t i;

    json_object_foreach(votes, hash, row)
    {
        char key[NAME_MAX_BYTES + 1 + VOTE_HASH_SIZE];
        const char *first;

        finish_row(row);
        first = json_string_value(json_array_get(json_object_get(row, "counters"), 0));
        snprintf(key, sizeof key, "%s %s",
                 json_get_text(row, "name", first != NULL ? first : ""), hash);
        json_object_set(by_title, key, row);
    }
    titles = sorted_keys(by_title);
    json_array_foreach(titles, i, title)
        print_row(table, json_object_get(by_title, json_string_value(title)));
}

static enum ctl_exit print_votes(const struct ctl *ctl, json_t *votes)
{
    const struct ctl_cmdline *cmdline = ctl->cmdline;
    enum ctl_exit code = CTL_OK;
    struct table table;

    table_begin(&table, &layout, ctl->format);
    if (cmdline->arg_count == 0)
        print_all(&table, votes);
    for (int i = 0; i < cmdline->arg_count; i++) {
        json_t *row = confirm_name(votes, cmdline->arg[i]);

        if (row != NULL) {
            print_row(&table, row);
            continue;
        }
        ctl_complain("no vote named %s has voters or is closed: give the name in vote=",
                     cmdline->arg[i]);
        code = CTL_FAILED;
    }
    table_end(&table);
    if (code == CTL_OK && table.rows == 0 && table_is_text(ctl->format))
        puts("no vote has voters or is closed");
    return code;
}

static enum ctl_exit votes_run(struct ctl *ctl)
{
    json_auto_t *votes = json_object();

    ctl_check_names(ctl->cmdline->arg, ctl->cmdline->arg_count);
    collect(ctl, "voters", votes, add_voters);
    collect(ctl, "closed", votes, add_closed);
    return print_votes(ctl, votes);
}

const struct ctl_command ctl_votes_command = {
    .name = "votes",
    .args = "[NAME...]",
    .max_args = CTL_MANY_ARGS,
    .summary = "list votes, with their voters and counters",
    .description =
        "Only a hash of an open vote's name is stored, so the list shows ? for a name\n"
        "that calls give in vote=. Pass that name to see which vote has it.\n\n"
        "Example:\n"
        "  tallyctl votes\n"
        "  tallyctl votes final\n",
    .option = {{CTL_OPT_FORMAT, CTL_FORMAT_HELP}},
    .time_codes = CTL_TIME_CODES_ALL_ARGS,
    .run = votes_run,
};
