/* replica/net/dialer.h: this node's own connection to one peer: made from here, made again when it ends, and used in both
 * directions. So a peer whose port cannot be reached from outside, behind NAT or a firewall, takes part: it makes this
 * connection, and hears the others over it (network.h).
 *
 * If a try fails, the next one comes later and later, up to WIRE_AGAIN_MAX_MS. All addresses of a name are tried in turn. */
#ifndef REPLICA_NET_DIALER_H
#define REPLICA_NET_DIALER_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

enum {
    /* From the end of a try, or of a connection, to the next try. */
    WIRE_AGAIN_MIN_MS = 100,
    WIRE_AGAIN_MAX_MS = 2000,
    /* The same at most, once the peer is heard: it runs, so its port may open at any moment. */
    WIRE_AGAIN_HEARD_MS = 500,
    /* For one address, until the other end has greeted. The kernel sends its SYN after 0 and 1 s, and then after 2 or 3 s. */
    WIRE_TRY_MS = 4000,
    WIRE_SYN_MS = 1000,
    /* A connection that ended sooner counts as a try that failed. */
    WIRE_GOOD_MS = 5000,
    /* One that ended sooner may have led to another node, which answers at one of the name's addresses and hangs up after
     * NETWORK_PROVE_MS: the next address is tried. */
    WIRE_PEER_MS = 20000,
};

struct wire_config {
    uv_loop_t *loop;
    const char *address; /* "host:port" or "[ipv6]:port"; copied */
    /* Called in the loop, and never from within a function below: a message may have come, the state may have changed,
     * wire_turn() is due. */
    void (*changed)(void *arg);
    void *arg;
};

struct wire;

/* Nothing is tried before wire_turn(). NULL without memory. */
struct wire *wire_new(const struct wire_config *config);
/* The loop must run once more, or the process end. */
void wire_free(struct wire *wire);

/* Do what is due. *due_ms: when to call again, if nothing changes; UINT64_MAX: not at all. */
void wire_turn(struct wire *wire, uint64_t now_ms, uint64_t *due_ms);
/* True while there is a connection to a node. */
bool wire_is_up(const struct wire *wire);
/* True if it has come up since the last call. */
bool wire_is_new(struct wire *wire);
/* The peer was heard in another way: try again soon. */
void wire_hurry(struct wire *wire);
/* It may have just started, or its network is back: try at once. */
void wire_begin(struct wire *wire);
/* True if all addresses were tried in vain, and nothing is being tried now. */
bool wire_has_failed(const struct wire *wire);

/* The message may be lost: if there is no connection, if too much waits already, or if the connection ends. */
void wire_send(struct wire *wire, const uint8_t *bytes, size_t len);
/* Take the next message that came. The caller may write to it, until it takes another or the loop goes on. False: there is
 * none. */
bool wire_take(struct wire *wire, uint8_t **bytes, size_t *len);
/* True if wire_take() has one. */
bool wire_has_message(const struct wire *wire);
/* The other end is no node of this cluster: end the connection. */
void wire_refuse(struct wire *wire, uint64_t now_ms);

#endif
