/* common/agi/arguments.h: the arguments of AGI(), as people type them. No I/O.
 * Asterisk passes on what stands between two commas. Blanks around an argument do not belong to it, nor those around the
 * name and the value of NAME=VALUE. A name may be written in capital letters, and ":" will do for "=". */
#ifndef COMMON_AGI_ARGUMENTS_H
#define COMMON_AGI_ARGUMENTS_H
#include <stdbool.h>
#include <stddef.h>

#include "common/agi/agi.h"

/* The text without the blanks around it. */
struct agi_text argument_trim(struct agi_text text);

/* True if the text is this word, whatever letters are capital ones. */
bool argument_is_word(const struct agi_text *text, const char *word);

/* Take NAME=VALUE apart. False if the argument is no such pair. */
bool argument_split(const struct agi_text *argument, struct agi_text *name,
                    struct agi_text *value);

/* Find the value of the argument NAME=VALUE. *value is empty if there is none. A VALUE such as "agi_callerid" stands for what
 * Asterisk sends under that name (variables.h), so that a caller's number need not stand in AGI().
 * Errors: ERR_EXISTS     there are two such arguments; *value is that of the first
 *         ERR_NOT_FOUND  *value looks like a variable, but Asterisk sends none of that name; or it is the same for all
 *                        callers, who would be one */
enum err argument_value(const struct agi_env *env, const char *name,
                        struct agi_text *value);

/* Put what Asterisk sends in the place of a value such as "agi_callerid". `name` is whose value it is. Errors: ERR_NOT_FOUND, as
 * above. */
enum err argument_read_sent(const struct agi_env *env, const char *name,
                            struct agi_text *value);

/* True if the text is all of the caller's number or name, or of another line about the call, or what stands there between two
 * commas. A dialplan that puts ${CALLERID(num)} into AGI() lets a caller write arguments, such as "4930123,by=99". So
 * argument_value() leaves these alone. */
bool argument_is_callers(const struct agi_env *env, const struct agi_text *argument);

/* True if the text is a part of such a line, which has a comma. */
bool argument_is_part(const struct agi_env *env, const struct agi_text *argument);

#endif
