/* common/script/request_steps.h: Compiles the script steps that send a request to the
 * state process. Their options are defined in common/request/verb.h. */
#ifndef COMMON_SCRIPT_REQUEST_STEPS_H
#define COMMON_SCRIPT_REQUEST_STEPS_H
#include "common/script/step.h"

/* Compile a count or get step. All functions in this header report errors as
 * step_compile() does. */
enum err request_step_count(struct compiler *c, struct step_draft *s);
enum err request_step_get(struct compiler *c, struct step_draft *s);
/* Compiles a step on notes (recall, remember, forget) or on limits (limit, free). */
enum err request_step_note_or_limit(struct compiler *c, struct step_draft *s);

#endif
