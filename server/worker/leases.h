/* server/worker/leases.h: the connections of a worker whose calls have places of limits. The state process frees a place that nobody names
 * for LEASE_TTL_MS, so the worker names each such call every LEASE_RENEW_MS. No I/O, no clock. */
#ifndef SERVER_WORKER_LEASES_H
#define SERVER_WORKER_LEASES_H
#include "server/worker/asks.h"

/* A part of a connection. Zero-initialised: it has no places. */
struct call_leases {
    struct id id;    /* of its places */
    uint64_t due_ms; /* when it is named next; 0: it is no holder */
    struct call_leases *prev, *next;
};

/* Zero-initialised is empty. */
struct leases {
    struct call_leases *first; /* the one that is due first */
};

/* The connection asks for a place, with holder->id. Nothing changes if it has done so before. */
void leases_add(struct leases *leases, struct call_leases *call, uint64_t now_ms);
/* The connection ends: its places are freed. Nothing happens if it has none. */
void leases_end(struct leases *leases, struct call_leases *call, struct asks *asks,
                uint64_t now_ms);
/* Name those that are due. */
void leases_renew(struct leases *leases, struct asks *asks, uint64_t now_ms);
/* When leases_renew() has something to do; UINT64_MAX: never. */
uint64_t leases_due_ms(const struct leases *leases);

#endif
