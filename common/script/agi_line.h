/* common/script/agi_line.h: the line for Asterisk that a step becomes. */
#ifndef COMMON_SCRIPT_AGI_LINE_H
#define COMMON_SCRIPT_AGI_LINE_H
#include "common/script/step.h"

/* Put a blank and the word behind the line, quoted if Asterisk needs that. */
void step_word(struct draft *line, const struct word *word);

/* End the draft's line, and keep it as the step's command. ERR_MEMORY, told. */
enum err step_line(struct compiler *c, struct step_draft *s);

#endif
