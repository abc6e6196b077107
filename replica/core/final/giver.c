/* replica/core/final/giver.c: The state table for the source of numbers
 * (replica/core/giver.h). */
#include "replica/core/giver.h"

#include <assert.h>
#include <string.h>

/* Transitions of a state that does not use etcd: every event is ignored. */
#define IGNORES_EVENTS(state)                                  \
    {                                                          \
        state, state, state, state, state, state, state, state \
    }
/* Transitions of a state in which etcd cannot be trusted: only a new epoch ends it. */
#define UNTIL_NEW_EPOCH(state)                                        \
    {                                                                 \
        GIVER_BEGINS, state, state, state, state, state, state, state \
    }

static const char new_epoch_remedy[] =
    "when etcd works again, run tallyctl epoch on one node; no number is given twice";

static const struct giver_row rows[] = {
    [GIVER_SELF] = {.name = "self",
                    .told = STATUS_FINAL,
                    .why = "",
                    .cure = "",
                    .next = IGNORES_EVENTS(GIVER_SELF)},
    [GIVER_EACH] = {.name = "each",
                    .told = STATUS_PROVISIONAL,
                    .why = "",
                    .cure = "",
                    .next = IGNORES_EVENTS(GIVER_EACH)},
    [GIVER_UPGRADE] =
        {.name = "upgrade",
         .told = STATUS_PROVISIONAL,
         .etcd = true,
         .why = "not all nodes have said that their version of Tally takes "
                "numbers from etcd",
         .cure = "upgrade the others, and start those that do not run; tallyctl "
                 "peers names them. One that is gone for good gets address = "
                 "none in tally.conf",
         .next = IGNORES_EVENTS(GIVER_UPGRADE)},
    [GIVER_BEGINS] =
        {.name = "begins",
         .told = STATUS_PROVISIONAL,
         .etcd = true,
         .why = "not all nodes have agreed to begin",
         .cure = "all nodes of the cluster have to run once; tallyctl peers tells "
                 "which one does not. One that is gone for good gets address = "
                 "none in tally.conf",
         .next = {[HEARD_EPOCH] = GIVER_BEGINS,
                  [HEARD_NUMBER] = GIVER_LOOKS,
                  [HEARD_OPEN] = GIVER_ETCD,
                  [HEARD_LATER] = GIVER_BEGINS,
                  [HEARD_LOST] = GIVER_LOST,
                  [HEARD_NOTHING] = GIVER_BEGINS,
                  [HEARD_OLDER] = GIVER_OLDER,
                  [HEARD_STRANGE] = GIVER_STRANGE}},
    [GIVER_LOOKS] = {.name = "looks",
                     .told = STATUS_PROVISIONAL,
                     .etcd = true,
                     .why =
                         "etcd has yet to say that it still has this cluster's numbers",
                     .cure = "wait: this node asks it",
                     .next = {[HEARD_EPOCH] = GIVER_BEGINS,
                              [HEARD_NUMBER] = GIVER_LOOKS,
                              [HEARD_OPEN] = GIVER_ETCD,
                              [HEARD_LATER] = GIVER_LOOKS,
                              [HEARD_LOST] = GIVER_LOST,
                              [HEARD_NOTHING] = GIVER_LOOKS,
                              [HEARD_OLDER] = GIVER_OLDER,
                              [HEARD_STRANGE] = GIVER_STRANGE}},
    [GIVER_ETCD] = {.name = "etcd",
                    .told = STATUS_FINAL,
                    .waits = true,
                    .etcd = true,
                    .why = "",
                    .cure = "",
                    .next = {[HEARD_EPOCH] = GIVER_BEGINS,
                             [HEARD_NUMBER] = GIVER_ETCD,
                             [HEARD_OPEN] = GIVER_ETCD,
                             [HEARD_LATER] = GIVER_LOOKS,
                             [HEARD_LOST] = GIVER_LOST,
                             [HEARD_NOTHING] = GIVER_AWAY,
                             [HEARD_OLDER] = GIVER_OLDER,
                             [HEARD_STRANGE] = GIVER_STRANGE}},
    [GIVER_AWAY] = {.name = "away",
                    .told = STATUS_PROVISIONAL,
                    .etcd = true,
                    .why = "etcd does not answer",
                    .cure =
                        "start it, or mend the way to it: tallyctl doctor looks at both",
                    .next = {[HEARD_EPOCH] = GIVER_BEGINS,
                             [HEARD_NUMBER] = GIVER_AWAY,
                             [HEARD_OPEN] = GIVER_ETCD,
                             [HEARD_LATER] = GIVER_LOOKS,
                             [HEARD_LOST] = GIVER_LOST,
                             [HEARD_NOTHING] = GIVER_AWAY,
                             [HEARD_OLDER] = GIVER_OLDER,
                             [HEARD_STRANGE] = GIVER_STRANGE}},
    [GIVER_LOST] = {.name = "lost",
                    .told = STATUS_PROVISIONAL,
                    .etcd = true,
                    .doubts = true,
                    .why = "etcd has lost what it knew of this cluster",
                    .cure = new_epoch_remedy,
                    .next = UNTIL_NEW_EPOCH(GIVER_LOST)},
    [GIVER_OLDER] =
        {.name = "older",
         .told = STATUS_PROVISIONAL,
         .etcd = true,
         .doubts = true,
         .why = "etcd was restored from an old copy, or started anew from one old member",
         .cure = new_epoch_remedy,
         .next = UNTIL_NEW_EPOCH(GIVER_OLDER)},
    [GIVER_STRANGE] = {.name = "strange",
                       .told = STATUS_PROVISIONAL,
                       .etcd = true,
                       .doubts = true,
                       .why = "etcd holds what no node of this cluster writes",
                       .cure = new_epoch_remedy,
                       .next = UNTIL_NEW_EPOCH(GIVER_STRANGE)},
};
static_assert(sizeof rows / sizeof *rows == GIVER_COUNT, "each state has a row");

const struct giver_row *giver_row(enum giver giver)
{
    assert(giver < GIVER_COUNT);
    return &rows[giver];
}

const struct giver_row *giver_find(const char *name)
{
    for (size_t i = 0; i < GIVER_COUNT; i++)
        if (strcmp(rows[i].name, name) == 0)
            return &rows[i];
    return NULL;
}
