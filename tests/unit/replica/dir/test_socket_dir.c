/* tests/unit/replica/dir/test_socket_dir.c: which folders are fit for the socket of a group, and that nothing else is touched. */
#include "replica/dir/socket_dir.h"

#include <criterion/criterion.h>
#include <grp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/base/log.h"
#include "tests/lib/temp_dir.h"

static char folder[TEMP_DIR_MAX];
static struct conf conf;
static struct conf_error error;

static void init(void)
{
    log_init("test", LOG_LEVEL_NONE);
    temp_dir_enter(folder);
    cr_assert_eq(chmod(".", 0755), 0);
    /* A group that this process is in, whoever runs the tests. */
    snprintf(conf.programs.group, sizeof conf.programs.group, "%s",
             getgrgid(getegid())->gr_name);
    strcpy(conf.path, "/tally.conf");
}

static void fini(void)
{
    temp_dir_remove(folder);
}

TestSuite(programs_folder, .init = init, .fini = fini);

static void at(const char *path)
{
    snprintf(conf.programs.socket, sizeof conf.programs.socket, "%s/%s", folder, path);
}

static void expect_unfit(const char *path, const char *said)
{
    at(path);
    cr_expect_eq(socket_dir_check(&conf, &error), ERR_REFUSED, "%s", path);
    cr_expect_not_null(strstr(error.text, said), "%s: %s", path, error.text);
    cr_expect_eq(socket_dir_create(&conf.programs, "", &error), ERR_REFUSED, "%s", path);
}

static mode_t mode_of(const char *path)
{
    struct stat st;

    cr_assert_eq(stat(path, &st), 0);
    return st.st_mode & 07777;
}

static void make_socket(const char *path)
{
    struct sockaddr_un addr = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);

    snprintf(addr.sun_path, sizeof addr.sun_path, "%s", path);
    cr_assert_eq(bind(fd, (struct sockaddr *)&addr, sizeof addr), 0);
    close(fd);
}

Test(programs_folder, a_missing_one_is_made_for_the_group_whatever_the_umask)
{
    at("run/web/socket");
    umask(0077);
    cr_assert_eq(socket_dir_check(&conf, &error), ERR_OK, "%s", error.text);
    cr_expect_neq(access("run", F_OK), 0);
    cr_assert_eq(socket_dir_create(&conf.programs, "", &error), ERR_OK);
    cr_expect_eq(mode_of("run"), 0755);
    cr_expect_eq(mode_of("run/web"), 02750);
    make_socket("run/web/socket");
    cr_assert_eq(socket_dir_check_socket(&conf.programs, &error), ERR_OK);
    /* And once more, as after a restart. */
    cr_expect_eq(socket_dir_check(&conf, &error), ERR_OK, "%s", error.text);
    cr_expect_eq(socket_dir_create(&conf.programs, "", &error), ERR_OK);
}

Test(programs_folder, one_that_others_may_write_to_is_refused)
{
    cr_assert_eq(mkdir("open", 0700), 0);
    cr_assert_eq(chmod("open", 0770), 0);
    expect_unfit("open/socket", "open: others than its owner may write to it");
    cr_assert_eq(chmod("open", 0777), 0);
    expect_unfit("open/inner/socket", "open: everybody may write to it");
    cr_assert_eq(chmod("open", 01777), 0);
    at("open/inner/socket");
    cr_expect_eq(socket_dir_create(&conf.programs, "", &error), ERR_OK);
}

Test(programs_folder, one_that_the_group_cannot_reach_is_refused)
{
    cr_assert_eq(mkdir("state", 0700), 0);
    expect_unfit("state/web/socket", "state: only its owner may enter it");
}

Test(programs_folder, one_that_was_there_is_left_as_it_is)
{
    cr_assert_eq(mkdir("old", 0755), 0);
    at("old/socket");
    cr_expect_eq(socket_dir_create(&conf.programs, "", &error), ERR_REFUSED);
    cr_expect_eq(mode_of("old"), 0755);
    strcpy(conf.programs.socket, "/socket");
    cr_expect_eq(socket_dir_check(&conf, &error), ERR_REFUSED);
    cr_expect_eq(socket_dir_create(&conf.programs, "", &error), ERR_REFUSED);
}

Test(programs_folder, links_are_not_followed)
{
    cr_assert_eq(mkdir("real", 0755), 0);
    cr_assert_eq(symlink("real", "link"), 0);
    expect_unfit("link/web/socket", "link: it is no folder, or a symbolic link");
    cr_expect_neq(access("real/web", F_OK), 0);
}

Test(programs_folder, a_file_in_the_socket_s_place_is_not_removed)
{
    temp_file_write("file", "x", 1, 0600);
    cr_assert_eq(mkdir("web", 0750), 0);
    cr_assert_eq(chmod("web", 02750), 0);
    cr_assert_eq(rename("file", "web/socket"), 0);
    expect_unfit("web/socket", "something else than a socket");
}

Test(programs_folder, a_group_that_there_is_not_is_refused)
{
    at("web/socket");
    strcpy(conf.programs.group, "no-such-group");
    cr_expect_eq(socket_dir_check(&conf, &error), ERR_NOT_FOUND);
    cr_expect_not_null(strstr(error.text, "addgroup --system no-such-group"), "%s",
                       error.text);
}

Test(programs_folder, without_a_group_there_is_nothing_to_check)
{
    conf.programs.group[0] = '\0';
    cr_expect_eq(socket_dir_check(&conf, &error), ERR_OK);
}
