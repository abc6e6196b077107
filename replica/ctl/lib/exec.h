/* replica/ctl/lib/exec.h: runs a command of somebody's, who is to hear what happens at the node. */
#ifndef REPLICA_CTL_LIB_EXEC_H
#define REPLICA_CTL_LIB_EXEC_H
#include <stdbool.h>

enum { COMMAND_WHY_SIZE = 128 };

/* Run it, and wait for its end. It has this process's environment. here: the folder it runs in; "": where this process is.
 * Returns true if it ended with 0. why: else what happened, as "ended with 1". */
bool command_run(char *const *command, const char *here, char why[COMMAND_WHY_SIZE]);

#endif
