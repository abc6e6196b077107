/* replica/net/dialer.h: this node's own connection to one peer: made from here, made again when it ends, and used in both
 * directions. So a peer whose port cannot be reached from outside, behind NAT or a firewall, takes part: it makes this
 * connection, and hears the others over it (network.h).
 *
 * If a try fails, the next one comes later and later, up to DIALER_AGAIN_MAX_MS. All addresses of a name are tried in turn. */
#ifndef REPLICA_NET_DIALER_H
#define REPLICA_NET_DIALER_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

enum {
    /* From the end of a try, or of a connection, to the next try. */
    DIALER_AGAIN_MIN_MS = 100,
    DIALER_AGAIN_MAX_MS = 2000,
    /* The same at most, once the peer is heard: it runs, so its port may open at any moment. */
    DIALER_AGAIN_HEARD_MS = 500,
    /* For one address, until the other end has greeted. The kernel sends its SYN after 0 and 1 s, and then after 2 or 3 s. */
    DIALER_TRY_MS = 4000,
    DIALER_SYN_MS = 1000,
    /* A connection that ended sooner counts as a try that failed. */
    DIALER_GOOD_MS = 5000,
    /* One that ended sooner may have led to another node, which answers at one of the name's addresses and hangs up after
     * NETWORK_PROVE_MS: the next address is tried. */
    DIALER_PEER_MS = 20000,
};

struct dialer_config {
    uv_loop_t *loop;
    const char *address; /* "host:port" or "[ipv6]:port"; copied */
    /* Called in the loop, and never from within a function below: a message may have come, the state may have changed,
     * dialer_turn() is due. */
    void (*changed)(void *arg);
    void *arg;
};

struct dialer;

/* Nothing is tried before dialer_turn(). NULL without memory. */
struct dialer *dialer_new(const struct dialer_config *config);
/* The loop must run once more, or the process end. */
void dialer_free(struct dialer *dialer);

/* Do what is due. *due_ms: when to call again, if nothing changes; UINT64_MAX: not at all. */
void dialer_turn(struct dialer *dialer, uint64_t now_ms, uint64_t *due_ms);
/* True while there is a connection to a node. */
bool dialer_is_up(const struct dialer *dialer);
/* True if it has come up since the last call. */
bool dialer_is_new(struct dialer *dialer);
/* The peer was heard in another way: try again soon. */
void dialer_hurry(struct dialer *dialer);
/* It may have just started, or its network is back: try at once. */
void dialer_begin(struct dialer *dialer);
/* True if all addresses were tried in vain, and nothing is being tried now. */
bool dialer_has_failed(const struct dialer *dialer);

/* The message may be lost: if there is no connection, if too much waits already, or if the connection ends. */
void dialer_send(struct dialer *dialer, const uint8_t *bytes, size_t len);
/* Take the next message that came. The caller may write to it, until it takes another or the loop goes on. False: there is
 * none. */
bool dialer_take(struct dialer *dialer, uint8_t **bytes, size_t *len);
/* True if dialer_take() has one. */
bool dialer_has_message(const struct dialer *dialer);
/* The other end is no node of this cluster: end the connection. */
void dialer_refuse(struct dialer *dialer, uint64_t now_ms);

#endif
