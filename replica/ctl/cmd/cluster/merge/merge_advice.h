/* replica/ctl/cmd/cluster/merge/merge_advice.h: Explains why a merge cannot begin, and prints the commands that
 * complete it, both before the join and after it. None of them names a prefix that the cluster uses. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_ADVICE_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_ADVICE_H
#include "replica/ctl/cmd/cluster/merge/former_log.h"
#include "replica/ctl/cmd/cluster/merge/prefix_check.h"
#include "replica/ctl/cmd/cluster/merge/used_prefixes.h"
#include "replica/engine/membership/invitation.h"

struct merge_advice {
    const struct former_log *log;         /* with the options of the merge */
    const struct invitation_token *token; /* NULL once the node has joined */
    const struct site_phones *phones;     /* of that log */
    const struct used_prefixes *used;
    char site[SITE_PREFIX_SIZE]; /* TALLY_SITE at the machine's last call, or "" */
    /* The cluster has taken `site` since the invitation, so its phones with it were not compared. */
    bool is_site_uncompared;
    struct prefix_finding finding;
    size_t shared; /* the number of phones that both sides have */
};

/* Returns true if the cluster uses the prefix that the merge has, or that it lacks. */
bool merge_advice_is_prefix_used(const struct merge_advice *advice);
/* Prints what is wrong with the prefix, or doubtful. Returns true if that refuses the merge. */
bool merge_advice_print_problem(const struct merge_advice *advice);
/* Prints the ways to continue a refused merge. */
void merge_advice_print_choices(const struct merge_advice *advice);

#endif
