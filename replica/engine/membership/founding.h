/* replica/engine/membership/founding.h: The founding id, which distinguishes clusters that were
 * founded with the same key. No I/O.
 *
 * A machine that is reset to an image from before its cluster keeps its key, and may keep its
 * cluster id. So it draws a random founding id when it admits its first node, and stores the id in
 * the upper bits of that node's join order. Every later node gets the highest order plus one, and
 * so inherits the id, even from version 0.12.0. The id is 0 in a cluster that version 0.12.0 has
 * founded, or that was adopted from tally.conf. */
#ifndef REPLICA_ENGINE_MEMBERSHIP_FOUNDING_H
#define REPLICA_ENGINE_MEMBERSHIP_FOUNDING_H
#include "replica/engine/membership/invitation.h"

/* At this offset, the response to LINK_INVENTORY (join_msg.h) has the inviting node's founding id
 * as a u32. It is empty if that node has no roster, or runs version 0.12.0. */
#define JOIN_OFFSET_FOUNDING (UINT64_C(1) << 41)

/* `roster` must not be empty. */
uint32_t founding_id(const struct roster *roster);
/* Returns the join order for the node that a machine without a roster admits first, with the
 * invitation `key`. `list` holds that machine's invitations. */
uint32_t founding_first_order(const struct invitations *list,
                              const struct public_key *key);

#endif
