/* replica/ctl/lib/exec_user_command.h: Runs another program, such as the hook command of
 * tallyctl when and tallyctl watch. */
#ifndef REPLICA_CTL_LIB_EXEC_USER_COMMAND_H
#define REPLICA_CTL_LIB_EXEC_USER_COMMAND_H
#include <stdbool.h>

enum { EXEC_ERROR_SIZE = 128 };

/* Runs `argv` with this process's environment and waits for it to exit. It runs in `cwd`,
 * or in the current directory if that is "", and its standard output is the descriptor
 * `out`. Returns true if its exit status is 0; otherwise `error` describes the failure,
 * for example "exited with status 1". */
bool exec_command(char *const *argv, const char *cwd, int out,
                  char error[EXEC_ERROR_SIZE]);
/* Does the same for a command of /bin/sh, with the standard output of this process. */
bool exec_shell_command(const char *command, const char *cwd,
                        char error[EXEC_ERROR_SIZE]);

#endif
