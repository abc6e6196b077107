/* tests/unit/common/base/test_std_fds.c: Tests starting a program with stdin, stdout and
 * stderr closed. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/std_fds.h"

/* Calls `run` in a child process, because Criterion needs its own standard descriptors.
 * Returns the child's exit code, or -1 if a signal killed it. */
static int in_child(int (*run)(void))
{
    int status = 0;
    pid_t child = fork();

    if (child == 0)
        _exit(run());
    cr_assert_eq(waitpid(child, &status, 0), child);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static int check_with_fds_closed(void)
{
    char byte;

    for (int fd = 0; fd <= STDERR_FILENO; fd++)
        close(fd);
    std_fds_ensure_open();
    if (open("/dev/null", O_RDONLY) <= STDERR_FILENO)
        return 1;
    if (read(STDIN_FILENO, &byte, 1) != 0)
        return 2;
    return write(STDOUT_FILENO, "x", 1) == -1 && errno == EBADF ? 0 : 3;
}

Test(std_fds, closed_descriptors_are_reopened_so_that_no_other_file_gets_their_numbers)
{
    cr_expect_eq(in_child(check_with_fds_closed), 0);
}

static int check_with_fds_open(void)
{
    int before = open("/dev/null", O_RDONLY);

    close(before);
    std_fds_ensure_open();
    return open("/dev/null", O_RDONLY) == before ? 0 : 1;
}

Test(std_fds, open_descriptors_are_left_alone)
{
    cr_expect_eq(in_child(check_with_fds_open), 0);
}
