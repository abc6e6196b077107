/* server/call/agi_result.h: what Asterisk's answer to a step's command means. */
#ifndef SERVER_CALL_AGI_RESULT_H
#define SERVER_CALL_AGI_RESULT_H
#include "server/call/state.h"

enum outcome { STEP_OK, STEP_FAILED, STEP_HANGUP };

/* Judge the answer, and keep the keys that came with it. */
enum outcome answer_judge(struct call *call, const struct script_step *step,
                          const struct agi_response *r);

/* True if a step that failed runs once more: in another way, or because the caller may press another key. */
bool answer_tries_again(struct call *call, const struct script_step *step,
                        const struct agi_response *r);

/* Asterisk answers -1 if a step failed, and also if the caller has gone. The next answer tells which it was. */
void answer_settle_doubt(struct call *call, const struct agi_response *r);

/* Note that Asterisk knows no such command, did not play the sound, or could not do what makes the on-error steps run. */
void answer_explain(struct call *call, const struct script_step *step,
                    const struct agi_response *r, int64_t unix_s);

#endif
