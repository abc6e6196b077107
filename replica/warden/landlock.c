#include "replica/warden/landlock.h"

#include <fcntl.h>
#include <linux/landlock.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <unistd.h>

/* All rights of Landlock's first version. */
#define ALL_RIGHTS  ((LANDLOCK_ACCESS_FS_MAKE_SYM << 1) - 1)
#define FILE_RIGHTS (LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_EXECUTE)

/* A path that is not there needs no rule. */
static bool allow(int rules, const char *path, uint64_t rights)
{
    const struct landlock_path_beneath_attr rule = {
        .allowed_access = rights, .parent_fd = open(path, O_PATH | O_CLOEXEC)};
    bool done = true;

    if (rule.parent_fd >= 0) {
        done = syscall(SYS_landlock_add_rule, rules, LANDLOCK_RULE_PATH_BENEATH, &rule,
                       0) == 0;
        close(rule.parent_fd);
    }
    return done;
}

bool landlock_enter(const char *program, const char *folder)
{
    /* /run may have the file that names the DNS servers. */
    static const char *const system[] = {"/usr", "/bin",  "/lib", "/lib64",
                                         "/etc", "/proc", "/sys", "/run"};
    const struct landlock_ruleset_attr handled = {.handled_access_fs = ALL_RIGHTS};
    const int rules =
        (int)syscall(SYS_landlock_create_ruleset, &handled, sizeof handled, 0);
    bool done;

    if (rules < 0)
        return true;
    done = allow(rules, program, FILE_RIGHTS) && allow(rules, folder, ALL_RIGHTS);
    for (size_t i = 0; i < sizeof system / sizeof *system && done; i++)
        done = allow(rules, system[i], FILE_RIGHTS | LANDLOCK_ACCESS_FS_READ_DIR);
    done = done && syscall(SYS_landlock_restrict_self, rules, 0) == 0;
    close(rules);
    return done;
}
