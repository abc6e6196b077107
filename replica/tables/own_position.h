/* replica/tables/own_position.h: a place in this node's own history. */
#ifndef REPLICA_TABLES_OWN_POSITION_H
#define REPLICA_TABLES_OWN_POSITION_H
#include <stdbool.h>
#include <stdint.h>

/* This node's streams are counted from 1, in the order in which they were written. {0, 0}: before everything. */
struct own_place {
    uint64_t stream;
    uint64_t number; /* of the block */
};

static inline bool own_place_before(struct own_place a, struct own_place b)
{
    return a.stream < b.stream || (a.stream == b.stream && a.number < b.number);
}

#endif
