/* replica/engine/node/node.h: one node's state on its disk: does what the core decides, over the disk interface.
 * It recovers, commits groups of counts, makes segments and checkpoints ahead, and copes with a full
 * disk. No clock and no random numbers: the state process brings them, and so does the simulator. */
#ifndef REPLICA_ENGINE_NODE_NODE_H
#define REPLICA_ENGINE_NODE_NODE_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/request/msg.h"
#include "replica/engine/core/etcd_kv.h"
#include "replica/engine/core/peer_rules.h"
#include "replica/engine/disk/disk.h"
#include "replica/engine/log/clock_guard.h"
#include "replica/engine/log/history_start.h"
#include "replica/engine/log/retention.h"
#include "replica/engine/log/wal.h"
#include "replica/engine/node/checkpoint.h"

enum {
    /* Who needs a checkpoint is offered one again within this time. */
    NODE_STUCK_MS = 150 * 1000,
    /* Blocks of peers wait so long after a sync, at most, for counts that share the next one with them. */
    NODE_SHARE_MS = 5,
};

/* Half a millisecond's work to encode, one or two to decode. */
enum { NODE_SLICE = 2048 };

struct node_time {
    uint64_t mono_ms; /* never goes back; for periods */
    uint64_t wall_ms; /* since 1970; for stamps */
};

/* What a node has to remember about time across restarts; all zero if nothing is known. */
struct node_clock {
    struct clock_guard_times guard;
    uint64_t
        segment_ended_ms; /* when erase-history last ended a segment, by the wall clock */
};

struct node_config {
    struct disk *disk;
    struct core_config core;
    uint64_t segment_bytes;
    uint64_t checkpoint_bytes;    /* of log between two checkpoints */
    uint64_t checkpoint_ms;       /* between two checkpoints if anything changed */
    struct retention_limits keep; /* old log, for people; all zero: none is kept */
    struct retention_hooks hooks;
    uint64_t clock_hold_ms;  /* CLOCK_GUARD_HOLD_MS; 0 trusts the wall clock */
    struct node_clock clock; /* from node_clock() of the previous run */
    size_t slice; /* items of a checkpoint encoded or decoded at a time; 0: NODE_SLICE */
    size_t piece_bytes; /* as in struct checkpoint_spec */
    bool
        rejoin; /* it is of a backup: with peers no number is said before it has caught up */
    core_respond_fn
        *reply; /* called from node_commit(), node_count() and node_maintain() */
    void *reply_arg;
    /* For a new stream where this run's own was written to by somebody else. */
    void (*random)(void *to, size_t len);
};

struct node;

/* Recover. config is copied; the disk must outlive the node.
 * Errors: ERR_CORRUPT  damage that is no torn tail: logged, with file and offset and what to do
 *         ERR_VERSION  written by a newer version: logged
 *         ERR_REFUSED  blocks of another cluster: logged
 *         ERR_IO, ERR_MEMORY */
enum err node_open(const struct node_config *config, struct node_time now,
                   struct node **node);
/* Nothing may be under way (node_busy()): a make reads the node's bytes. */
void node_close(struct node *node);

/* These three as in the config, from now on. */
void node_set_limits(struct node *node, size_t items_max, uint64_t checkpoint_bytes,
                     uint64_t checkpoint_ms);

void node_set_keep(struct node *node, const struct retention_limits *keep);

/* One count; its answer comes through reply(), at once or out of node_commit(). May commit what was gathered
 * before. All counts of a report (call_report.h) go into one block, and each gets an answer. Errors: as node_commit(). */
enum err node_count(struct node *node, const struct msg_request *request,
                    uint64_t completion_id, struct node_time now);
/* As core_close() and core_retire(), durable when they return. *changed: it was not so already. Commits what was gathered before. Errors: as node_commit(). */
enum err node_end_vote(struct node *node, const struct core_closing *wanted,
                       struct node_time now, enum status *status, bool *changed);
enum err node_retire(struct node *node, const struct core_retirement *wanted,
                     struct node_time now, enum status *status);
void node_get(const struct node *node, const struct msg_request *request,
              struct msg_response *response);

