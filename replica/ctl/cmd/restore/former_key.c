#include "replica/ctl/cmd/restore/former_key.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "replica/dir/key.h"
#include "replica/output/out.h"

static bool key_matches(const struct key_pair *key, const char *expected_hex)
{
    char hex[KEY_HEX_SIZE], fingerprint[KEY_FINGERPRINT_SIZE];

    key_format(&key->public, hex, fingerprint);
    return strcmp(hex, expected_hex) == 0;
}

/* Temporarily changes into `dir`, because key_read() reads from the working directory. */
bool former_key_find(const char *dir, const char *expected_hex, struct key_pair *key)
{
    int saved_cwd = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    bool found = false;

    if (saved_cwd < 0)
        return false;
    if (chdir(dir) == 0) {
        found = key_read(false, key) == ERR_OK && key_matches(key, expected_hex);
        if (fchdir(saved_cwd) != 0) {
            (void)err_errno("return to", "the working directory");
            found = false;
        }
    }
    close(saved_cwd);
    return found;
}

void former_key_warn_lost(const char *backup, bool in_cluster)
{
    if (in_cluster)
        ctl_complain("only the lost key tells who has voted. So this node takes no votes "
                     "before it has met a node that knows. If no other node has kept its "
                     "key, everybody can vote again, and counts twice");
    else
        ctl_complain(
            "only the lost key tells who has voted. So everybody can vote again, "
            "and counts twice");
    ctl_complain("if you find that key, save it as %s/" KEY_FILE
                 ", and restore again. If not, end the votes that go on as soon as the "
                 "node runs: tallyctl close VOTE",
                 backup);
}
