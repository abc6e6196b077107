/* tests/unit/server/worker/test_requests_out_of_memory.c: Tests a worker's table of in-flight
 * requests when memory runs out. Includes asks.c directly, so that the table's
 * allocations can be made to fail. */
#include <criterion/criterion.h>
#include <stdlib.h>

static int no_memory;
#define uthash_malloc(size) (no_memory ? NULL : malloc(size))
#include "server/worker/asks.c" /* NOLINT(bugprone-suspicious-include) */

Test(asks_memory, a_request_fails_cleanly_when_out_of_memory)
{
    static uint8_t buffer[MSG_MAX];
    const struct msg_request request = {
        .verb = VERB_COUNT, .amount = 1, .name_len = 4, .name = "hits"};
    struct asks *asks = asks_new(10000, 1, NULL);
    struct writer w = writer_of(buffer, sizeof buffer);

    welcome(asks, &(struct position){0});
    no_memory = 1;
    cr_assert_null(asks_ask(asks, &request, NULL, 1000));
    cr_assert_eq(asks_open(asks), 0);
    cr_assert_not(asks_next(asks, &w, 1, 1000));
    no_memory = 0;
    cr_assert_not_null(asks_ask(asks, &request, NULL, 1000));
    cr_assert(asks_next(asks, &w, 1, 1000));
    asks_free(asks);
}
