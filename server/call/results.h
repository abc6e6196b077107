/* server/call/results.h: Decides in which order, and in how many writes, a script's results
 * (its TALLY_* channel variables) go to Asterisk. No I/O.
 *
 * Asterisk executes pipelined commands only if end of file follows them, so only a script's
 * last commands can share a write. Invariant: this *batch* holds exactly the lines that would
 * otherwise be sent one at a time, in the same order, and no response to them is needed.
 * Source: server/FASTAGI.md, "The batch of results". */
#ifndef SERVER_CALL_RESULTS_H
#define SERVER_CALL_RESULTS_H
#include "server/call/internal.h"

/* A batch fits into one TCP segment, so it arrives whole even through a proxy that closes the
 * connection as soon as it has forwarded it. Longer results are sent one at a time. */
enum { RESULTS_BATCH_MAX_BYTES = 1024 };

/* Returns the step to run at `position` of the running steps. After a success, a step that sets
 * TALLY_STATUS runs after the results that directly follow it in the script. The call may end
 * between any two commands, and the dialplan must then find neither a success without its
 * number nor a number without its denial. */
const struct script_step *results_step_at(const struct call *call, size_t position);

/* Builds the batch if only results remain to be sent. Returns the number of its commands, or 0
 * if the next step has to run alone. *batch is valid until call_command_free(). */
unsigned results_build_batch(struct call *call, int64_t unix_s, struct agi_text *batch);

#endif
