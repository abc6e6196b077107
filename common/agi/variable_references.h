/* common/agi/variable_references.h: Resolves option values such as "agi_callerid", which users
 * write in AGI() and tally.conf to refer to the variables that Asterisk sends at the
 * start of a call (the AGI environment). No I/O. */
#ifndef COMMON_AGI_VARIABLE_REFERENCES_H
#define COMMON_AGI_VARIABLE_REFERENCES_H
#include "common/agi/agi.h"

enum agi_var_kind {
    AGI_VAR_LITERAL,  /* not a variable name; the value is used as it is */
    AGI_VAR_ENV,      /* an AGI variable; `index` is its enum agi_name */
    AGI_VAR_ARGUMENT, /* "agi_arg_N"; `index` is N - 1 */
    AGI_VAR_UNKNOWN,  /* looks like a variable, but Asterisk sends no such variable */
    /* The value is the same for all callers, so it cannot identify one:
     * "once=agi_context", or "id=uniqueid", which is a literal because it lacks the agi_
     * prefix. `index` is the variable's enum agi_name, or AGI_NAME_COUNT for a
     * literal. */
    AGI_VAR_CONSTANT,
};

struct agi_var {
    enum agi_var_kind kind;
    uint16_t index;
    /* For AGI_VAR_UNKNOWN and AGI_VAR_CONSTANT, the variable that the user probably
     * meant, without its agi_ prefix. NULL if there is no suggestion. */
    const char *suggestion;
};

/* Determines which AGI variable, if any, the value of `option` refers to, ignoring case.
 * Dialplans also build literals that start with agi_, so "agi_1766349.12" is a literal,
 * and so is "agi_web" as a tag. */
struct agi_var agi_var_resolve(const char *option, const struct agi_text *value);

enum { AGI_VAR_ERROR_SIZE = 192 };

/* The advice for an invalid id=. No AGI variable will do: two Asterisks can have the same
 * unique ids and channel names. */
#define AGI_VAR_ID_ADVICE \
    "expected a value that is unique across all Asterisks: see Retries in dialplan.md"

/* Formats a NUL-terminated error message for AGI_VAR_UNKNOWN or AGI_VAR_CONSTANT. */
void agi_var_format_error(const struct agi_var *var, const char *option,
                          const struct agi_text *value, char error[AGI_VAR_ERROR_SIZE]);

#endif
