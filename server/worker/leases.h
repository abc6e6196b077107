/* server/worker/leases.h: the connections of a worker whose calls have places of limits. The state process frees a place that nobody names
 * for PLACE_KEPT_MS, so the worker names each such call every PLACE_KEEP_MS. No I/O, no clock. */
#ifndef SERVER_WORKER_LEASES_H
#define SERVER_WORKER_LEASES_H
#include "server/worker/asks.h"

/* A part of a connection. Zero-initialised: it has no places. */
struct holder {
    struct id id;    /* of its places */
    uint64_t due_ms; /* when it is named next; 0: it is no holder */
    struct holder *prev, *next;
};

/* Zero-initialised is empty. */
struct holders {
    struct holder *first; /* the one that is due first */
};

/* The connection asks for a place, with holder->id. Nothing changes if it has done so before. */
void holders_add(struct holders *holders, struct holder *holder, uint64_t now_ms);
/* The connection ends: its places are freed. Nothing happens if it has none. */
void holders_end(struct holders *holders, struct holder *holder, struct asks *asks,
                 uint64_t now_ms);
/* Name those that are due. */
void holders_keep(struct holders *holders, struct asks *asks, uint64_t now_ms);
/* When holders_keep() has something to do; UINT64_MAX: never. */
uint64_t holders_due_ms(const struct holders *holders);

#endif
