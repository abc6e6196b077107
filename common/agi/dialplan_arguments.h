/* common/agi/dialplan_arguments.h: Lenient parsing of the arguments of the dialplan's AGI() call.
 * No I/O.
 * Asterisk splits the arguments at commas and keeps their whitespace. Here, whitespace
 * around an argument, and around the name and value of NAME=VALUE, is ignored. Names are
 * case-insensitive, and ":" is accepted in place of "=". */
#ifndef COMMON_AGI_DIALPLAN_ARGUMENTS_H
#define COMMON_AGI_DIALPLAN_ARGUMENTS_H
#include <stdbool.h>
#include <stddef.h>

#include "common/agi/agi.h"

/* Returns `text` without leading and trailing whitespace. */
struct agi_text argument_trim(struct agi_text text);

/* Returns true if `text` equals `word`, ignoring case. */
bool argument_equals(const struct agi_text *text, const char *word);

/* Splits NAME=VALUE into its trimmed name and value. Returns false if the argument has no
 * separator. */
bool argument_split(const struct agi_text *argument, struct agi_text *name,
                    struct agi_text *value);

/* Looks up the argument NAME=VALUE. *value is empty if there is none. A VALUE such as
 * "agi_callerid" is replaced by the AGI variable of that name (variable_references.h), so that the
 * dialplan need not put untrusted caller data into AGI().
 * Errors: ERR_EXISTS     the argument is repeated; *value is the first one's value
 *         ERR_NOT_FOUND  *value names an unknown AGI variable, or one that is the same
 *                        for all callers and so cannot tell them apart */
enum err argument_value(const struct agi_env *env, const char *name,
                        struct agi_text *value);

/* If *value names an AGI variable, such as "agi_callerid", replaces it with that
 * variable's value. `name` is the argument that the value belongs to.
 * Errors: ERR_NOT_FOUND  the variable is unknown, or cannot tell callers apart */
enum err argument_expand_variable(const struct agi_env *env, const char *name,
                                  struct agi_text *value);

/* Returns true if the text may have been supplied by the caller: it matches the caller ID
 * number or name, or another per-call variable, either in full or between commas. That is
 * no reason to ignore it, since a caller can choose a name that equals any argument. */
bool argument_is_from_caller(const struct agi_env *env, const struct agi_text *argument);

/* Where a value comes from. */
enum argument_source {
    ARGUMENT_FROM_DIALPLAN,
    ARGUMENT_FROM_CALL,     /* other data about the call, or a stored note */
    ARGUMENT_IS_TYPED,      /* the caller's name, or keys that the caller pressed */
    ARGUMENT_COPIES_NUMBER, /* equals the caller's number: ${CALLERID(num)}, or chance */
    ARGUMENT_IS_NUMBER,     /* a reference to the caller's number, or its placeholder */
    ARGUMENT_IS_ABSENT,     /* a reference to agi_dnid or agi_rdnis, which is "unknown" */
};
/* Classifies a value that points into *env, after argument_expand_variable(). */
enum argument_source argument_source(const struct agi_env *env,
                                     const struct agi_text *value);

/* Returns true if a name contains caller data that makes it invalid, as did-${EXTEN} does
 * when the caller dials "*1". */
bool argument_has_invalid_caller_text(const struct agi_env *env,
                                      const struct agi_text *name);

/* Returns true if caller data in argument `index` may have kept Asterisk from splitting
 * off the next one. With the name "Acme (Sales", tag=${CALLERID(name)},max=50 is a single
 * argument, even if the tag is quoted. Source: main/app.c, __ast_app_separate_args(). */
bool argument_absorbs_next(const struct agi_env *env, size_t index);

/* Returns true if argument `index` may have been injected: caller data has it after a
 * comma, has it anywhere and it repeats an option, or makes it absorb the next.
 * A dialplan with tag=${CALLERID(num)} lets the number "4930123,by=99" add an argument. But
 * the dialplan tag=4930123,by=99 looks the same to Tally, so such an argument can be
 * neither trusted nor ignored. */
bool argument_is_injected(const struct agi_env *env, size_t index);

/* Returns true if the NAME= of argument `index` may have been injected, whatever its value.
 * With the name "a,of=", id=${CALLERID(name)}-${UNIQUEID} adds an of= that the dialplan
 * completes. This is only for writes: it would let any caller suppress a read's result. */
bool argument_name_is_injected(const struct agi_env *env, size_t index);

/* Returns true if an argument starts with what follows the last comma of caller data, as
 * " John-1" does for the name "Doe, John". */
bool argument_list_is_split_by_caller(const struct agi_env *env);

/* Returns true if caller data has a comma or a quote, and so may have changed where Gosub()
 * split its arguments. */
bool argument_caller_data_has_separator(const struct agi_env *env);

/* Returns true if an injected of= may select data that is not the caller's own. */
bool argument_injects_key(const struct agi_env *env);

#endif