/* As core_etcd_request(): true if there is something to ask etcd. To be called after each commit, and at core_etcd_request_due(). */
bool node_etcd_request(struct node *node, struct node_time now,
                       struct kv_request *request);
/* As core_etcd_response(); what follows from the answer is durable when this returns. Commits what was gathered before.
 * Errors: as node_commit(). */
enum err node_etcd_response(struct node *node, const struct kv_response *answer,
                            struct node_time now);

/* A block from a peer: taken into the log where it continues what is held. It counts as held once
 * node_commit() is through. *taken says what became of it; CORE_GAP also where the log has no room now.
 * Errors: as node_commit(). */
enum err node_receive(struct node *node, const uint8_t *bytes, size_t len, bool covered,
                      enum core_receive_result *taken);
/* What a peer hands over as proof of a fork: one block or two (forks.h). A single one that contradicts what the log holds
 * of its stream, further back than where it ends, proves it together with that: the log is searched for it (search.h), and what
 * was found is taken when the peer says it again. *taken: CORE_FORKED where the stream is frozen since; else as
 * core_receive_proof(). Errors: as node_commit(). */
enum err node_take_proof(struct node *node, const uint8_t *bytes, size_t len,
                         uint64_t now_ms, enum core_receive_result *taken);
/* A checkpoint that another node made: its state's encoding, from malloc(), and the hash of that. With ERR_OK it is the
 * node's, which goes over to it once it stands in a file of this node's own: out of node_maintain(), a slice at a
 * time, which looks at it and may still refuse it. From when the new state holds all that the old one does, no block is
 * taken from peers until then. What is answered, and what is counted meanwhile, stays.
 * Errors: ERR_AGAIN    one is being looked at already, or cleared away
 *         ERR_REFUSED  its maker is not trusted, or has not signed it; logged
 *         ERR_MEMORY */
enum err node_offer(struct node *node, uint8_t *state, size_t len,
                    const struct checkpoint_seal *seal, const struct hash *hash);
/* How many of those that were offered have been refused since the start; but for those that hold nothing new. */
uint64_t node_refusals(const struct node *node);
/* A peer goes on to offer what this node does not look at again so soon: what it is stuck for lasts. */
void node_offered_again(struct node *node, uint64_t now_ms);
/* The newest checkpoint, for sending. Errors: as checkpoint_source_open(). */
enum err node_source(const struct node *node, struct checkpoint_source *source);
/* The file of this number could not be opened or read for sending: if it is the newest, another one is made in its place,
 * whether anything changed or not. */
void node_source_failed(struct node *node, uint64_t number);
uint64_t node_checkpoint(const struct node *node); /* its number; 0: none */

/* The log, for reading what peers lack; and the LSN from which on they need it: nothing from there on is
 * released. UINT64_MAX: no peer needs any. What stands below the older checkpoint, and was kept for peers alone, goes in
 * node_maintain() as soon as none needs it any more, and not before this was said once. */
const struct wal *node_wal(const struct node *node);
void node_keep(struct node *node, uint64_t lsn);
/* Counts will soon be refused for want of room, and up to this LSN the log stays for peers alone: let go of it. 0: it is not so. */
uint64_t node_wants_back(const struct node *node);
/* As holes_next(): what cannot be read any more is looked at in node_maintain(), and left out from then on. */
enum err node_read(struct node *node, struct wal_reader *r, struct wal_frame *frame);

/* Records durably that the node is joining (core_was_joining()), unless the log can take
 * no record now. Errors: as node_commit(). */
enum err node_log_joining(struct node *node);

/* Somebody waits until the blocks taken since the last sync are held: none of them is put off. */
void node_hurry(struct node *node);

/* Make durable what was gathered, and the blocks taken before it, and answer it, and what waited for copies that are told of by now. ERR_IO, ERR_MEMORY: the process has to stop at once and to
 * recover; nothing that was not answered may be answered any more. Blocks alone may be put off: node_maintain() makes them durable in time. */
enum err node_commit(struct node *node, struct node_time now);
/* The same, and nothing is put off: what peers_set() needs. */
enum err node_flush(struct node *node, struct node_time now);

