/* tests/simulation/joins/joins.h: The membership simulation, `sim --joins`: machines
 * invite, join and remove each other, and bootstrap etcd again. They run the real code of
 * replica/engine/membership/. Disks, clocks, the network, the operator and etcd are simulated.
 *   joins.c          main loop, machines, network and faults
 *   admin_actions.c  invitations, join requests and removals
 *   etcd_model.c     model of etcd, supervised by the real etcd_warden/plan.c
 *   check.c          invariant checks */
#ifndef SIMULATION_JOINS_JOINS_H
#define SIMULATION_JOINS_JOINS_H
#include "replica/engine/membership/non_members_protocol.h"
#include "replica/etcd_warden/plan.h"
#include "tests/simulation/kind.h"
#include "tests/simulation/rng.h"

#define JOINS_FAULTS(X)                                                             \
    X(late, "lists of nodes are late, and overtake each other")                     \
    X(lose, "lists of nodes are lost")                                              \
    X(repeat, "lists of nodes arrive twice")                                        \
    X(cut, "a machine is cut off, or one way between two")                          \
    X(crash, "a machine stops, and starts again with what its disk has")            \
    X(die, "a machine stops for good")                                              \
    X(disk, "a disk takes nothing for a while")                                     \
    X(clock, "up to an hour passes, or a wall clock is set back")                   \
    X(remove, "a node is removed, or two nodes remove at the same moment")          \
    X(drain, "a node is drained, and then removed or not")                          \
    X(break_off, "a join breaks off")                                               \
    X(cheat, "a stranger, a copy, a foreign log or a forged proof applies")         \
    X(reuse, "a machine applies with an invitation that was used, or is long past") \
    X(wipe, "a member of etcd loses its data")                                      \
    X(hang, "an etcd member stops responding until it is restarted")                \
    X(stuck, "an etcd member never starts serving with its data")                   \
    X(image, "an etcd member gets back the data that it had as the sole voter")     \
    X(stall, "etcd keeps its leader, but commits nothing")                          \
    X(firewall, "an etcd follower votes, but the other nodes cannot probe it")      \
    X(jam, "etcd's restart lock is never released")                                 \
    X(full, "etcd's database is full")                                              \
    X(upgrade, "a machine gets a newer etcd")
#define JOINS_FAULT(name, text) JOINS_##name,
enum joins_fault { JOINS_FAULTS(JOINS_FAULT) JOINS_FAULT_COUNT };

/* Indexes of this simulation's statistics in sim_result.figure. */
enum joins_stat {
    JOINS_MESSAGES,
    JOINS_COMPLETED,
    JOINS_REMOVAL_NOTICES,
    JOINS_ERAS,
    JOINS_HISTORIES,
    JOINS_SETTLE_MS,
    /* index of the first of the statistics that count join requests by outcome (enum
     * admission_verdict); outcome 0 means no response */
    JOINS_VERDICTS,
    /* index of the first of the counters for each enum joins_fault */
    JOINS_INJECTED = JOINS_VERDICTS + ADMISSION_FAILED + 1,
};

enum {
    JOINS_MACHINES = 8, /* machines in one history, including dead and removed ones */
    JOINS_INVITATIONS = 48,
    JOINS_ETCDS = 256,
    JOINS_IN_FLIGHT_MAX = 1024,
    JOINS_LATE_MS = 8000, /* maximum delay of a message */
};

/* The process of a machine's etcd member, and the state of its warden. */
struct joins_member {
    bool running;
    uint64_t boot_ms; /* `running` is void if the machine has started again since */
    bool hung, stuck, from_image; /* effects of the faults `hang`, `stuck` and `image` */
    /* Milder effects of `stuck` and `hang`: the member responds, but accepts no entries,
     * or still claims the leadership that it had in `deposed_term`. */
    bool diverged;
    uint64_t deposed_term;
    /* When a diverged member last accepted an entry, and the last commit that it sees. */
    uint64_t accepted_ms, last_index;
    uint64_t firewalled_until_ms;
    uint64_t dead_voter_ms, outdated_voter_ms; /* see check_removals() */
    uint64_t image_era; /* last era in which the member was the sole voter */
    /* What the process was started with. `trusted` is a set of machines. */
    unsigned trusted;
    uint16_t version;
    bool isolated;
    bool stalled, leads; /* the warden's last verdicts */
    uint64_t revoked_ms; /* when it last trusted no removed node */
    struct plan_history history;
};

