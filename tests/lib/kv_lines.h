/* tests/lib/kv_lines.h: requests to a store of keys and values, and its answers, as lines of text. So the same lines can be
 * given to a real etcd and to a simulated one, and their answers compared as text.
 *
 * One request a line, words with one blank between them. Numbers are decimal. Keys and values are hex, "-" if empty.
 *   txn COMPARE... then OP... else OP...
 *     COMPARE  at KEY VERSION          the key was put so often; 0: it does not exist
 *              is KEY VALUE            the key exists and has this value
 *     OP       put KEY VALUE LEASE     0: no lease
 *              get KEY REVISION        0: as of this transaction
 *              all KEY REVISION AFTER LIMIT
 *              del KEY                 all keys that begin with KEY
 *   grant SECONDS                      a lease
 *   members                            the store's members
 * LEASE is 1 for the first lease that was granted to this program, 2 for the second. Other numbers name no lease.
 *
 * One answer a line:
 *   then REVISION RESULT...            the comparisons held
 *   else REVISION RESULT...            they did not
 *     RESULT   | and for each key found: KEY VALUE CREATED CHANGED VERSION; then "more" if the limit left some out.
 *              Each op has a result. That of a put or del is a "|" alone.
 *   lease REVISION LEASE
 *   members MEMBER...                  1 for the first id that this program heard of, 2 for the second; the lowest first
 *   compacted, too-many, lease-gone, refused or unknown
 *
 * Example:
 *   txn at 61 0 then put 61 6263 0 all - 0 - 1 else get 61 0
 *   then 2 | | 61 6263 2 2 1 */
#ifndef TESTS_LIB_KV_LINES_H
#define TESTS_LIB_KV_LINES_H
#include <stdio.h>

#include "replica/core/kv.h"

enum {
    KV_LINES_OPS = 2 * KV_OPS_MAX, /* of each list: more than a store takes */
    KV_LINES_LEASES = 65536,
    KV_LINES_MEMBERS = 64,
};

/* Zero-initialised before the first line; large, so not for the stack. */
struct kv_lines {
    struct kv_request
        request; /* the last line's: it points into this struct and into the line */
    struct kv_compare compares[KV_LINES_OPS];
    struct kv_op then[KV_LINES_OPS], otherwise[KV_LINES_OPS];
    uint64_t leases[KV_LINES_LEASES]; /* the store's ids */
    size_t lease_count;
    uint64_t
        members[KV_LINES_MEMBERS]; /* the store's ids, in the order of their appearance */
    size_t member_count;
};

/* Read a line into lines->request. The line is changed, and must live as long as the request. Returns false if it is none. */
bool kv_lines_read(struct kv_lines *lines, char *line);

/* Write the answer to the last request as a line. */
void kv_lines_write(struct kv_lines *lines, const struct kv_response *answer, FILE *out);

#endif
