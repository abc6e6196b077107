/* server/call/agi_result.h: Interprets Asterisk's response to the AGI command of a script
 * step. */
#ifndef SERVER_CALL_AGI_RESULT_H
#define SERVER_CALL_AGI_RESULT_H
#include "server/call/internal.h"

enum agi_result_outcome { AGI_RESULT_OK, AGI_RESULT_FAILED, AGI_RESULT_HANGUP };

/* Classifies the response. For a step that reads DTMF keys, also stores the keys in the
 * step's variable. */
enum agi_result_outcome agi_result_classify(struct call *call,
                                            const struct script_step *step,
                                            const struct agi_response *r);

/* Returns true if a failed step should run again, and prepares the retry: a number is
 * then spoken digit by digit, or the caller is prompted again. */
bool agi_result_should_retry(struct call *call, const struct script_step *step,
                             const struct agi_response *r);

/* Asterisk returns -1 both when a command failed and when the caller hung up; only the
 * next response tells which. If `r` shows that the caller is still there, marks the
 * earlier error for logging. */
void agi_result_confirm_error(struct call *call, const struct agi_response *r);

/* Records an error message if Asterisk rejected the command, could not play the sound
 * file, or returned a failure that triggers the on-error steps. */
void agi_result_record_error(struct call *call, const struct script_step *step,
                             const struct agi_response *r, int64_t unix_s);

#endif
