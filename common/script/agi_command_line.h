/* common/script/agi_command_line.h: Builds the AGI command line that a script step sends to
 * Asterisk. */
#ifndef COMMON_SCRIPT_AGI_COMMAND_LINE_H
#define COMMON_SCRIPT_AGI_COMMAND_LINE_H
#include "common/script/step.h"

/* Appends a space and `word` to the line, quoting the word if Asterisk requires it. */
void agi_line_add_word(struct draft *line, const struct word *word);

/* Terminates s->line with a newline and stores it as the step's command. Returns
 * ERR_MEMORY, with a message in c->error, if allocation fails. */
enum err agi_line_finish(struct compiler *c, struct step_draft *s);

#endif
