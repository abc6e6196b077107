/* tests/unit/common/base/test_log.c: log lines as they arrive at the other end of standard error. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <pty.h>
#include <regex.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "common/base/err.h"
#include "common/base/log.h"

/* Packets keep the bounds of each write(2). */
static int other_end, real_stderr;
static char line[8 * LOG_LINE_MAX];

static void begin(void)
{
    int pair[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, pair), 0);
    other_end = pair[0];
    real_stderr = dup(STDERR_FILENO);
    dup2(pair[1], STDERR_FILENO);
    close(pair[1]);
    unsetenv("JOURNAL_STREAM");
}

/* Standard error, as it is now, goes to the journal. */
static void be_the_journal(void)
{
    char stream[64];
    struct stat st;

    cr_assert_eq(fstat(STDERR_FILENO, &st), 0);
    snprintf(stream, sizeof stream, "%ju:%ju", (uintmax_t)st.st_dev,
             (uintmax_t)st.st_ino);
    setenv("JOURNAL_STREAM", stream, 1);
}

static void end(void)
{
    dup2(real_stderr, STDERR_FILENO);
    close(other_end);
}

/* The next line, "" where there is none. */
static const char *written(void)
{
    ssize_t len = read(other_end, line, sizeof line - 1);

    line[len > 0 ? len : 0] = '\0';
    return line;
}

static bool like(const char *text, const char *pattern)
{
    regex_t regex;
    bool match;

    cr_assert_eq(regcomp(&regex, pattern, REG_EXTENDED | REG_NOSUB), 0);
    match = regexec(&regex, text, 0, NULL, 0) == 0;
    regfree(&regex);
    return match;
}

TestSuite(log, .init = begin, .fini = end);

Test(log, a_line_has_time_role_level_and_is_one_write)
{
    log_init("worker 2", LOG_LEVEL_INFO);
    log_warn("answer %d", 42);
    cr_expect(like(written(), "^[0-9]{4}-[0-9]{2}-[0-9]{2} [0-9]{2}:[0-9]{2}:[0-9]{2}"
                              "\\.[0-9]{3} worker 2: warn: answer 42\n$"),
              "%s", line);
    cr_expect_str_eq(written(), "");
}

Test(log, the_journal_gets_the_priority_and_no_time)
{
    be_the_journal();
    log_init("state", LOG_LEVEL_DEBUG);
    log_alarm("rot");
    cr_expect_str_eq(written(), "<1>state: rot\n");
    log_error("bad");
    cr_expect_str_eq(written(), "<3>state: bad\n");
    log_warn("odd");
    cr_expect_str_eq(written(), "<4>state: odd\n");
    log_info("so");
    cr_expect_str_eq(written(), "<6>state: so\n");
    log_debug("why");
    cr_expect_str_eq(written(), "<7>state: why\n");
}

/* systemd sets the variable for standard output, too, and a terminal's programs inherit it from the desktop. */
Test(log,
     a_line_that_does_not_go_to_the_journal_has_its_time_whatever_the_environment_says)
{
    static const char *const others[] = {"8:12345", "", ":", "8", "journal"};

    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        setenv("JOURNAL_STREAM", others[i], 1);
        log_init("state", LOG_LEVEL_INFO);
        log_info("here");
        cr_expect(like(written(), "^[0-9]{4}-[0-9 :.-]+ state: info: here\n$"), "%s: %s",
                  others[i], line);
    }
}

Test(log, lines_less_urgent_than_the_level_are_dropped)
{
    log_init("state", LOG_LEVEL_WARN);
    log_info("not this");
    log_warn("this");
    cr_expect(like(written(), "this"), "%s", line);
    cr_expect_str_eq(written(), "");
    log_set_level(LOG_LEVEL_ERROR);
    log_warn("not this any more");
    cr_expect_str_eq(written(), "");
    log_alarm("an alarm always");
    cr_expect(like(written(), "alarm always"));
}

