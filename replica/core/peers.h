/* replica/core/peers.h: what the core (core.h) decides about other nodes: which of their blocks it takes, what it tells them,
 * and which answers wait for them. replica/peers/ does the talking.
 *
 * Each node tells its peers what it holds, in a message called HAVE, and they send what it lacks. A stream *forks* if two signed
 * blocks have the same number in it: a machine was copied, or a key stolen. Such a stream is *frozen*: nothing more is taken of it. */
#ifndef REPLICA_CORE_PEERS_H
#define REPLICA_CORE_PEERS_H
#include "replica/core/core.h"
#include "replica/tables/own_position.h"

enum {
    CORE_MEMBERS_MAX = 16, /* other nodes of the cluster */
    /* A stream is open until a later one of its node says where it ended. A restart does that, so open ones come from old copies of
     * a disk or from a stolen key. Each HAVE lists all open streams. This is the limit for one node. */
    CORE_OPEN_STREAMS = 4096,
    /* The core keeps so many bytes of proofs of forks. Further proofs are in the log alone. */
    CORE_PROOF_BYTES = 4 * 1024 * 1024,
};

/* ---- the cluster ---- */

/* Take new streams of these nodes, beside this node's own. The keys are copied. Streams that are held already go on. From the first
 * peer on, core_status() is STATUS_PROVISIONAL for good: ask core_stream_outdated() afterwards.
 * Errors: ERR_MEMORY */
enum err core_trust(struct core *core, const struct public_key *keys, size_t count);
/* True for this node's key, and for those of core_trust(). */
bool core_trusts(const struct core *core, const struct public_key *key);
/* The first `members` keys of core_trust() are the present peers. reads: the least that any of them says it can read (READS_... of
 * op.h); 0 while that is not known. The core begins to write a newer format only when all can read it. */
void core_set_members(struct core *core, size_t members, uint8_t reads);
/* The least that those members read who have said it; UINT8_MAX if none has. */
void core_set_least_read(struct core *core, uint8_t reads);
/* What this node tells its peers that it reads. */
uint8_t core_reads(const struct core *core);
/* silent: the members that have not been heard for LEASE_TTL_MS, as 1 << their place in core_trust(). Their calls' places are free
 * meanwhile. met_all: this run has caught up with each member at some time. */
void core_set_presence(struct core *core, uint32_t silent, bool met_all);
/* False until each member has spoken since the start. Until then this node cannot tell by which spelling of a number the others
 * know a voter. */
bool core_knows_members(const struct core *core);
/* any: a member has said that it reads less than READS_SPELLINGS. That matters while others have not spoken yet. */
void core_set_older(struct core *core, bool any);

/* A node that joins must say no number before it holds what the others hold. So a node with peers answers STATUS_UNAVAILABLE
 * until core_open() is called. */
void core_open(struct core *core);
/* True after core_open(), and while there are no peers. */
bool core_is_open(const struct core *core);
/* True after core_open(), and once the node has counted. A node that only lacks peers may still get some, and joins then. */
bool core_has_joined(const struct core *core);
/* True if the disk says that the node was in the middle of joining. It then holds blocks of others, but perhaps not all. A node
 * that has ever counted does not join again, whichever peers it gets. */
bool core_joins(const struct core *core);

/* The cluster's id as the held blocks name it; all zero if none does. */
struct id core_cluster(const struct core *core);
/* True if this id, of a stream or a checkpoint, belongs to another cluster. */
bool core_is_foreign(const struct core *core, const struct id *cluster);
/* Use this id in place of the config's, if a cluster begins here. Does nothing once an id is known. */
void core_name(struct core *core, const struct id *cluster);
/* A cluster begins here, since no peer holds a block. A node without peers needs no such call. A node that counts before it has
 * met a peer cannot know their cluster. Its stream names none, and belongs to whichever cluster takes it. */
void core_found(struct core *core);

/* ---- blocks from peers ---- */

enum core_taken {
    /* The block continues its stream. Append it to the log; core_written() applies it. */
    CORE_TAKEN,
    /* It contradicts a block that is held, and its stream is frozen now. Append it as proof. */
    CORE_FORKED,
    CORE_HELD,   /* it is held or taken already */
    CORE_GAP,    /* the block before it is missing; the next HAVE asks for that */
    CORE_FROZEN, /* its stream is frozen */
    /* Its format or one of its ops is unknown here. Its stream waits for an upgrade. */
    CORE_NEWER,
    /* It is no block, is of another cluster, or is wrongly signed; or its key is not trusted, or has CORE_OPEN_STREAMS. */
    CORE_REFUSED,
    CORE_FAILED, /* there is no memory: the process has to stop */
};

struct core_record {
    const uint8_t *bytes;
    size_t len;
};
/* Judge a block that a peer sent. Only its signature is believed. covered: core_covered() has checked that already. With CORE_TAKEN
 * and CORE_FORKED, *record is what to append: the core's copy, good until core_written(). */
enum core_taken core_receive(struct core *core, const uint8_t *bytes, size_t len,
                             bool covered, struct core_record *record);
/* Check one signature for several blocks that came together. Each block has the hash of the one before it, so the last signature of
 * a chain covers all. Returns how many blocks from the first on are covered; 0: check each by itself. If a node signed over an
 * invalid signature of its own, only `tallyctl verify` finds that. */
unsigned core_covered(const struct core *core, const struct core_record *blocks,
                      unsigned count);

