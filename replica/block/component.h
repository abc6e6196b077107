/* replica/block/component.h: a part of the replicated state, and its rules. Each is one file, and a line in COMPONENTS;
 * replica/COMPONENTS.md tells how to add one.
 *
 * apply() runs at every node, and the blocks of different streams arrive in different orders. It must always come to the same
 * state, so it sees nothing but the op and what is held: no clock, no random, no I/O. It cannot refuse. What may be refused is
 * refused before it is written. */
#ifndef REPLICA_BLOCK_COMPONENT_H
#define REPLICA_BLOCK_COMPONENT_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/byte.h"
#include "common/base/err.h"
#include "common/request/verb.h"
#include "replica/block/crypto.h"
#include "replica/block/op.h"

struct core;
struct stream;

enum core_verdict {
    CORE_RESPONDED,  /* *rep is the answer: refused, or known and durable */
    CORE_WAITS,      /* core_written() or core_respond() will answer, under this ticket */
    CORE_SEAL_FIRST, /* the block is full: seal, write, then ask again */
};

/* What a component holds, and its bytes. */
struct store {
    unsigned version; /* the newest that decode() reads, beside every older one */
    /* The version of what encode() would write now, and a snapshot that began now: the oldest one that has room for it, so
     * that older nodes can read it. 0: there is nothing to write. */
    unsigned (*encodes)(const void *state);

    /* items_max: how many counters there may be. hash: the core's. NULL without memory. */
    void *(*create)(size_t items_max, void (*hash)(struct hash *, const void *, size_t));
    void (*destroy)(void *state);
    /* Free at most so many items of a state that is only good for destroy() from now on. True: none is left. */
    bool (*clear)(void *state, size_t items);

    /* A digest of what is applied: the same wherever the state is the same, whatever way it came about, and kept
     * up at little cost, so that peers can compare theirs with every message. hash: the core's. */
    void (*digest)(void *state, void (*hash)(struct hash *, const void *, size_t),
                   struct hash *digest);

    /* The canonical encoding: equal states have equal bytes. encoded_max(): what it takes at most. */
    size_t (*encoded_max)(void *state);
    void (*encode)(void *state, struct writer *w);
    /* The same in pieces, as of the moment when it began, whatever is applied meanwhile. step() takes at
     * most so many items further, and returns true once it is through; it ends the snapshot, and there is one at a time. */
    void (*snapshot_begin)(void *state);
    bool (*snapshot_step)(void *state, struct writer *w, size_t items);
    /* Into a fresh state, in pieces: step() reads at most so many items further. Errors of both:
     * ERR_MALFORMED, ERR_VERSION, ERR_MEMORY; of step() also ERR_AGAIN: there is more. */
    enum err (*decode_begin)(void *state, struct reader *r, unsigned version);
    enum err (*decode_step)(void *state, struct reader *r, size_t items);
};

/* The block that an op stands in. */
struct origin {
    struct position at;
    const struct public_key *node;
    uint64_t stamp_ms; /* the node's wall clock */
    bool here;         /* this run has gathered it */
    /* ---- for counters ---- */
    const struct stream *stream;
    bool claimed; /* its counts are to get numbers here, or numbers are noted in it */
};

/* One key of a component's list. It is good until the state changes. */
struct listed {
    /* "NAME"; or "NAME", a zero byte and the text of its `of`. Behind one more zero byte stands what is not for people. */
    const char *key;
    uint8_t key_len;
    bool hidden; /* nothing is stored under the key any longer */
    struct msg_text value;
    uint64_t ends_ms; /* wall clock; 0: never */
    /* Each of these is 0 or empty if the component has no such thing. */
    uint64_t since_ms;
    int64_t amount, max;
    struct msg_text node; /* that wrote it */
};

enum { COMPONENT_VERBS_MAX = 8 };
/* The first number of a component's own verbs. The numbers of common/request/msg.h are below all of these. */
#define VERBS_OF(component) (16 * (component))

struct component {
    const char *name; /* the request that lists its keys has this name: "notes" */
    const struct store *store;
    /* Its questions; NULL behind the last. */
    const struct verb_row *verbs[COMPONENT_VERBS_MAX + 1];
    /* The core does not let it write before all members say that they read this much. A new component takes 1 more than
     * component_reads() returns without it. 0: every version can read it. */
    uint8_t reads;

    /* True if it answers this question, although the verb is another component's. NULL: it never does. */
    bool (*takes)(const struct core *core, const struct msg_request *request);
    /* Answer a verb that does not write. */
    void (*read)(const struct core *core, const struct msg_request *request,
                 struct msg_response *response);
    /* Answer a verb that writes, at the node that is asked. It may look at clocks and at who is there. CORE_WAITS: it has gathered
     * ops, and has given the question to core_await(). room: as core_submit(). */
    enum core_verdict (*submit)(struct core *core, const struct msg_request *request,
                                uint64_t completion_id, size_t room,
                                struct msg_response *response);
    /* Answer a question that has waited: its ops are durable, and all nodes agree or one of them is away. *answer has the id
     * already, and the status: FINAL if they agree, else PROVISIONAL. */
    void (*settle)(const struct core *core, const struct msg_request *request,
                   struct msg_response *response);
    /* Find the first key above this one, in the order of bytes; key_len 0: the very first. Returns false if there is none.
     * NULL: the component has no such list. */
    bool (*next)(const struct core *core, const char *key, uint8_t key_len,
                 struct listed *next);

    /* Check that an op of a block can be applied. ERR_VERSION: its kind is unknown here; ERR_MALFORMED: this version would not have
     * written it. */
    enum err (*check)(const struct op *op);
    /* Change the state. Returns false without memory: the process has to stop. */
    bool (*apply)(struct core *core, const struct op *op, const struct origin *from);
    /* Gather what this node writes unasked. It runs before each block, which has room for so many bytes. NULL: nothing. */
    void (*gather)(struct core *core, size_t room);
    /* When gather() has to run, by core_now(), though nobody asks anything; UINT64_MAX: never. NULL: the same. */
    uint64_t (*due)(const struct core *core);
};

/* All components. Their numbers stand in blocks and checkpoints, and are never given out twice. A line X(NOTES, 4, notes) needs
 * notes_component in the core, and ctl_notes_commands in tallyctl. */
#define COMPONENTS(X)       \
    X(COUNTER, 1, counters) \
    X(VOTING, 2, voting)    \
    X(LIMITS, 3, limits)    \
    X(NOTES, 4, notes)      \
    /* the next one goes here */
#define COMPONENT_NUMBER(upper, number, name) COMPONENT_##upper = number,
#define COMPONENT_DECLARE(upper, number, name) \
    extern const struct component name##_component;
enum { COMPONENTS(COMPONENT_NUMBER) COMPONENT_END };
COMPONENTS(COMPONENT_DECLARE)
static_assert(VERBS_OF(COMPONENT_END) <= UINT8_MAX + 1, "a verb's number is one byte");

/* By number, from 1 to below COMPONENT_END. */
extern const struct component *const components[COMPONENT_END];
/* What this version tells its peers that it reads: the highest `reads` of all components. */
uint8_t component_reads(void);

/* Each of these returns NULL if there is none. */
const struct component *component_by_number(uint8_t number);
const struct component *component_by_verb(uint8_t verb);
/* The one that takes the question, else the one that has its verb. */
const struct component *component_for_request(const struct core *core,
                                              const struct msg_request *request);
const struct verb_row *component_verb(uint8_t verb);
const struct verb_row *component_verb_named(const char *name);

#endif
