/* common/script/request_steps.h: the steps that ask the state process. Their options are those of common/request/verb.h. */
#ifndef COMMON_SCRIPT_REQUEST_STEPS_H
#define COMMON_SCRIPT_REQUEST_STEPS_H
#include "common/script/step.h"

/* Errors of all, told: those of step_compile(). */
enum err ask_count(struct compiler *c, struct step_draft *s);
enum err ask_get(struct compiler *c, struct step_draft *s);
/* recall, remember and forget. */
enum err ask_notes(struct compiler *c, struct step_draft *s);

#endif
