/* replica/ctl/cmd/cluster/merge/prefix_check.h: Decides whether a site's phones can be merged under a prefix, or
 * without one. No I/O. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_PREFIX_CHECK_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_PREFIX_CHECK_H
#include "replica/ctl/cmd/cluster/merge/site_phones.h"

enum prefix_problem {
    PREFIX_OK,
    PREFIX_MISSING, /* The PBX has one, but the merge has none, and an earlier phone lacks it. */
    /* Only the last caller's name suggests that, as with b-201 and 201. It does not refuse a merge. */
    PREFIX_SUSPECTED,
    PREFIX_UNTESTED, /* The log has no call of a phone. */
    PREFIX_LAST_CALL, /* The last call lacked it, so the next would be billed to the other site. */
    /* A phone was checked out while it had calls under both names. That check-out billed one name,
     * but would end the stay of both. */
    PREFIX_CHECK_OUT,
    /* A name is a phone number, which is stored in its international form. The dialplan puts the
     * prefix before the PBX's own spelling, which may differ. */
    PREFIX_NUMBER,
    /* The site counts named phones without the rules, so any other name may be a phone or not. */
    PREFIX_UNDECIDED,
};

struct prefix_finding {
    enum prefix_problem problem;
    const struct site_phone *phone; /* an example, or NULL */
};

static inline bool prefix_refuses(struct prefix_finding finding)
{
    return finding.problem != PREFIX_OK && finding.problem != PREFIX_SUSPECTED;
}

/* Gets TALLY_SITE at the last call, or "". Only the outbound rules store it. Returns false, and leaves
 * `site` unchanged, if there has been no call. */
bool prefix_of_site(const struct site_phones *phones, char site[SITE_PREFIX_SIZE]);
/* Gets the prefix that only the last caller's name suggests, as b-201 does beside 201. Returns false
 * if there is none. */
bool prefix_suggested(const struct site_phones *phones, char prefix[SITE_PREFIX_SIZE]);
/* `prefix` is that of the merge, or "". `later` has the events that the machine has logged since
 * it joined, or is NULL before that. */
struct prefix_finding prefix_check(const struct site_phones *former,
                                   const struct site_phones *later, const char *prefix);

#endif
