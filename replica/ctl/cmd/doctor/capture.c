/* replica/ctl/cmd/doctor/capture.c: Captures the output of a command for a check. */
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "replica/ctl/cmd/doctor/doctor.h"

int doctor_capture(const char *script, const char *arg, char **output)
{
    char *const argv[] = {"sh", "-c", (char *)script, (char *)arg, NULL};
    posix_spawn_file_actions_t actions;
    FILE *file = tmpfile();
    size_t size = 0;
    int status, code = -1;
    pid_t pid;

    *output = NULL;
    if (file == NULL)
        return -1;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, fileno(file), STDOUT_FILENO);
    if (posix_spawn(&pid, "/bin/sh", &actions, NULL, argv, environ) == 0 &&
        waitpid(pid, &status, 0) == pid && WIFEXITED(status))
        code = WEXITSTATUS(status);
    posix_spawn_file_actions_destroy(&actions);
    rewind(file);
    if (code == 0 && getdelim(output, &size, '\0', file) < 0) {
        free(*output);
        *output = NULL;
        code = -1;
    }
    fclose(file);
    return code;
}

void doctor_copy_line(char *to, size_t size, const char *line)
{
    size_t len = 0;

    for (; len < size - 1 && strchr("\r\n", line[len]) == NULL; len++)
        to[len] = (char)(line[len] >= ' ' && line[len] <= '~' ? line[len] : '?');
    to[len] = '\0';
}

void doctor_copy_slice(char *to, size_t size, struct slice text)
{
    doctor_copy_line(to, text.len < size ? text.len + 1 : size, text.at);
}

const char *doctor_after_prefix(const char *text, const char *prefix)
{
    for (const char *at = text; at != NULL; at = strchr(at, '\n')) {
        at += strspn(at, " \n");
        if (strncmp(at, prefix, strlen(prefix)) == 0)
            return at + strlen(prefix);
    }
    return NULL;
}

unsigned long doctor_number_after(const char *text, const char *label)
{
    const char *found = strstr(text, label);

    return found != NULL ? strtoul(found + strlen(label), NULL, 10) : 0;
}
