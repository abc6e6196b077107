/* replica/core/entries/entries.h: entries under keys, which limits and notes are made of: a place of a call is an entry, and so is a value. An
 * op puts an entry, and another one drops it. The state is all entries that were put and not dropped, so it does not depend on
 * the order in which blocks arrive. A drop names the block that put the entry: if that block is not here yet, the drop waits for
 * it; else nothing is left of either. Only where a stream forks, the order matters: a drop of what stands in the one half waits for
 * ever at a node that came to hold the other half later. No I/O, no clock. */
#ifndef REPLICA_CORE_ENTRIES_ENTRIES_H
#define REPLICA_CORE_ENTRIES_ENTRIES_H
#include "common/request/msg.h"
#include "replica/block/component.h"
#include "replica/core/entries/ordered_map.h"

/* NAME, a byte 0, OF: as people write NAME of=OF. Limits have more behind that (limit_index.h). */
enum { ENTRIES_KEY_MAX = NAME_MAX_BYTES + 1 + OF_MAX_BYTES + 2 + ID_BYTES };

struct entry {
    struct position at; /* the block that put it */
    struct id id;       /* of the request, or of the call */
    /* Its rank: at least 1 more than any entry had that its node saw under this key. Of OP_PUT it is the time by its node's clock, if
     * that is more; of OP_CLAIM just 1 more, so that it ranks below whatever was put since (notes.c has what it is where it saw nothing). */
    uint64_t when_ms;
    uint64_t asked_ms; /* its node's clock, of OP_CLAIM; of OP_PUT as when_ms */
    uint64_t ends_ms;  /* 0: it does not end by itself */
    uint8_t
        kind; /* enum op_kind. OP_DROP: no entry, but a drop that waits for its entry */
    uint8_t text_len;
    const char *text; /* the state's */
};

/* The entries of a key, the one with the highest rank first. With the same when_ms, OP_PUT comes before OP_CLAIM, and the OP_CLAIM
 * that was asked for first before the others. They are good until the key's next change:
 *     struct entries_cursor c = entries_of(state, key, key_len);
 *     while (entries_next(&c, &entry)) ... */
struct entries_cursor {
    struct reader reader;
};
struct entries_cursor entries_of(const struct ordered_map *state, const char *key,
                                 uint8_t key_len);
bool entries_next(struct entries_cursor *cursor, struct entry *entry);
/* False: there is none with this id. */
bool entries_find(const struct ordered_map *state, const char *key, uint8_t key_len,
                  const struct id *id, struct entry *entry);

/* An entry as an op. OP_CLAIM is for one that is to take the place of what its node saw, and of nothing else. The texts are the
 * caller's. */
struct op entries_put(uint8_t component, enum op_kind kind, const char *key,
                      uint8_t key_len, const struct entry *entry);
struct op entries_drop(uint8_t component, const char *key, uint8_t key_len,
                       const struct entry *entry);

/* ---- for a component's look() and ask() ---- */

/* Write the key that the question means. Returns its length. */
uint8_t entries_key(const struct msg_request *request, char key[ENTRIES_KEY_MAX]);
/* The status of what this node reads under the question's name. */
enum status entries_status(const struct core *core, const struct msg_request *request);
/* True if the question has put an entry already, and comes again because its answer was lost. Then ask() returns *verdict. */
bool entries_is_repeat(struct core *core, uint8_t component,
                       const struct msg_request *request, uint64_t completion_id,
                       struct msg_response *response, enum core_verdict *verdict);
/* True if the component may have this key. A wrong `of`, such as one of each call's own, may fill the share of its name, and not the
 * node: a name may have as many keys as there is room for others. */
bool entries_have_room(const struct core *core, uint8_t component, const char *key,
                       uint8_t key_len);
/* True if this node is to drop what that block put: it wrote the block itself, or the block's node has left the cluster. */
bool entries_is_ours(const struct core *core, const struct position *at);
/* True if so many ops more fit into a block with room for so many bytes. */
bool entries_fit(const struct core *core, size_t ops, size_t room);
/* True if so many ops cannot be written now, in a block with room for so many bytes. Then ask() returns *verdict. */
bool entries_lack_room(const struct core *core, size_t ops, size_t room,
                       struct msg_response *response, enum core_verdict *verdict);
/* Gather drops of the entries that this node sees under the key: of the first `count`, by rank. */
void entries_drop_seen(struct core *core, uint8_t component, const char *key,
                       uint8_t key_len, unsigned count);

/* For struct component. */
extern const struct store entries_store;
enum err entries_check(const struct op *op);
bool entries_apply(struct core *core, const struct op *op, const struct origin *from);

#endif
