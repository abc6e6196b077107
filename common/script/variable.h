/* common/script/variable.h: what ${NAME} stands for in a script, and the slots that a call keeps for it. */
#ifndef COMMON_SCRIPT_VARIABLE_H
#define COMMON_SCRIPT_VARIABLE_H
#include "common/script/draft.h"

/* The piece that ${name} is at this place of the script. Errors, told:
 * ERR_MALFORMED  no such variable, or not known yet at this place
 * ERR_TOO_LONG   more than SCRIPT_SLOTS_MAX in one script; ERR_MEMORY */
enum err variable_find(struct compiler *c, const char *name, struct script_piece *piece);

/* Replace the value of an option of count if it is a name such as "agi_callerid": it becomes that variable. Errors, told:
 * ERR_MALFORMED  Asterisk sends no variable of that name
 * ERR_TOO_LONG, ERR_MEMORY, as above */
enum err variable_sent(struct compiler *c, const char *option, struct draft *value);

/* The script's slot like this one, made where there is none yet; its room is then at least want->max. want->name is
 * copied. Errors: ERR_TOO_LONG, ERR_MEMORY, as above. */
enum err variable_slot(struct compiler *c, const struct script_slot *want,
                       uint16_t *index);

/* Whether the name means something in every script, so that none may give it to keys. */
bool variable_taken(const char *name);

#endif
