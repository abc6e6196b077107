/* replica/ctl/cmd/cluster/handshake.c: tallyctl cluster join speaks to the inviting node: at its peers' port (net/connection.h), over a link
 * (link/link.h) under the invitation's key. */
#include <endian.h>
#include <errno.h>
#include <netdb.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/tcp_mss.h"
#include "replica/ctl/cmd/cluster/cluster.h"
#include "replica/health/firewall_hints.h"
#include "replica/link/link.h"
#include "replica/net/connection.h"

enum {
    WAIT_S = 5,     /* for the connection, and then for the answer */
    AGAIN_MS = 500, /* between two tries on one connection */
};

/* ---- the connection ---- */

static bool bind_to(int fd, const char *host, int family)
{
    const struct addrinfo hints = {.ai_family = family, .ai_flags = AI_NUMERICHOST};
    struct addrinfo *at;
    bool bound;

    if (host[0] == '\0')
        return true;
    errno = EAFNOSUPPORT;
    if (getaddrinfo(host, NULL, &hints, &at) != 0)
        return false;
    bound = bind(fd, at->ai_addr, at->ai_addrlen) == 0;
    freeaddrinfo(at);
    return bound;
}

/* Returns -1, with errno, if there is no connection. SO_SNDTIMEO bounds connect(), too: socket(7). */
static int connect_to(const struct addrinfo *at, const char *from)
{
    const struct timeval limit = {.tv_sec = WAIT_S}, step = {.tv_usec = AGAIN_MS * 1000L};
    const int fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int cause;

    if (fd < 0)
        return -1;
    packets_limit(fd);
    if (setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit) == 0 &&
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &step, sizeof step) == 0 &&
        bind_to(fd, from, at->ai_family) && connect(fd, at->ai_addr, at->ai_addrlen) == 0)
        return fd;
    cause = errno == EINPROGRESS ? ETIMEDOUT : errno;
    close(fd);
    errno = cause;
    return -1;
}

static void name_end(int fd, bool own, char host[ROSTER_ADDRESS_SIZE])
{
    struct sockaddr_storage at;
    socklen_t len = sizeof at;
    const int failed = own ? getsockname(fd, (struct sockaddr *)&at, &len)
                           : getpeername(fd, (struct sockaddr *)&at, &len);

    if (failed != 0 || getnameinfo((struct sockaddr *)&at, len, host, ROSTER_ADDRESS_SIZE,
                                   NULL, 0, NI_NUMERICHOST) != 0)
        host[0] = '\0';
}

static void complain_of_port(const char *address, const char *host, int cause)
{
    char advice[FIREWALL_TEXT_SIZE];

    ctl_complain(
        "%s does not answer on port %u (%s): does tallyd run there, and is a firewall "
        "in between?",
        host, roster_port(address, PORT_PEERS), strerror(cause));
    firewall_advice(host, address, advice);
    fprintf(stderr, "If a firewall is, then %s\n", advice);
}

int cluster_connect(const char *address, const char *from,
                    char reached[ROSTER_ADDRESS_SIZE], char own[ROSTER_ADDRESS_SIZE])
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                                   .ai_flags = AI_NUMERICSERV};
    char host[ROSTER_ADDRESS_SIZE];
    struct addrinfo *all;
    int fd = -1, failed;

    roster_host(address, host);
    failed = getaddrinfo(host, strrchr(address, ':') + 1, &hints, &all);
    if (failed != 0) {
        ctl_complain("%s: %s. Is that the address that tallyctl cluster invite printed?",
                     host, gai_strerror(failed));
        return -1;
    }
    for (const struct addrinfo *at = all; at != NULL && fd < 0; at = at->ai_next)
        fd = connect_to(at, from);
    if (fd < 0)
        complain_of_port(address, host, errno);
    freeaddrinfo(all);
    if (fd < 0)
        return -1;
    name_end(fd, false, host);
    name_end(fd, true, own);
    if (roster_address(host, roster_port(address, PORT_PEERS), reached))
        return fd;
    ctl_complain("%s is no address that all nodes can use: give that node's with "
                 "tallyctl cluster invite --address",
                 host);
    close(fd);
    return -1;
}

/* ---- messages ---- */

struct call {
    int fd;
    struct link *link;
    uint64_t end_ms;
    uint8_t bytes[CONNECTION_HEAD + LINK_OVERHEAD + ADMISSION_MAX];
};