/* What is not on the way of a count: blocks that were put off, segments, checkpoints and going over to one (a slice at a
 * time), and answers for which copies come too late. To be called after each commit, when a make
 * has ended, and at the time in *next_ms (node_time.mono_ms) at the latest; UINT64_MAX: none.
 * Nothing may be gathered. Errors: as node_commit(). */
enum err node_maintain(struct node *node, struct node_time now, uint64_t *next_ms);

/* Is there another slice to be done? Then node_maintain() is to be called again as soon as whoever waits was served. */
bool node_has_slice(const struct node *node);

/* Make a checkpoint as soon as may be, if anything changed since the last. node_busy(): whether that, any other make, or
 * going over to another node's is still under way; false also where the disk is full and the make waits to be tried
 * again. */
void node_want_checkpoint(struct node *node);
bool node_busy(const struct node *node);
/* Whether counts would be refused only because a segment is not ready yet, at the first start or under a
 * load that outruns the disk: whoever can wait does, until node_maintain() has taken it over. False
 * while the disk is full, which may last. */
bool node_short(const struct node *node);
/* Returns true if the disk is full and the log's reserve is used up, so that counts are refused. */
bool node_is_out_of_space(const struct node *node);

/* Declares that no worker from before node_open() is left, as after a reboot. The slots
 * of their calls are released at once instead of after LEASE_TTL_MS. */
void node_end_earlier_calls(struct node *node);

/* Returns what to save for the next run's config.clock. */
struct node_clock node_clock(const struct node *node);

/* The history in the log directory. That in an archive is not included. */
struct node_history {
    struct history_start start;
    uint64_t retained_bytes, segment_bytes;
    uint64_t live_bytes; /* of the log that the node or its peers still need */
    struct retention_limits keep;
    bool is_measured;   /* Until then, retained_bytes may be too high. */
    bool is_adopting;   /* a peer's checkpoint */
    uint64_t adoptions; /* completed in this run */
};
/* Reads from the disk, but only if the oldest segment has changed. */
struct node_history node_history(struct node *node);
/* As retention_take_cut(). */
struct retention_cut node_take_history_cut(struct node *node);

/* For workers to send as `heard`. */
struct position node_position(const struct node *node);
struct core *node_core(struct node *node);

struct node_figures {
    struct core_stats core;
    struct wal_mark end; /* durable end of the log */
    uint64_t first;      /* LSN of the oldest byte kept */
    uint64_t checkpoint; /* number of the last; 0: none */
    uint64_t checkpoint_lsn;
    uint64_t checkpoint_wall_ms; /* when it was made by this run; 0: before */
    bool checkpoint_postponed;   /* for lack of memory */
    struct clock_guard clock;
    bool erases_history;
    uint64_t recovered_blocks; /* read from the log at the start */
    uint64_t commits;          /* syncs of the log that had something to sync */
    /* Why the last checkpoint of a peer's was refused though this node needs one: people have to help. NODE_GOES_ON again
     * once one was taken, or none was refused for NODE_STUCK_MS. */
    enum node_stuck {
        NODE_GOES_ON,
        NODE_STUCK_FORK, /* it would take the place of what is held of a stream that forks */
        NODE_STUCK_DOUBT,   /* likewise, of one that may */
        NODE_STUCK_VERSION, /* it is of a newer version than this one */
        NODE_STUCK_LOG, /* it lacks what was held here, and the log no longer has that */
    } stuck;
    struct id
        stuck_stream; /* of what it holds that a checkpoint would take the place of, or lacks */
    /* The log's first place that cannot be read any more (holes.h); the state has what stood there. */
    bool damaged;
    char damaged_file[DISK_NAME_MAX + 1];
    uint64_t damaged_offset; /* in that file */
    /* An old file that cannot be removed, "": none. The log behind it stays, too, until it can. */
    char stays[DISK_NAME_MAX + 1];
    bool
        full; /* a segment or checkpoint cannot be made, mostly for want of room; counts are refused
                * once what the log has is used up */
};
void node_figures(const struct node *node, struct node_figures *figures);

#endif
