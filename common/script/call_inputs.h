/* common/script/call_inputs.h: Determines which parts of an AGI() line a script reads,
 * and warns of the rest. No I/O.
 *
 * counter_in_url means that the URL names the counter, so no argument does. */
#ifndef COMMON_SCRIPT_CALL_INPUTS_H
#define COMMON_SCRIPT_CALL_INPUTS_H
#include "common/agi/agi.h"
#include "common/script/script.h"

/* Returns true if the script reads the argument NAME=VALUE, as ${arg.NAME} does. */
bool script_reads_option(const struct script *script, const struct agi_text *name);
/* Returns true if the script reads the argument by position, as ${arg1} does. */
bool script_reads_position(const struct script *script, size_t position,
                           bool counter_in_url);

/* Raises a warning (common/request/warning.h) for each input of the call that has no
 * effect or is not expanded. `line` identifies the dialplan line. */
void script_warn_of_inputs(const struct script *script, const struct agi_env *env,
                           bool counter_in_url, const char *line);

#endif
