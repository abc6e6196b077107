/* tests/unit/common/base/test_std_fds.c: a program that is started without its standard files. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/std_fds.h"

/* In a process of its own, because Criterion needs these files. Returns the exit code. */
static int in_child(int (*run)(void))
{
    int status = 0;
    pid_t child = fork();

    if (child == 0)
        _exit(run());
    cr_assert_eq(waitpid(child, &status, 0), child);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static int open_without_files(void)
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

Test(standard, files_that_are_missing_are_filled_so_that_no_other_file_gets_their_number)
{
    cr_expect_eq(in_child(open_without_files), 0);
}

static int keep_files(void)
{
    int before = open("/dev/null", O_RDONLY);

    close(before);
    std_fds_ensure_open();
    return open("/dev/null", O_RDONLY) == before ? 0 : 1;
}

Test(standard, files_that_are_there_are_left_alone)
{
    cr_expect_eq(in_child(keep_files), 0);
}
