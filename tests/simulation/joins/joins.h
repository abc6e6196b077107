/* tests/simulation/joins/joins.h: histories of `sim --joins`: machines that invite, join and remove each other, and begin etcd anew.
 * They run replica/membership/. Disks, clocks, the network, people and etcd are simulated.
 *   joins.c         the history, the machines and the network
 *   admin_actions.c  invitations, applications and removals
 *   etcd_model.c    a model of etcd and of the warden
 *   check.c   what is promised */
#ifndef SIMULATION_JOINS_JOINS_H
#define SIMULATION_JOINS_JOINS_H
#include "replica/membership/non_members.h"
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
    X(break_off, "a join breaks off")                                               \
    X(cheat, "a stranger, a copy, a foreign log or a forged proof applies")         \
    X(reuse, "a machine applies with an invitation that was used, or is long past") \
    X(wipe, "a member of etcd loses its data")                                      \
    X(full, "etcd's database is full")                                              \
    X(upgrade, "a machine gets a newer etcd")
#define JOINS_FAULT(name, text) JOINS_##name,
enum joins_fault { JOINS_FAULTS(JOINS_FAULT) JOINS_FAULT_COUNT };

/* Places in sim_result.figure. */
enum joins_figure {
    JOINS_MESSAGES,
    JOINS_ENTRIES,
    JOINS_FAREWELLS,
    JOINS_ERAS,
    JOINS_HISTORIES,
    JOINS_SETTLE_MS,
    JOINS_VERDICTS, /* by enum admission_verdict; 0: no answer */
    JOINS_STRUCK = JOINS_VERDICTS + ADMISSION_FAILED + 1, /* by enum joins_fault */
};

enum {
    JOINS_MACHINES = 8, /* in one history, the dead and the removed ones included */
    JOINS_INVITATIONS = 48,
    JOINS_ETCDS = 256,
    JOINS_FLIGHTS = 1024,
    JOINS_LATE_MS = 8000, /* the longest way of a message */
};

/* A set of machines is an unsigned, with a bit for each. */
struct machine {
    struct joins *world;
    unsigned number, bit;
    char host[ROSTER_ADDRESS_SIZE], address[ROSTER_ADDRESS_SIZE];
    char actor[8];
    const char *name; /* that it wishes for */
    struct key_pair key;
    bool admitted; /* it began the cluster, or a node has granted its application */
    bool runs, dead;
    uint64_t boot_ms, start_ms;        /* its last start, and its next one */
    uint64_t behind_s;                 /* its wall clock is late by so much */
    uint64_t disk_fails_ms;            /* until then */
    uint64_t cut_ms[JOINS_MACHINES];   /* the way to each machine, until then */
    uint64_t heard_ms[JOINS_MACHINES]; /* when this run last took a list of each */

    struct membership council;
    struct non_members guests;
    uint64_t followed;                     /* council.changes, as of the next four */
    unsigned live, removed, peers, wanted; /* by its list; wanted: as members of etcd */

    /* Its disk. A length of 0: there is no such file. */
    size_t roster_len, invitations_len;
    char roster_text[ROSTER_TEXT_MAX], invitations_text[INVITATIONS_TEXT_MAX];
    uint64_t founds; /* the era that it may begin */

    /* Its member of etcd. */
    uint16_t version;
    struct joins_etcd *data; /* NULL: it has none */
    uint8_t voters;          /* when it last knew */
    uint64_t works_ms;       /* since when it works; 0: it does not */
};

struct joins_etcd {
    uint64_t era;
    unsigned voters;
    uint16_t version; /* the least that a new member needs */
    bool full;
};

/* An invitation, and what has really become of it. */
struct joins_invitation {
    struct key_pair key;
    struct machine *inviter;
    uint64_t made_s; /* by the inviter's clock */
    bool used;
    struct public_key user;
};

struct joins_flight {
    struct machine *from, *to;
    uint64_t due_ms;
    uint8_t *bytes;
    size_t len;
};

struct joins {
    struct rng rng;
    uint64_t now_ms, skipped_s;
    uint64_t *figure;
    bool has[JOINS_FAULT_COUNT]; /* all false once faults have ended */
    struct machine machine[JOINS_MACHINES];
    size_t invitation_count, etcd_count, flight_count;
    struct joins_invitation invitation[JOINS_INVITATIONS];
    struct joins_etcd etcd[JOINS_ETCDS];
    struct joins_flight flight[JOINS_FLIGHTS];
};

/* Behind the last machine. */
static inline const struct machine *joins_end(const struct joins *w)
{
    return w->machine + JOINS_MACHINES;
}

/* ---- joins.c ---- */

/* True in one of `of` cases, if the history has this fault. It is counted then. */
bool joins_strikes(struct joins *w, enum joins_fault fault, uint64_t of);
struct membership_time joins_time(const struct machine *m);
/* True if both run, and neither way between them is cut. */
bool joins_reach(const struct machine *a, const struct machine *b);
/* True if it runs, and its own list has it as a live node. */
bool joins_is_node(const struct machine *m);
/* Returns NULL if no machine has this key. */
struct machine *joins_find(struct joins *w, const struct public_key *key);
/* Call this after anything that may have changed the machine's list. */
void joins_follow(struct machine *m);
/* Write this list to the machine's disk, and start the machine again. */
void joins_enter(struct machine *m, const struct roster *roster);

/* ---- admin_actions.c ---- */

/* What a guest got over one connection. The payload is good until the next call. */
struct joins_reply {
    bool any;                    /* even a HELLO */
    struct link_message message; /* type 0: none */
};
/* Greet `to` under this key, and send LINK_JOIN if there is an application. */
struct joins_reply joins_visit(struct machine *to, const struct key_pair *key,
                               const char *host, const struct writer *application);
/* What people do in one turn while there are faults. */
void joins_people_turn(struct joins *w);
/* Remove the nodes that will never be heard, as tallyctl status advises. */
void joins_people_tidy(struct joins *w);

/* ---- etcd_model.c ---- */

/* One turn of the machine's member. Returns what the node reports. */
struct node_report joins_etcd_turn(struct machine *m);
/* True if a node reports voters that are out of date. The steward may then see no cause, and waits for ETCD_BOOTSTRAP_OUTAGE_MS. */
bool joins_etcd_misleads(const struct joins *w);

/* ---- check.c: these end the history if a promise is broken ---- */

enum joins_cheat { CHEAT_NONE, CHEAT_COPY, CHEAT_FOREIGN, CHEAT_FORGED, CHEAT_STRANGER };

struct joins_try {
    struct joins_invitation *invitation;
    struct join_request application;
    enum joins_cheat cheat;
    const struct machine *from;
};

/* Before the machine saves this list. */
void joins_check_next(struct machine *m, const struct roster *next);
void joins_check_roster(const struct machine *m);
void joins_check_invitations(const struct machine *m);
/* After the inviter has answered. */
void joins_check_admission(const struct joins_try *try,
                           const struct join_response *admission);
/* Before the machine begins an era. */
void joins_check_era(const struct machine *m);
/* Returns NULL if all is as it has to be without faults, else what is not, and at which machine. */
const char *joins_unsettled(const struct joins *w, unsigned *number);

#endif
