/* server/call/interpolate.h: puts texts of a script together from its words and from what is known of the call. */
#ifndef SERVER_CALL_INTERPOLATE_H
#define SERVER_CALL_INTERPOLATE_H
#include "server/call/state.h"

enum { SCRATCH_SIZE = NAME_MAX_BYTES + 1 };

/* Copy what the script's steps use of the environment, into one allocation. env is NULL for a script that comes later.
 * Errors: ERR_MALFORMED  an argument "NAME=" that the script uses makes no sense, and ${error} says why
 *         ERR_MEMORY */
enum err text_keep_variables(struct call *call, const struct agi_env *env);

/* Put local time in the place of %Y %m %d %H %M. False if it takes more than size bytes: then nothing has changed. */
bool text_put_time(const struct call *call, int64_t unix_s, char *buf, size_t size,
                   size_t *len);

/* Say why the value of an argument cannot be used: err is argument_value()'s. Returns ERR_MALFORMED. */
enum err text_blame_argument(struct call *call, const char *name,
                             const struct agi_text *value, enum err err);

/* Set the variable of a slot, for what a caller pressed or a note holds. */
void text_set_variable(struct call *call, uint16_t slot, const struct agi_text *value);

/* What stands for a piece. It is good for as long as scratch is, and until the call changes. */
struct agi_text text_of_piece(const struct call *call, const struct script_piece *piece,
                              int64_t unix_s, char scratch[SCRATCH_SIZE]);

/* False if the text is only there for an argument of AGI() that was not given. */
bool text_is_given(const struct call *call, const struct script_text *text);
/* True if the text is all of something that Asterisk says of the caller, such as his number. */
bool text_is_callers(const struct call *call, const struct script_text *text);

/* Put the pieces together. False if they take more than size bytes: then buf has the first ones. *gap is set if a
 * variable is empty. */
bool text_expand(const struct call *call, const struct script_text *text, int64_t unix_s,
                 char *buf, size_t size, size_t *len, bool *gap);

#endif
