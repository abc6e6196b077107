/* common/script/misspelled_args.h: Detects AGI() arguments that look like misspelled count
 * options, which the script would silently ignore. No I/O. */
#ifndef COMMON_SCRIPT_MISSPELLED_ARGS_H
#define COMMON_SCRIPT_MISSPELLED_ARGS_H
#include <stdbool.h>

#include "common/agi/agi.h"
#include "common/script/script.h"

struct misspelled_arg {
    /* the argument as written; points into the AGI environment */
    struct agi_text argument;
    /* name of the option that was probably meant, such as "by"; static */
    const char *suggestion;
};

/* Finds an argument that the script does not read but that resembles one it does, such as
 * "amount=5" for by=5. Ignoring it would silently give a wrong count. Unrelated
 * arguments, such as ${CALLERID(num)}, are accepted. counter_in_url means that the URL
 * names the counter, so no argument does. Returns false if nothing is found. */
bool misspelled_args_find(const struct agi_env *env, const struct script *script,
                          bool counter_in_url, struct misspelled_arg *found);

/* Returns a NAME=VALUE argument that the script reads and that the caller may have
 * supplied, after a comma or in place of a positional argument. NULL if there is none. */
const struct agi_text *misspelled_args_find_injected(const struct agi_env *env,
                                                     const struct script *script,
                                                     bool counter_in_url);

#endif
