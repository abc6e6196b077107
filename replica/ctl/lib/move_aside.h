/* replica/ctl/lib/move_aside.h: how people set a state directory aside, so that another one can take its place. */
#ifndef REPLICA_CTL_LIB_MOVE_ASIDE_H
#define REPLICA_CTL_LIB_MOVE_ASIDE_H
#include <limits.h>
#include <stdbool.h>

struct move_aside {
    char commands[4 * PATH_MAX]; /* for a shell, as they are to be typed */
    char folder[2 * PATH_MAX];   /* where the old files are then; likewise */
};

/* A plain folder gets another name. A link or a mount stays, and its files go into a folder in there: a mount cannot be renamed, and
 * without its link a state directory would be on another disk. */
void move_aside_find(const char *state_dir, struct move_aside *move_aside);
/* The log alone: its node keeps its key, and gets the counts from its peers. */
void move_aside_find_log(const char *state_dir, struct move_aside *move_aside);
/* True if a file of a state directory has the name of such a folder. */
bool move_aside_is_one(const char *name);

#endif