Test(log, what_strangers_send_cannot_forge_lines_or_steer_terminals)
{
    be_the_journal();
    log_init("state", LOG_LEVEL_INFO);
    log_info("a\nb\r\x1b[31m\x7f\tc \xc3\xa4");
    cr_expect_str_eq(written(), "<6>state: a?b??[31m??c \xc3\xa4\n");
}

Test(log, a_long_line_is_cut_and_says_so)
{
    char text[2 * LOG_LINE_MAX];
    size_t fits = LOG_LINE_MAX - strlen("<6>state: \n");

    be_the_journal();
    log_init("state", LOG_LEVEL_INFO);
    memset(text, 'x', sizeof text);
    text[fits] = '\0';
    log_info("%s", text);
    cr_expect_eq(strlen(written()), LOG_LINE_MAX);
    cr_expect_str_eq(line + LOG_LINE_MAX - 4, "xxx\n");
    text[fits] = 'x';
    text[fits + 1] = '\0';
    log_info("%s", text);
    cr_expect_eq(strlen(written()), LOG_LINE_MAX);
    cr_expect_str_eq(line + LOG_LINE_MAX - 5, "x...\n");
}

Test(log, level_names_are_those_of_the_configuration)
{
    enum log_level level = LOG_LEVEL_ALARM;

    for (enum log_level i = LOG_LEVEL_ERROR; i <= LOG_LEVEL_DEBUG; i++) {
        cr_expect_eq(log_level_parse(log_level_name(i), &level), 0);
        cr_expect_eq(level, i);
    }
    cr_expect_eq(log_level_parse("alarm", &level), -1, "alarms cannot be turned off");
    cr_expect_eq(log_level_parse("", &level), -1);
    cr_expect_eq(log_level_parse("INFO", &level), 0);
    cr_expect_eq(level, LOG_LEVEL_INFO);
}

Test(log, one_kind_of_line_passes_once_a_second_and_then_counts_the_rest)
{
    struct log_limit limit = {0};
    uint64_t dropped = 99;
    char text[LOG_MORE_SIZE];

    cr_expect(log_limit_pass(&limit, 5000, &dropped));
    cr_expect_eq(dropped, 0);
    cr_expect_not(log_limit_pass(&limit, 5000, &dropped));
    cr_expect_not(log_limit_pass(&limit, 5999, &dropped));
    cr_expect(log_limit_pass(&limit, 6000, &dropped));
    cr_expect_eq(dropped, 2);
    cr_expect_str_eq(log_more(dropped, text), " (and 2 more since the last such line)");
    cr_expect_str_eq(log_more(0, text), "");
    cr_expect(log_limit_pass(&limit, 7000, &dropped));
    cr_expect_eq(dropped, 0);
}

Test(log, a_system_calls_error_is_logged_once_and_becomes_a_value)
{
    be_the_journal();
    log_init("state", LOG_LEVEL_INFO);
    errno = EACCES;
    cr_expect_eq(err_errno("open", "/x/y"), ERR_IO);
    cr_expect_str_eq(written(), "<3>state: cannot open /x/y: Permission denied\n");
    errno = ENOENT;
    cr_expect_eq(err_errno("open", "/x"), ERR_NOT_FOUND);
    errno = EEXIST;
    cr_expect_eq(err_errno("open", "/x"), ERR_EXISTS);
    errno = ENOMEM;
    cr_expect_eq(err_errno("open", "/x"), ERR_MEMORY);
    for (int i = 0; i < 3; i++)
        cr_expect(like(written(), "cannot open /x: "));
}

Test(log, a_full_disk_is_left_to_whoever_retries_to_be_logged)
{
    log_init("state", LOG_LEVEL_DEBUG);
    errno = ENOSPC;
    cr_expect_eq(err_errno("write", "/x"), ERR_FULL);
    errno = EDQUOT;
    cr_expect_eq(err_errno("write", "/x"), ERR_FULL);
    cr_expect_str_eq(written(), "");
}

