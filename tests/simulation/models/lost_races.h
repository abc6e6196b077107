/* tests/simulation/models/lost_races.h: Checks the denials that a node logs for counts whose FINAL
 * number is above their max. Reports subtract each denial, so a count must have exactly one, with
 * its own amount and time, unless the node crashes or cannot write. */
#ifndef SIMULATION_MODELS_LOST_RACES_H
#define SIMULATION_MODELS_LOST_RACES_H
#include "tests/simulation/cluster/cluster.h"
#include "tests/simulation/idmap.h"

/* Zero-initialize it. */
struct lost_races {
    /* These map a request id to its numbers of responses, of DENIED ones, and of logged denials. */
    struct idmap responses, denied, logged;
    /* The oldest denial that each member has yet to log. */
    struct due_denial {
        struct id request;
        uint32_t stream;
        uint64_t by_block; /* the latest block that may hold it; 0 if none is due */
    } due[MEMBERS_MAX];
};

void sim_lost_races_clear(struct lost_races *races);
/* `count` is the request's only count, or NULL unless the member's current stream has it. */
void sim_lost_races_on_response(struct lost_races *races, const struct member *m,
                                const struct archived_count *count,
                                const struct msg_request *request,
                                const struct msg_response *response);
/* Checks a durable op, if it is a denial. */
void sim_lost_races_on_op(struct lost_races *races, const struct cluster *c,
                          const struct op *op);

#endif
