#include "server/call/dialplan_warning.h"

#include "common/request/warning.h"

/* Copies an argument as printable ASCII, because it goes to terminals and the journal.
 * Returns its length. */
static size_t copy_argument(const struct agi_env *env, size_t index, char *to,
                            size_t size)
{
    size_t len = 0;

    for (; index < env->args && len < env->arg[index].len && len < size - 1; len++) {
        to[len] = env->arg[index].at[len];
        if (to[len] < ' ' || to[len] > '~')
            to[len] = '?';
    }
    to[len] = '\0';
    return len;
}

static bool report(struct call *call, void *state, const struct agi_env *env)
{
    char name[WARNING_NAME_SIZE], advice[WARNING_ADVICE_SIZE];
    size_t name_len;

    (void)call;
    (void)state;
    name_len = copy_argument(env, 0, name, sizeof name);
    copy_argument(env, 1, advice, sizeof advice);
    warning_report(WARNING_IGNORED, name, name_len, "%s", advice);
    return true;
}

const struct internal_request_type dialplan_warning_request = {
    .script = {.name = "@warn"}, .parse = report};
