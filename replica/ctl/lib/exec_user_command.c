#include "replica/ctl/lib/exec_user_command.h"

#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

bool exec_command(char *const *argv, const char *cwd, char error[EXEC_ERROR_SIZE])
{
    posix_spawn_file_actions_t actions;
    pid_t pid;
    int status, failed = posix_spawn_file_actions_init(&actions);

    if (failed == 0 && cwd[0] != '\0')
        failed = posix_spawn_file_actions_addchdir_np(&actions, cwd);
    if (failed == 0)
        failed = posix_spawnp(&pid, argv[0], &actions, NULL, argv, environ);
    posix_spawn_file_actions_destroy(&actions);
    if (failed != 0)
        snprintf(error, EXEC_ERROR_SIZE, "cannot be run: %s", strerror(failed));
    else if (waitpid(pid, &status, 0) < 0)
        snprintf(error, EXEC_ERROR_SIZE, "cannot be waited for");
    else if (WIFSIGNALED(status))
        snprintf(error, EXEC_ERROR_SIZE, "was killed by signal %d", WTERMSIG(status));
    else if (WEXITSTATUS(status) != 0)
        snprintf(error, EXEC_ERROR_SIZE, "exited with status %d", WEXITSTATUS(status));
    else
        return true;
    return false;
}
