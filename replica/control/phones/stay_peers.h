/* replica/control/phones/stay_peers.h: Keeps a check-out or removal from missing the calls and
 * payments of an unreachable node.
 *
 * A peer *matters* if the phone has been used there. If the phone has never called, every peer that
 * takes calls matters. The first write then needs all members' agreement, which also delivers what
 * they have logged. If that fails, the request continues only if no peer that matters was absent. */
#ifndef REPLICA_CONTROL_PHONES_STAY_PEERS_H
#define REPLICA_CONTROL_PHONES_STAY_PEERS_H
#include "replica/control/phones/phone_request.h"

/* Returns true if a peer that matters has stopped responding. */
bool stay_peers_are_absent(const struct phone_request *r,
                           const struct stay_quota *billed);

/* Submits the first write of a stay's end, or refuses the request with a message that begins with
 * `refused`. Returns the handler's result. */
json_t *stay_peers_write(const struct phone_request *r, const struct stay_quota *billed,
                         struct msg_request write, const char *refused);

#endif
