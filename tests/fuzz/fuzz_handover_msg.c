/* tests/fuzz/fuzz_handover_msg.c: Fuzzes the decoders of messages between an old worker
 * and a master. The encoding must be canonical: re-encoding an accepted message must give
 * a prefix of the input. */
#include <stdlib.h>
#include <string.h>

#include "server/worker/master_handover_msg.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void expect_same(const struct writer *w, const uint8_t *data, size_t size)
{
    if (w->full || w->len > size || memcmp(w->start, data, w->len) != 0)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t bytes[HANDOVER_MSG_MAX];
    struct reader r = reader_of(data, size);
    struct writer w = writer_of(bytes, sizeof bytes);
    struct handover_msg_report report;
    struct handover_msg_heartbeat heartbeat;

    if (handover_msg_read_report(&r, &report) == ERR_OK) {
        handover_msg_put_report(&w, &report);
        expect_same(&w, data, size);
    }
    r = reader_of(data, size);
    w = writer_of(bytes, sizeof bytes);
    if (handover_msg_read_heartbeat(&r, &heartbeat) == ERR_OK) {
        handover_msg_put_heartbeat(&w, &heartbeat);
        expect_same(&w, data, size);
    }
    return 0;
}
