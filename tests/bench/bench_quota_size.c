/* tests/bench/bench_quota_size.c: Counts N times against one quota key, on a core with a
 * simulated clock. Prints the heap that the counts occupy, in bytes, at first and after
 * their request ids have expired.
 *     bench_quota_size N */
#include <malloc.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/lib/history.h"

enum { BLOCK_COUNTS = 100 };

static uint64_t now_ms = 1700000000000;

static void commit(struct core *core)
{
    struct history log = {0};

    core_set_time(core, now_ms);
    core_set_wall(core, now_ms);
    core_gather_unasked(core, BLOCK_MAX);
    if (core_gathered(core))
        history_commit(&log, core, now_ms, history_no_reply, NULL);
    history_free(&log);
}

static long heap_bytes(void)
{
    const struct mallinfo2 heap = mallinfo2();

    return (long)(heap.uordblks + heap.hblkhd);
}

int main(int argc, char **argv)
{
    const long counts = argc == 2 && sodium_init() >= 0 ? atol(argv[1]) : 0;
    const struct core_config config = history_config(1, 101);
    struct core *core = counts > 0 ? core_new(&config) : NULL;
    struct msg_request request = history_req(0, "hot", 1);
    struct msg_response response;
    long empty, recent;

    if (core == NULL)
        return 2;
    request.of = (struct msg_text){"4930123456", 10};
    commit(core);
    empty = heap_bytes();
    for (long i = 1; i <= counts; i++) {
        request.id = history_id(history_spread((uint64_t)i));
        if (core_submit(core, &request, 0, BLOCK_MAX, &response) != CORE_WAITS)
            return 1;
        if (i % BLOCK_COUNTS == 0 || i == counts)
            commit(core);
    }
    recent = heap_bytes() - empty;
    for (const uint64_t end_ms = now_ms + CORE_QUOTA_IDS_MS + 70000;
         now_ms<end_ms; now_ms += core_gather_due(core)> now_ms ? 1000 : 0)
        commit(core);
    request.verb = VERB_GET;
    core_read(core, &request, &response);
    printf("%ld %ld\n", recent, heap_bytes() - empty);
    core_free(core);
    return response.total != counts;
}
