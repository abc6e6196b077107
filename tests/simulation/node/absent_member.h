/* tests/simulation/node/absent_member.h: A part of `sim --stays`. A node has one member, which is
 * upgraded and downgraded, and whose read level the node forgets as it does in a restore. */
#ifndef SIMULATION_NODE_ABSENT_MEMBER_H
#define SIMULATION_NODE_ABSENT_MEMBER_H
#include <stdint.h>

/* Checks that corrections and check-outs are refused exactly if the member is known to be too
 * old, or if its level is unknown and nothing stored proves it. */
void absent_member_run(uint64_t seed);

#endif
