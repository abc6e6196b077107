/* tests/support/programs/nng_client.c: Stands in for a third-party API client that uses libnng.
 *
 *   nng_client URL REQUEST...
 *
 * Sends all requests concurrently on one socket, and prints one response per line in the
 * order of the requests. Exits with 0 if every request got a response, 1 if one failed or
 * timed out after a minute, and 2 after a usage error. */
#include <nng/nng.h>
#include <nng/protocol/reqrep0/req.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TIMEOUT_MS = 60000 };

struct pending {
    nng_ctx ctx;
    nng_aio *aio;
};

static void check(int error, const char *what)
{
    if (error == 0)
        return;
    fprintf(stderr, "nng_client: %s: %s\n", what, nng_strerror(error));
    exit(1);
}

static void send_request(nng_socket socket, struct pending *pending, const char *request)
{
    nng_msg *message;

    check(nng_ctx_open(&pending->ctx, socket), "open");
    check(nng_aio_alloc(&pending->aio, NULL, NULL), "open");
    nng_aio_set_timeout(pending->aio, TIMEOUT_MS);
    check(nng_msg_alloc(&message, 0), "ask");
    check(nng_msg_append(message, request, strlen(request)), "ask");
    nng_aio_set_msg(pending->aio, message);
    nng_ctx_send(pending->ctx, pending->aio);
    nng_aio_wait(pending->aio);
    check(nng_aio_result(pending->aio), "ask");
    nng_ctx_recv(pending->ctx, pending->aio);
}

static void print_response(struct pending *pending)
{
    nng_msg *message;

    nng_aio_wait(pending->aio);
    check(nng_aio_result(pending->aio), "hear");
    message = nng_aio_get_msg(pending->aio);
    printf("%.*s\n", (int)nng_msg_len(message), (const char *)nng_msg_body(message));
    nng_msg_free(message);
    nng_aio_free(pending->aio);
    nng_ctx_close(pending->ctx);
}

int main(int argc, char **argv)
{
    const int count = argc - 2;
    struct pending *pending;
    nng_socket socket;

    if (count < 1) {
        fputs("usage: nng_client URL REQUEST...\n", stderr);
        return 2;
    }
    pending = calloc((size_t)count, sizeof *pending);
    if (pending == NULL)
        return 1;
    check(nng_req0_open(&socket), "open");
    /* A non-blocking dial retries in the background, so the node may still be
     * starting. */
    check(nng_dial(socket, argv[1], NULL, NNG_FLAG_NONBLOCK), argv[1]);
    for (int i = 0; i < count; i++)
        send_request(socket, &pending[i], argv[2 + i]);
    for (int i = 0; i < count; i++)
        print_response(&pending[i]);
    nng_close(socket);
    free(pending);
    return 0;
}
