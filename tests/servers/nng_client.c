/* tests/servers/nng_client.c: somebody else's program, which asks a node by libnng.
 *
 *   nng_client URL REQUEST...   all requests are under way at once, on one socket; prints the answers, a line each, in the
 *                            order of the requests
 *
 * Exit code: 0 all were answered, 1 one was not within a minute, 2 usage. */
#include <nng/nng.h>
#include <nng/protocol/reqrep0/req.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PATIENCE_MS = 60000 };

struct asked {
    nng_ctx ctx;
    nng_aio *aio;
};

static void must(int error, const char *what)
{
    if (error == 0)
        return;
    fprintf(stderr, "nng_client: %s: %s\n", what, nng_strerror(error));
    exit(1);
}

static void ask(nng_socket socket, struct asked *asked, const char *request)
{
    nng_msg *message;

    must(nng_ctx_open(&asked->ctx, socket), "open");
    must(nng_aio_alloc(&asked->aio, NULL, NULL), "open");
    nng_aio_set_timeout(asked->aio, PATIENCE_MS);
    must(nng_msg_alloc(&message, 0), "ask");
    must(nng_msg_append(message, request, strlen(request)), "ask");
    nng_aio_set_msg(asked->aio, message);
    nng_ctx_send(asked->ctx, asked->aio);
    nng_aio_wait(asked->aio);
    must(nng_aio_result(asked->aio), "ask");
    nng_ctx_recv(asked->ctx, asked->aio);
}

static void print_answer(struct asked *asked)
{
    nng_msg *message;

    nng_aio_wait(asked->aio);
    must(nng_aio_result(asked->aio), "hear");
    message = nng_aio_get_msg(asked->aio);
    printf("%.*s\n", (int)nng_msg_len(message), (const char *)nng_msg_body(message));
    nng_msg_free(message);
    nng_aio_free(asked->aio);
    nng_ctx_close(asked->ctx);
}

int main(int argc, char **argv)
{
    const int count = argc - 2;
    struct asked *asked;
    nng_socket socket;

    if (count < 1) {
        fputs("usage: nng_client URL REQUEST...\n", stderr);
        return 2;
    }
    asked = calloc((size_t)count, sizeof *asked);
    if (asked == NULL)
        return 1;
    must(nng_req0_open(&socket), "open");
    /* A node that is just being started is waited for. */
    must(nng_dial(socket, argv[1], NULL, NNG_FLAG_NONBLOCK), argv[1]);
    for (int i = 0; i < count; i++)
        ask(socket, &asked[i], argv[2 + i]);
    for (int i = 0; i < count; i++)
        print_answer(&asked[i]);
    nng_close(socket);
    free(asked);
    return 0;
}
