/* A node's state is taken from a peer, and there is no memory for it. transfer.c itself is included, so that it can be refused any. */
#include <criterion/criterion.h>
#include <stdlib.h>

#define realloc(bytes, size) (NULL)
#include "replica/peers/transfer.c" /* NOLINT(bugprone-suspicious-include) */

Test(transfer_memory, a_state_for_which_there_is_none_is_told_of)
{
    static const uint8_t state[] = {1};
    const struct transfer_piece piece = {
        .total = sizeof state, .bytes = state, .len = sizeof state};
    struct fetch fetch = {.total = 0};

    fetch_begin(&fetch, &crypto_real, &piece);
    cr_expect_eq(fetch_take(&fetch, &piece), ERR_MEMORY);
}
