/* tests/simulation/fetch/world.h: Machines that fetch history from each other. Their logs and
 * replica/backfill are real; replication is a model that appends blocks or adopts a peer's state.
 *   machine.c  a machine's log, and the host of its backfill
 *   checks.c   the promises, checked against the files alone
 *   fetch.c    the network, and the faults */
#ifndef SIMULATION_FETCH_WORLD_H
#define SIMULATION_FETCH_WORLD_H
#include "replica/backfill/backfill.h"
#include "replica/log/history_start.h"
#include "tests/simulation/rng.h"

#define DAY_MS      UINT64_C(86400000)
#define AMPLE_BYTES (UINT64_C(100) << 30)
enum { MACHINES = 4, STREAMS = 128, STREAM_BLOCKS = 96, PACKETS = 64, BLOCK_BYTES = 320 };
enum { ADOPTIONS, CHUNKS, FETCHED_BLOCKS, DECLARED_BLOCKS };

struct written_stream {
    struct key_pair key;
    unsigned blocks;
    /* The index is the block's number. */
    struct written_block {
        uint8_t bytes[BLOCK_BYTES];
        size_t len;
        uint64_t stamp_ms;
        struct hash hash;
    } block[STREAM_BLOCKS + 1];
};

/* What a rollback restores. */
struct image {
    struct disk *disk;
    unsigned held[STREAMS];
    /* Where the log has each block, or the adoption that skipped it. */
    uint64_t lsn[STREAMS][STREAM_BLOCKS + 1];
};

struct machine {
    struct world *world;
    struct key_pair key;
    struct image now, saved;
    struct wal *wal;
    unsigned stream; /* that it writes; STREAMS if it has not begun one in this run */
    struct backfill *backfill;
    struct backfill_view view;
    struct history_start surveyed_start; /* when the fetch last opened the log */
    uint64_t due_ms;
    uint64_t free_bytes, clock_error_ms;
    bool is_cut_off;
    bool is_forger;     /* its log has altered copies of some blocks */
    bool stores_start;  /* Otherwise it deletes segments as an older version does. */
    bool never_fetches; /* keep-size is 0 */
    bool had_damage;
};

struct packet {
    struct machine *from, *to;
    uint8_t *bytes;
    size_t len;
    uint64_t due_ms;
};

struct world {
    struct rng rng;
    struct node_time now;
    struct written_stream stream[STREAMS];
    unsigned streams;
    struct machine machine[MACHINES];
    struct packet packet[PACKETS];
    size_t packets;
    uint64_t sent;
    const struct machine *sender; /* of the message that is being handled, or NULL */
    bool is_calm;
    uint64_t *figure;
};

static inline struct id stream_id(unsigned index)
{
    return (struct id){{(uint8_t)index, 1}};
}

/* ---- machine.c ---- */

/* Gives the machine a new key and an empty disk. */
void machine_install(struct machine *m);
void machine_start(struct machine *m);
void machine_stop(struct machine *m);
void machine_write(struct machine *m);
/* Appends the blocks of a stream up to this number. */
void machine_receive(struct machine *m, unsigned stream, unsigned last);
void machine_adopt(struct machine *m, const struct machine *maker);
void machine_end_segment(struct machine *m);
/* Deletes all segments but the last. */
void machine_expire(struct machine *m);

/* ---- checks.c ---- */

void check_new_chunk(const struct machine *m, const char *name, const void *bytes,
                     size_t len);
void check_removal(const struct machine *m, const char *name);
/* Each block is there once, or is declared missing; and the files are within their limits. */
void check_history(const struct machine *m);
/* No machine lacks a block that it could fetch. */
void check_complete(struct world *w);

#endif
