/* replica/ctl/lib/move_aside_state_dir.h: Composes the shell commands with which an operator moves
 * a state directory out of the way, so that a new one can replace it. Nothing is moved
 * here. */
#ifndef REPLICA_CTL_LIB_MOVE_ASIDE_STATE_DIR_H
#define REPLICA_CTL_LIB_MOVE_ASIDE_STATE_DIR_H
#include <limits.h>
#include <stdbool.h>

struct move_aside {
    char commands[4 * PATH_MAX]; /* the shell command line to show to the operator */
    /* the directory that the old files end up in, quoted for the shell */
    char destination[2 * PATH_MAX];
};

/* Plans how to move the whole state directory aside. A plain directory is renamed. A
 * mount point or symlink stays, and its contents move into a subdirectory: a mount point
 * cannot be renamed, and without the symlink the new state directory would be on another
 * disk. */
void move_aside_plan(const char *state_dir, struct move_aside *plan);
/* Plans how to move only the log aside. The node then keeps its key and recovers the
 * counts from its peers. */
void move_aside_plan_log(const char *state_dir, struct move_aside *plan);
/* Returns true if `name`, an entry of a state directory, is one that move_aside_plan()
 * picks for a subdirectory: "old", "old2", and so on. */
bool move_aside_is_destination(const char *name);

#endif