/* Judge a peer's proof of a fork: two blocks, each with a u32 length before it (forks.h). Returns
 *   CORE_FORKED   append both records, in their order; the stream is frozen
 *   CORE_GAP      blocks of the stream are on their way, or none is held: judge it when the peer sends it again
 *   CORE_FROZEN   the fork is known
 *   CORE_REFUSED  it proves nothing */
enum core_taken core_take_proof(struct core *core, const uint8_t *bytes, size_t len,
                                struct core_record record[2]);
/* True if the core has only one of the two blocks of some proof. */
bool core_lacks_proof(const struct core *core);
/* Offer a record of the log, which may be the missing block.
 * Errors: ERR_MEMORY */
enum err core_find_proof(struct core *core, const uint8_t *bytes, size_t len);

/* ---- when this run needs a new stream ---- */

/* True if this run's stream forks, or somebody else has written to it: a resumed snapshot, a second copy. */
bool core_stream_lost(const struct core *core);
/* True if this run's stream says that its numbers are FINAL, and they no longer are. */
bool core_stream_outdated(const struct core *core);
/* In both cases, call this at once with a random id. Nothing may be gathered. */
void core_new_stream(struct core *core, const struct id *stream);

/* ---- HAVE ---- */

/* An item of a HAVE: a stream's id [16], the u64 number of the last block held, and that block's hash [32]. */
enum { CORE_HAVE_ITEM = ID_BYTES + 8 + HASH_BYTES };
void core_put_have(struct writer *w, const struct stream_end *end);
/* Write the items that each HAVE has: the open streams, and with number 0 those that another one names and that are not held.
 * Ended streams are left out, so that a HAVE does not grow with each restart. Sets w->full if they do not fit. */
void core_have(const struct core *core, struct writer *w);
/* Write the ended streams, as many as fit. A peer needs them if it does not know the streams that came after. */
void core_have_ended(const struct core *core, struct writer *w);
/* Where the same node's stream before this one ended, as this one's first block says. Returns NULL if there is none, or it is not
 * known here. Good until the next block. */
const struct stream_end *core_before(const struct core *core, const struct id *stream);
/* The same, but also NULL if core_have() names that stream. */
const struct stream_end *core_ended_before(const struct core *core,
                                           const struct id *stream);
/* A digest of the replicated state. It is equal at nodes that hold the same blocks. */
void core_digest(struct core *core, struct hash *digest);
/* False if only one of this node and a peer that reads so much leaves components out of its digest, to go back to an older version. */
bool core_digests_compare(const struct core *core, uint8_t peer_reads);
/* Write the ids [16] of the frozen streams. Returns the bytes written; *more: not all did fit. */
size_t core_frozen(const struct core *core, uint8_t *out, size_t size, bool *more);
bool core_is_frozen(const struct core *core, const struct id *stream);

/* Take an item of a peer's HAVE. Returns true if it contradicts what is held: the stream forks, and the peer needs our block as
 * proof. */
bool core_heard(struct core *core, const struct stream_end *theirs);
/* A peer has frozen this stream, or holds more of it than this node; with `other`, it holds another block under the same number.
 * If it is this run's stream, core_stream_lost() becomes true. The blocks held of it are *in doubt* then: the peer's may continue
 * them, or may have been written beside them. There is no doubt if a peer has said earlier that it holds exactly these blocks. */
void core_heard_lost(struct core *core, const struct id *stream, bool other);
/* True if this run's stream is in doubt. The log has to say so, for the next run. */
bool core_stream_doubted(const struct core *core);
/* How many open streams the node with this key has. */
size_t core_open_streams(const struct core *core, const struct public_key *key);
/* True if this node's key signs the stream. That never changes, whereas a lost disk forgets which streams were its own. */
bool core_bears_own_key(const struct core *core, const struct id *stream);

/* ---- answers that wait for copies ----
 *
 * With `copies` above 1, a count is answered once so many nodes hold its block, this one included. If they do not within wait_ms, the
 * answer is STATUS_UNKNOWN: it is counted, but is lost if this disk is. A repeat waits in the same way, with a time of its own.
 *
 * New counts are STATUS_UNAVAILABLE, and not counted, while too few nodes are connected. They are also after an UNKNOWN, until
 * enough nodes hold all of this run's blocks. Else every caller would be counted, and told that nobody knows. */

/* It also applies to answers that wait already. 1: this node's disk is enough. */
void core_set_copies(struct core *core, unsigned copies, uint64_t wait_ms);
unsigned core_copies(const struct core *core);
/* How many nodes are connected, this one included. It is 1 at the start. */
void core_set_nodes(struct core *core, unsigned nodes);
/* Enough nodes hold this stream of this node's up to block `number`. The last call counts, even with a lower number: a peer may have
 * lost its disk. */
void core_copied(struct core *core, const struct id *stream, uint64_t number);
/* True if a new count would find enough copies. */
bool core_copies_to_be_had(const struct core *core);

/* ---- answers that wait until all nodes agree ----
 *
 * Nodes *agree* on a block of this node's when all hold it, and this node holds all that they had written by then. Components with
 * settle() answer then. Their answer is PROVISIONAL if a member is away, or does not agree within half a second. */

/* Say how far they agree on this node's blocks. here: the members that are heard; all: also those that are away. alike: all members
 * are heard, and lack nothing that this node holds. Returns true if core_respond() has something to give. */
bool core_agreed(struct core *core, struct own_position here, struct own_position all,
                 bool alike);
/* True if an answer waits for that. */
bool core_awaits_agreement(const struct core *core);

#endif
