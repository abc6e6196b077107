/* common/script/declarative.h: a script of tally.conf that has no steps, but says what is counted and how:
 *     [script contest]
 *     counter = contest-%Y
 *     by = 1
 *     tag = ${callerid}
 * It counts and tells the dialplan, as the ready-made `count` does. But no argument of AGI() changes by, id, tag, wait, late,
 * once or vote where they stand there. */
#ifndef COMMON_SCRIPT_DECLARATIVE_H
#define COMMON_SCRIPT_DECLARATIVE_H
#include "common/script/step.h"

/* True if it is a line of such a script: by, id, tag, wait or late. */
bool fixed_is_line(const char *name);

/* The script's steps, as they would stand in tally.conf. *steps is the source itself if it says nothing of its count. The
 * table owns the lines. Errors, told: ERR_MALFORMED (also if there are steps), ERR_EXISTS (a line is there twice),
 * ERR_TOO_LONG, ERR_RANGE, ERR_MEMORY */
enum err fixed_steps(struct compiler *c, const struct conf_script *source,
                     struct step_draft *draft, struct conf_script *steps);

#endif
