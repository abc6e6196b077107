/* tests/simulation/models/notes.h: Simulates callers that write and read notes (`sim
 * --notes`), and checks these guarantees:
 *   - What a node reads depends only on the blocks that it holds.
 *   - A write that gets FINAL is stored on every node.
 *   - Of several conditional writes that expect the same old value, at most one gets
 *     FINAL.
 *   - No block has the value of a conditional write that was refused.
 *   - A FINAL conditional write directly follows the value that it expected.
 *   - A node reads what it would read without garbage collection.
 *   - A write sees all earlier writes of its node, also those in the same block, and no
 *     response reveals a value before it is durable.
 *   - A write with late=fail is never PROVISIONAL, and no lock outlasts its request. */
#ifndef SIMULATION_MODELS_NOTES_H
#define SIMULATION_MODELS_NOTES_H
#include "tests/simulation/cluster/cluster.h"

struct sim_notes;

/* Returns NULL unless the history is of `sim --notes`. */
struct sim_notes *sim_notes_new(struct cluster *c);
void sim_notes_free(struct sim_notes *n);
/* For `sim --notes`, `--limits` and `--quotas`, removes from the plan the faults that their
 * checks cannot handle. */
void sim_notes_plan(struct cluster *c);
/* In `sim --notes`, gives half of the ordinary count requests a random maximum for their
 * counter. */
void sim_notes_draw_max(struct cluster *c, struct msg_request *count);
/* Handles EVENT_NOTE: one caller, or occasionally five at once, reads a note and may
 * write it. */
void sim_notes_call(struct cluster *c);
/* Sends claims of recent vouchers to a node that has just started. */
void sim_notes_on_start(struct member *m);
/* Writes the note that other callers only read. It expires after `for_ms`, unless that is
 * 0. */
void sim_notes_write_quiet(struct member *m, uint64_t for_ms);
/* Writes that note on the condition that it still has the value which `m` sees. */
void sim_notes_claim_quiet(struct member *m, bool late_fails);
/* Checks that no two writes of that note have been concurrent so far. */
void sim_notes_check_one_winner(const struct cluster *c);
/* Read or delete that note. */
void sim_notes_read_quiet(struct member *m);
void sim_notes_forget_quiet(struct member *m);
/* Checks the limit on tombstones, and then deletes `count` more keys. */
void sim_notes_forget_unused(struct member *m, unsigned count);
/* Call before any request is submitted; `is_retry` if it has been submitted before. */
void sim_notes_on_request(struct member *m, struct msg_request *request, bool is_retry);
void sim_notes_on_response(struct member *m, const struct msg_request *request,
                           const struct msg_response *response);
/* Returns how long a response may take, not counting the wait for copies on other
 * nodes. */
uint64_t sim_notes_wait_ms(const struct msg_request *request);

#endif