Test(log, every_error_has_a_name_of_its_own)
{
    for (enum err a = ERR_OK; a <= ERR_MEMORY; a++) {
        cr_expect_str_neq(err_name(a), err_name((enum err)99));
        for (enum err b = ERR_OK; b < a; b++)
            cr_expect_str_neq(err_name(a), err_name(b));
    }
}

/* ---- whoever reads the log does not read ---- */

/* Standard error becomes this file. The other end does not block. */
static void log_to(int fd, int reader)
{
    cr_assert_geq(dup2(fd, STDERR_FILENO), 0);
    close(fd);
    close(other_end);
    other_end = reader;
    fcntl(reader, F_SETFL, O_NONBLOCK);
    be_the_journal();
    log_init("state", LOG_LEVEL_INFO);
    log_never_wait();
}

static void log_to_pipe(void)
{
    int ends[2];

    cr_assert_eq(pipe(ends), 0);
    log_to(ends[1], ends[0]);
}

/* Write lines until one is dropped, and two more. A wait would end in the test's time limit. */
static uint64_t fill(void)
{
    uint64_t lines = 0;

    for (; log_dropped() == 0; lines++)
        log_info("line %d", (int)lines);
    log_info("lost");
    log_info("lost");
    cr_expect_eq(log_dropped(), 3);
    return lines - 1;
}

/* All that is there to be read. */
static uint64_t count_lines(char *last, size_t size)
{
    uint64_t lines = 0;
    size_t len = 0;
    char c;

    while (read(other_end, &c, 1) == 1) {
        if (len < size - 1)
            last[len++] = c;
        if (c != '\n')
            continue;
        last[len] = '\0';
        len = 0;
        lines++;
    }
    return lines;
}

static void expect_gap_told(void)
{
    char last[LOG_LINE_MAX + 1];
    uint64_t written = fill();

    cr_expect_eq(count_lines(last, sizeof last), written);
    log_info("again");
    cr_expect_eq(count_lines(last, sizeof last), 2);
    cr_expect_str_eq(last, "<6>state: again\n");
    cr_expect_eq(log_dropped(), 3);
}

Test(log, a_full_pipe_drops_lines_and_the_next_one_that_fits_says_how_many, .timeout = 20)
{
    log_to_pipe();
    expect_gap_told();
}

Test(log, a_socket_that_nobody_reads_does_the_same, .timeout = 20)
{
    int ends[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    log_to(ends[1], ends[0]);
    expect_gap_told();
}

Test(log, a_stopped_terminal_does_not_stop_the_process, .timeout = 20)
{
    int terminal, ours;

    cr_assert_eq(openpty(&ours, &terminal, NULL, NULL, NULL), 0);
    cr_assert_eq(tcflow(terminal, TCOOFF), 0);
    log_to(terminal, ours);
    log_info("lost");
    cr_expect_eq(log_dropped(), 1);
    cr_assert_eq(tcflow(STDERR_FILENO, TCOON), 0);
    log_info("again");
    cr_expect(like(written(), "1 log lines were dropped"), "%s", line);
    cr_expect_eq(log_dropped(), 1);
}

Test(log, others_who_use_the_same_file_go_on_waiting_for_it)
{
    log_to_pipe();
    cr_expect_eq(fcntl(STDERR_FILENO, F_GETFL) & O_NONBLOCK, 0);
}

Test(log, a_reader_that_has_gone_ends_nobody)
{
    log_to_pipe();
    close(other_end);
    other_end = -1;
    log_info("lost");
    cr_expect_eq(log_dropped(), 1);
}

Test(log, lines_that_other_processes_drop_are_counted_too)
{
    pid_t child;

    log_to_pipe();
    fill();
    child = fork();
    if (child == 0) {
        log_info("lost");
        _exit(0);
    }
    cr_assert_eq(waitpid(child, NULL, 0), child);
    cr_expect_eq(log_dropped(), 4);
}