/* Errors: ERR_AGAIN: nothing came for AGAIN_MS; ERR_IO: the connection has ended, or time is over */
static enum err receive_bytes(struct call *c, void *to, size_t len, bool may_pause)
{
    for (size_t got = 0; got < len;) {
        const ssize_t more = recv(c->fd, (char *)to + got, len - got, 0);

        if (more == 0 || (more < 0 && errno != EAGAIN && errno != EINTR) ||
            clock_mono_ms() >= c->end_ms)
            return ERR_IO;
        if (more < 0 && got == 0 && may_pause)
            return ERR_AGAIN;
        got += more > 0 ? (size_t)more : 0;
    }
    return ERR_OK;
}

static enum err receive(struct call *c, size_t *len)
{
    uint64_t head;
    enum err err = receive_bytes(c, &head, sizeof head, true);

    if (err != ERR_OK)
        return err;
    *len = be64toh(head);
    return *len <= sizeof c->bytes ? receive_bytes(c, c->bytes, *len, false) : ERR_IO;
}

/* The message stands in c->bytes, behind room for its head. */
static bool send_sealed(struct call *c, size_t len)
{
    const uint64_t head = htobe64(len);

    memcpy(c->bytes, &head, sizeof head);
    return send(c->fd, c->bytes, CONNECTION_HEAD + len, MSG_NOSIGNAL) ==
           (ssize_t)(CONNECTION_HEAD + len);
}

static bool greet(struct call *c)
{
    uint8_t greeting[CONNECTION_GREETING] = {0, 'S', 'P', 0, 0, CONNECTION_PUSH, 0, 0};

    return send(c->fd, greeting, sizeof greeting, MSG_NOSIGNAL) == sizeof greeting &&
           receive_bytes(c, greeting, sizeof greeting, false) == ERR_OK &&
           connection_is_greeting(greeting);
}

/* Errors: ERR_IO: no answer came; those of admission_read() */
static enum err talk(struct call *c, const uint8_t *application, size_t len,
                     struct admission *admission)
{
    uint8_t *out = c->bytes + CONNECTION_HEAD;
    enum err err = ERR_AGAIN;

    while (err != ERR_IO) {
        struct link_message message;
        struct id fresh;
        size_t got;

        if ((link_wants_hello(c->link) || (err == ERR_AGAIN && !link_up(c->link))) &&
            !send_sealed(c, link_seal_hello(c->link, out)))
            return ERR_IO;
        if (link_up(c->link) &&
            !send_sealed(c, link_seal(c->link, LINK_JOIN, application, len, out)))
            return ERR_IO;
        err = receive(c, &got);
        randombytes_buf(&fresh, sizeof fresh);
        if (err == ERR_OK &&
            link_open(c->link, c->bytes, got, &fresh, clock_mono_ms(), &message) ==
                LINK_TAKEN &&
            message.type == LINK_ANSWER)
            return admission_read(message.payload, message.len, admission);
    }
    return err;
}

bool cluster_apply(int fd, const struct invitation_word *word, const uint8_t *application,
                   size_t len, struct admission *admission)
{
    struct call c = {.fd = fd, .end_ms = clock_mono_ms() + WAIT_S * UINT64_C(1000)};
    char host[ROSTER_ADDRESS_SIZE];
    struct id run, challenge;
    struct key_pair key;
    enum err err = ERR_NOT_FOUND;

    invitation_key_pair(word, &key);
    randombytes_buf(&run, sizeof run);
    randombytes_buf(&challenge, sizeof challenge);
    c.link = link_new(&crypto_real, &key, &word->inviter, &run, &challenge);
    sodium_memzero(&key, sizeof key);
    if (c.link != NULL && greet(&c))
        err = talk(&c, application, len, admission);
    if (c.link != NULL)
        link_free(c.link);
    roster_host(word->address, host);
    if (err == ERR_NOT_FOUND)
        ctl_complain("what answers on port %u of %s is no node of Tally",
                     roster_port(word->address, PORT_PEERS), host);
    else if (err == ERR_IO)
        ctl_complain(
            "%s does not know this invitation: was it made there, and less than an hour "
            "ago?",
            host);
    else if (err != ERR_OK)
        ctl_complain("%s runs a newer version of Tally: install that here, too", host);
    return err == ERR_OK;
}