/* A simulated machine. A set of machines is a bit mask of their `bit` members. */
struct machine {
    struct joins *world;
    unsigned number, bit;
    char host[ROSTER_ADDRESS_SIZE], address[ROSTER_ADDRESS_SIZE];
    char actor[8];
    const char *name; /* node name that the machine asks for; need not be unique */
    struct key_pair key;
    /* the machine founded the cluster, or a node has granted its join request */
    bool admitted;
    bool running, dead;
    /* times of the machine's last start and of its next one */
    uint64_t boot_ms, start_ms;
    uint64_t behind_s;      /* how far the machine's wall clock is behind */
    uint64_t disk_fails_ms; /* disk writes fail until this time */
    unsigned unsaved_ticks; /* see check_removal_saved() */
    /* The route to each other machine is cut until this time. */
    uint64_t cut_ms[JOINS_MACHINES];
    /* When a roster last arrived from each machine; 0 if none has since the last
     * start. */
    uint64_t received_ms[JOINS_MACHINES];

    /* Sequence number of the last LINK_MEMBERSHIP from each machine. Like a real link,
     * the network drops such a message if a later one has overtaken it. */
    uint64_t last_sequence[JOINS_MACHINES];
    /* When this machine made its current request that each other machine drain. */
    uint64_t drain_requested_ms[JOINS_MACHINES];
    uint64_t written; /* number of the last block that the machine has written */

    struct membership membership;
    struct non_members non_members;
    /* value of membership.generation, the roster's change counter, when the sets `live`,
     * `removed`, `peers` and `wanted` were computed */
    uint64_t sets_generation;
    /* Sets of machines according to this machine's roster. `wanted` are those that should
     * be etcd members. */
    unsigned live, removed, peers, wanted;

    /* The roster and invitations files on the machine's disk. A length of 0 means that
     * the file does not exist. */
    size_t roster_len, invitations_len;
    char roster_text[ROSTER_TEXT_MAX], invitations_text[INVITATIONS_TEXT_MAX];
    struct admission_proofs saved_proofs;
    /* era (generation of the etcd cluster) that this machine is to bootstrap; 0 if
     * none */
    uint64_t bootstrap_era;

    /* The machine's etcd member. `version` is the installed etcd release, 305 for 3.5. */
    uint16_t version;
    struct joins_etcd *data;  /* etcd cluster whose data the member has; NULL if none */
    uint8_t voters;           /* number of voters, as last known to the member */
    uint64_t quorum_since_ms; /* since when the member has had quorum; 0 if it has none */
    struct joins_member member;
};

struct joins_etcd {
    uint64_t era;
    unsigned voters, learner; /* sets of machines */
    uint64_t commit_ms;       /* time of the last commit */
    bool learner_started, lock_stuck;
    bool learner_diverged;  /* the sole voter has returned to an image of this join */
    struct machine *leader; /* NULL if there is none */
    uint16_t version;       /* minimum etcd version that a new member needs */
    bool full, stalled;
    uint64_t term, commit_index;
};

/* An invitation to join the cluster, and how it was really used, against which the
 * inviting node's decisions on join requests are checked. */
struct joins_invitation {
    struct key_pair key;
    struct machine *inviter;
    uint64_t created_s; /* creation time, on the inviter's wall clock */
    bool used;
    struct public_key user;
};

struct joins_message {
    struct machine *from, *to;
    enum link_type type;
    uint64_t due_ms, sequence;
    uint8_t *bytes;
    size_t len;
};

/* A run of `tallyctl cluster remove` on machine `by`, which is NULL if there is none. */
struct joins_removal {
    struct machine *by, *target;
    uint64_t started_ms; /* in the future if the command is about to be repeated */
};

struct joins {
    struct joins_removal removal;
    uint64_t sequence; /* of the last message sent */
    struct rng rng;
    uint64_t now_ms, skipped_s;
    uint64_t *stats;
    bool has[JOINS_FAULT_COUNT]; /* enabled faults; all false after the fault phase */
    /* Overload, which follows some histories: members answer only the patient probes of
     * their own warden. If `leaderless`, their elections fail too. */
    bool starved, leaderless;
    bool small_database;  /* what all nodes report, unless their member is slow */
    bool has_remote_site; /* see joins_is_remote() */
    struct machine machine[JOINS_MACHINES];
    size_t invitation_count, etcd_count, in_flight_count;
    struct joins_invitation invitation[JOINS_INVITATIONS];
    struct joins_etcd etcd[JOINS_ETCDS];
    struct joins_message in_flight[JOINS_IN_FLIGHT_MAX];
    uint32_t founding_id; /* in the first roster that was granted; 0 until then */
};

