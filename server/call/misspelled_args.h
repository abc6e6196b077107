/* server/call/misspelled_args.h: finds an argument of AGI() that is meant for a count, and that the script would ignore. No I/O. */
#ifndef SERVER_CALL_MISSPELLED_ARGS_H
#define SERVER_CALL_MISSPELLED_ARGS_H
#include <stdbool.h>

#include "common/agi/agi.h"
#include "common/script/script.h"

struct misspelt {
    struct agi_text argument; /* what was written; it points into the environment */
    const char *meant;        /* by, id, tag, wait or late; static */
};

/* Look for an argument that the script does not read, and that resembles one which it does read: "amount=5" for by=5. Without
 * it the number would be wrong, and nobody would know. Other arguments, such as ${CALLERID(num)}, are left alone.
 * counter_in_url: then no argument names the counter. Returns false if there is none. */
bool misspelt_find(const struct agi_env *env, const struct script *script,
                   bool counter_in_url, struct misspelt *found);

/* True if there is an argument by=, but the script counts by 1 whatever it says. *value is what it says. */
bool misspelt_ignores_by(const struct agi_env *env, const struct script *script,
                         struct agi_text *value);

#endif
