/* common/script/dtmf_steps.h: the steps that ask the caller for keys. */
#ifndef COMMON_SCRIPT_DTMF_STEPS_H
#define COMMON_SCRIPT_DTMF_STEPS_H
#include "common/script/step.h"

/* Errors of both, told: those of step_compile(). */
enum err keys_get_data(struct compiler *c, struct step_draft *s);
enum err keys_wait_for_digit(struct compiler *c, struct step_draft *s);

#endif
