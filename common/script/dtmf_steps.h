/* common/script/dtmf_steps.h: Compiles the script steps that read DTMF keys from the
 * caller. */
#ifndef COMMON_SCRIPT_DTMF_STEPS_H
#define COMMON_SCRIPT_DTMF_STEPS_H
#include "common/script/step.h"

/* Compile steps into the AGI commands GET DATA and WAIT FOR DIGIT. Both functions report
 * errors as step_compile() does. */
enum err dtmf_step_get_data(struct compiler *c, struct step_draft *s);
enum err dtmf_step_wait_for_digit(struct compiler *c, struct step_draft *s);

#endif
