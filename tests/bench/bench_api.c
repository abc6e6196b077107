/* tests/bench/bench_api.c: Makes durable counts over many connections, each with one request
 * outstanding, and prints their rate as JSON.
 *
 *   bench_api SECONDS CONNECTIONS SOCKET        the client API's UNIX socket
 *   bench_api SECONDS CONNECTIONS PORT SECRET   the HTTP API on 127.0.0.1
 *
 * With "mixed" after SECRET, each connection alternates between counting and reading that
 * counter, and the rate includes the reads. */
#include <arpa/inet.h>
#include <err.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/ipc/ipc.h"
#include "lib/samples.h"

enum { CONNECTIONS_MAX = 256, SP_HEADER = 13 };

static const char *secret; /* NULL for the UNIX socket */

static void write_all(int fd, const char *bytes, size_t len)
{
    if (write(fd, bytes, len) != (ssize_t)len)
        err(1, "write");
}

static int open_connection(const char *where)
{
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port =
                                            htons((uint16_t)strtoul(where, NULL, 10)),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = secret != NULL ? socket(AF_INET, SOCK_STREAM, 0) : ipc_connect(where);

    if (fd < 0 || (secret != NULL &&
                   connect(fd, (const struct sockaddr *)&address, sizeof address) != 0))
        err(1, "connect to %s", where);
    if (secret == NULL)
        write_all(fd, "\0SP\0\0\x30\0\0", 8);
    return fd;
}

static void send_count(int fd)
{
    static unsigned long sequence;
    char request[512] = {1, [9] = (char)0x80, [12] = 1};
    int len;

    if (secret != NULL) {
        len = snprintf(request, sizeof request,
                       "POST /v1/counters/load HTTP/1.1\r\nHost: localhost\r\n"
                       "Authorization: Bearer %.255s\r\nIdempotency-Key: %d-%lu\r\n\r\n",
                       secret, (int)getpid(), ++sequence);
    } else {
        len = SP_HEADER +
              snprintf(request + SP_HEADER, sizeof request - SP_HEADER,
                       "{\"do\":\"count\",\"counter\":\"load\",\"id\":\"%d-%lu\"}",
                       (int)getpid(), ++sequence);
        request[8] = (char)(len - 9);
    }
    write_all(fd, request, (size_t)len);
}

static void send_read(int fd)
{
    char request[512];
    const int len = snprintf(request, sizeof request,
                             "GET /v1/counters/load HTTP/1.1\r\nHost: localhost\r\n"
                             "Authorization: Bearer %.255s\r\n\r\n",
                             secret);

    write_all(fd, request, (size_t)len);
}

/* Returns true at the end of a response, whose body is written in one piece. */
static bool receive_response(int fd, const char *expected)
{
    char response[2048];
    const ssize_t len = read(fd, response, sizeof response);

    if (len <= 0)
        errx(1, "the node closed a connection");
    if (response[len - 1] != '}')
        return false;
    if (memmem(response, (size_t)len, expected, strlen(expected)) == NULL)
        errx(1, "a request failed: %.*s", (int)len, response);
    return true;
}

int main(int argc, char **argv)
{
    const size_t count = argc > 3 ? strtoul(argv[2], NULL, 10) : 0;
    struct pollfd fds[CONNECTIONS_MAX];
    const bool mixed = argc > 5 && strcmp(argv[5], "mixed") == 0;
    bool is_reading[CONNECTIONS_MAX] = {false};
    double start, seconds, counts = 0, reads = 0;

    if (count == 0 || count > CONNECTIONS_MAX || (argc > 5 && !mixed))
        errx(2, "usage: bench_api SECONDS CONNECTIONS {SOCKET | PORT SECRET [mixed]}");
    seconds = strtod(argv[1], NULL);
    secret = argv[4];
    for (size_t i = 0; i < count; i++)
        fds[i] = (struct pollfd){.fd = open_connection(argv[3]), .events = POLLIN};
    start = samples_now();
    for (size_t i = 0; i < count; i++)
        send_count(fds[i].fd);
    while (counts == 0 || samples_now() < start + seconds) {
        if (poll(fds, count, 60000) <= 0)
            errx(1, "the node does not respond");
        for (size_t i = 0; i < count; i++) {
            if (fds[i].revents == 0 ||
                !receive_response(fds[i].fd, is_reading[i] ? "\"total\":" : "\"FINAL\"}"))
                continue;
            reads += is_reading[i];
            counts += !is_reading[i];
            is_reading[i] = mixed && !is_reading[i];
            if (is_reading[i])
                send_read(fds[i].fd);
            else
                send_count(fds[i].fd);
        }
    }
    printf("{\"counts\": %.0f, \"rate\": %.1f}\n", counts,
           (counts + reads) / (samples_now() - start));
    return 0;
}
