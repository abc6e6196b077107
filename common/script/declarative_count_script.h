/* common/script/declarative_count_script.h: Declarative scripts, which have no steps and only state
 * what to count and how:
 *     [script contest]
 *     counter = contest-%Y
 *     by = 1
 *     tag = ${callerid}
 * Such a script counts and reports the result to the dialplan, like the built-in `count`
 * script. Options that it sets cannot be overridden by AGI() arguments. */
#ifndef COMMON_SCRIPT_DECLARATIVE_COUNT_SCRIPT_H
#define COMMON_SCRIPT_DECLARATIVE_COUNT_SCRIPT_H
#include "common/script/step.h"

/* Returns true if `name` is a count option that a declarative script can set, such as by,
 * id or tag. */
bool declarative_is_option(const char *name);

/* Expands a declarative script into the equivalent script with steps. If `source` is not
 * declarative, *steps is a shallow copy of it. Generated lines belong to c->table.
 * Errors, with a message in c->error:
 *         ERR_MALFORMED  an invalid option, or options mixed with steps
 *         ERR_EXISTS     an option is set twice
 *         ERR_TOO_LONG, ERR_RANGE, ERR_MEMORY */
enum err declarative_expand(struct compiler *c, const struct conf_script *source,
                            struct step_draft *draft, struct conf_script *steps);

#endif