/* Returns a pointer just past the last machine. */
static inline const struct machine *joins_end(const struct joins *w)
{
    return w->machine + JOINS_MACHINES;
}

/* ---- joins.c ---- */

/* Decides whether to inject a fault: returns true with probability 1/one_in if the fault
 * is enabled, and then counts it in the statistics. */
bool joins_inject(struct joins *w, enum joins_fault fault, uint64_t one_in);
struct membership_time joins_time(const struct machine *m);
/* Returns true if both machines are running and neither direction between them is cut. */
bool joins_can_reach(const struct machine *a, const struct machine *b);
/* Returns true if the machine is running and its own roster lists it as a live node. */
bool joins_is_node(const struct machine *m);
/* Returns NULL if no machine has this key. */
struct machine *joins_find(struct joins *w, const struct public_key *key);
/* If the machine's roster has changed, checks it and recomputes the sets derived from it.
 * Call after anything that may have changed the roster. */
void joins_refresh(struct machine *m);
/* Completes a join: writes the roster to the machine's disk and restarts the machine. */
void joins_install_roster(struct machine *m, const struct roster *roster);

/* ---- admin_actions.c ---- */

/* What a non-member received over one connection. The payload is valid until the next
 * joins_connect(). */
struct joins_reply {
    bool any; /* anything was received, even just a handshake message */
    struct link_message message; /* first message after the handshake; type 0 if none */
};
/* Connects to `to` from `host` and performs the handshake with `key`. Then sends
 * `request` as a LINK_JOIN, unless it is NULL. */
struct joins_reply joins_connect(struct machine *to, const struct key_pair *key,
                                 const char *host, const struct writer *request);
/* Has `from` introduce itself to `to`, which does not list it, and checks the outcome. */
void joins_introduce(struct machine *from, struct machine *to);
/* Performs the operator's random joins and removals for one tick of the fault phase. */
void joins_admin_tick(struct joins *w);
/* Removes the nodes that will never be reachable again, as `tallyctl status` advises. */
void joins_admin_remove_silent(struct joins *w);

/* ---- etcd_model.c ---- */

/* Advances the machine's etcd member by one tick. Returns the report that the node sends
 * to its peers. */
struct node_report joins_etcd_tick(struct machine *m);
/* Returns true if some node reports outdated information about etcd's voters, or has
 * unusable data. Then etcd_bootstrap_tick() may see no reason to act until ETCD_BOOTSTRAP_OUTAGE_MS has
 * passed. */
bool joins_etcd_has_stale_voters(const struct joins *w);

/* ---- check.c: a failed check ends the simulation ---- */

enum joins_cheat { CHEAT_NONE, CHEAT_COPY, CHEAT_FOREIGN, CHEAT_FORGED, CHEAT_STRANGER };

struct joins_attempt {
    struct joins_invitation *invitation;
    struct join_request request;
    enum joins_cheat cheat;
    const struct machine *from;
};

/* Checks that `next` is a valid successor of the machine's roster. Call before saving
 * it. */
void joins_check_next_roster(struct machine *m, const struct roster *next);
void joins_check_roster(const struct machine *m);
void joins_check_invitations(const struct machine *m);
/* Checks that the inviter's response to a join request is justified. */
void joins_check_admission(const struct joins_attempt *attempt,
                           const struct join_response *admission);
/* Checks that `target` has written nothing after `end`, the position at which it reported
 * to have stopped. */
void joins_check_drained(const struct joins_removal *removal, const struct position *end);
/* Checks that the machine is entitled to start a new era, that is, to bootstrap a new,
 * empty etcd cluster. Call before it does so. */
void joins_check_era(const struct machine *m);
/* Returns NULL if the cluster has converged to a healthy state. Otherwise returns a
 * description of a problem, and sets *number to the machine that has it. */
const char *joins_find_problem(const struct joins *w, unsigned *number);

/* Returns true if the machine is at another site than all others. */
bool joins_is_remote(const struct machine *m);

#endif
