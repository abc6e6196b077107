/* tests/simulation/etcd/store_client.c: asks the simulated store, as tests/servers/kv_client.c asks a real etcd.
 *
 *   store_client
 *
 * Each line of standard input is a request, and its answer is a line of standard output. tests/lib/kv_lines.h has both
 * formats. The store has one member at first. Three requests are for this program alone:
 *   time MS            it is so late; answered with "time REVISION"
 *   compact REVISION   answered with "done" or "refused"
 *   have COUNT         the store has so many members now, with the ids from 1 on; answered with "done"
 * Exit code: 0 at the end of the input, 2 usage, or a line that is no request. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/lib/kv_lines.h"
#include "tests/simulation/etcd/store.h"

/* The number after this word; false: the line does not begin with it. */
static bool read_command(const char *line, const char *word, uint64_t *number)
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

/* Returns false if it is no request. */
static bool answer(struct store *store, struct kv_lines *lines, char *line)
{
    uint64_t number;

    if (read_command(line, "time ", &number)) {
        store_set_time(store, number);
        printf("time %" PRIu64 "\n", store_revision(store));
    } else if (read_command(line, "compact ", &number)) {
        puts(store_compact(store, number) ? "done" : "refused");
    } else if (read_command(line, "have ", &number)) {
        set_members(store, number);
        puts("done");
    } else if (kv_lines_read(lines, line)) {
        kv_lines_write(lines, store_ask(store, &lines->request), stdout);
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
        if (!answer(store, &lines, line))
            code = 2;
    if (code != 0)
        fprintf(stderr, "%s: no request: %s\n", argv[0], line);
    free(line);
    store_free(store);
    return code;
}
