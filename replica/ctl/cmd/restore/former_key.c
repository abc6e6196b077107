#include "replica/ctl/cmd/restore/former_key.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "replica/dir/key.h"
#include "replica/output/out.h"

static bool is_wanted(const struct key_pair *key, const char *wanted)
{
    char hex[KEY_HEX_SIZE], fingerprint[KEY_FINGERPRINT_SIZE];

    key_format(&key->public, hex, fingerprint);
    return strcmp(hex, wanted) == 0;
}

/* key_read() reads the working directory. */
bool former_find(const char *folder, const char *wanted, struct key_pair *key)
{
    int here = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    bool found = false;

    if (here < 0)
        return false;
    if (chdir(folder) == 0) {
        found = key_read(false, key) == ERR_OK && is_wanted(key, wanted);
        if (fchdir(here) != 0) {
            (void)err_errno("return to", "the working directory");
            found = false;
        }
    }
    close(here);
    return found;
}

void former_complain(const char *backup, bool in_cluster)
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
