#include "server/master/architecture.h"

#include <errno.h>
#include <linux/seccomp.h>
#include <stdio.h>
#include <sys/prctl.h>

/* A kernel with filters rejects the null filter with EFAULT instead (prctl(2)). */
static bool kernel_lacks_filters(void)
{
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, NULL, 0, 0) != 0 && errno == EINVAL;
}

enum err architecture_check(const struct conf *conf, size_t pointer_bytes,
                            struct conf_error *error)
{
    const bool needs_sandbox = conf->workers > 0 || conf->metrics.listen.len > 0 ||
                               conf->web.listen.len > 0 || conf->api.listen.len > 0;

    if (pointer_bytes >= 8 || !needs_sandbox || kernel_lacks_filters())
        return ERR_OK;
    snprintf(
        error->text, sizeof error->text,
        "this 32-bit tallyd cannot serve calls or HTTP, because its sandbox supports "
        "only 64-bit systems. Install a 64-bit system, such as Raspberry Pi OS (64-bit), "
        "and build Tally for it");
    return ERR_VERSION;
}
