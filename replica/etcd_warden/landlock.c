#include "replica/etcd_warden/landlock.h"

#include <fcntl.h>
#include <linux/landlock.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <unistd.h>

/* All file system access rights of Landlock ABI version 1. */
#define ALL_RIGHTS  ((LANDLOCK_ACCESS_FS_MAKE_SYM << 1) - 1)
#define FILE_RIGHTS (LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_EXECUTE)

/* Grants `rights` beneath `path`. A path that cannot be opened is skipped, and counts as
 * success. */
static bool allow(int ruleset, const char *path, uint64_t rights)
{
    const struct landlock_path_beneath_attr rule = {
        .allowed_access = rights, .parent_fd = open(path, O_PATH | O_CLOEXEC)};
    bool ok = true;

    if (rule.parent_fd >= 0) {
        ok = syscall(SYS_landlock_add_rule, ruleset, LANDLOCK_RULE_PATH_BENEATH, &rule,
                     0) == 0;
        close(rule.parent_fd);
    }
    return ok;
}

bool landlock_enter(const char *program, const char *dir)
{
    /* /run is included because /etc/resolv.conf may be a link into it. */
    static const char *const system_dirs[] = {"/usr", "/bin",  "/lib", "/lib64",
                                              "/etc", "/proc", "/sys", "/run"};
    const struct landlock_ruleset_attr handled = {.handled_access_fs = ALL_RIGHTS};
    const int ruleset =
        (int)syscall(SYS_landlock_create_ruleset, &handled, sizeof handled, 0);
    bool ok;

    if (ruleset < 0)
        return true;
    ok = allow(ruleset, program, FILE_RIGHTS) && allow(ruleset, dir, ALL_RIGHTS);
    for (size_t i = 0; i < sizeof system_dirs / sizeof *system_dirs && ok; i++)
        ok = allow(ruleset, system_dirs[i], FILE_RIGHTS | LANDLOCK_ACCESS_FS_READ_DIR);
    ok = ok && syscall(SYS_landlock_restrict_self, ruleset, 0) == 0;
    close(ruleset);
    return ok;
}
