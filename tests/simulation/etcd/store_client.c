/* tests/simulation/etcd/store_client.c: Sends requests to the simulated store, as
 * tests/support/programs/etcd_kv_client.c does to a real etcd.
 *
 *   store_client
 *
 * Reads one request per line from standard input, and prints one response per line, in
 * the formats of tests/lib/etcd_kv_text_format.h. The store starts with one member. Three more
 * commands exist only in this program:
 *   time MS           sets the clock; prints "time REVISION"
 *   compact REVISION  prints "done" or "refused"
 *   have COUNT        sets the member ids to 1..COUNT; prints "done"
 * Exit code: 0 at the end of the input, 2 for a usage error or an invalid line. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/lib/etcd_kv_text_format.h"
#include "tests/simulation/etcd/store.h"

/* Parses the number that follows `word`. Returns false if the line does not start with
 * `word`. */
static bool parse_command(const char *line, const char *word, uint64_t *number)
{
    size_t len = strlen(word);

    if (strncmp(line, word, len) != 0)
        return false;
    *number = strtoull(line + len, NULL, 10);
    return true;
}

static void set_members(struct store *store, size_t count)
{
    uint64_t ids[STORE_MEMBERS_MAX];

    for (size_t i = 0; i < STORE_MEMBERS_MAX; i++)
        ids[i] = i + 1;
    store_set_members(store, ids, count);
}

/* Executes one input line and prints the response. Returns false if the line is
 * invalid. */
static bool handle_line(struct store *store, struct kv_lines *lines, char *line)
{
    uint64_t number;

    if (parse_command(line, "time ", &number)) {
        store_set_time(store, number);
        printf("time %" PRIu64 "\n", store_revision(store));
    } else if (parse_command(line, "compact ", &number)) {
        puts(store_compact(store, number) ? "done" : "refused");
    } else if (parse_command(line, "have ", &number)) {
        set_members(store, number);
        puts("done");
    } else if (kv_lines_read(lines, line)) {
        kv_lines_write(lines, store_execute(store, &lines->request), stdout);
    } else {
        return false;
    }
    fflush(stdout);
    return true;
}

int main(int argc, char **argv)
{
    static struct kv_lines lines;
    struct store *store;
    char *line = NULL;
    size_t size = 0;
    int code = 0;

    if (argc != 1) {
        fprintf(stderr, "usage: %s\n", argv[0]);
        return 2;
    }
    store = store_new(1);
    set_members(store, 1);
    while (code == 0 && getline(&line, &size, stdin) > 0)
        if (!handle_line(store, &lines, line))
            code = 2;
    if (code != 0)
        fprintf(stderr, "%s: no request: %s\n", argv[0], line);
    free(line);
    store_free(store);
    return code;
}
