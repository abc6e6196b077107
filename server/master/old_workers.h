/* server/master/old_workers.h: a master's side of a restart: the old workers, which earlier masters forked and which still have calls.
 * They are no children of this process. Each one connects by itself (worker/handover.h), and its connection ends when it does. So a
 * master finds them whatever happened since their own master's end, failed starts included. */
#ifndef SERVER_MASTER_OLD_WORKERS_H
#define SERVER_MASTER_OLD_WORKERS_H
#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"
#include "server/process/figures.h"
#include "server/worker/handover_msg.h"

/* All functions but old_workers_open() take NULL for a master that adopts nobody. */
struct old_workers;

/* Listen at HANDOVER_MSG_PATH, in the state directory, whose lock the caller has. The old workers are shown in `figures`. If more
 * than `most` come, the one that was started first has to end its calls; most is at most CONTROL_OLD_WORKERS_MAX.
 * Errors: ERR_IO, ERR_MEMORY: logged. */
enum err old_workers_open(struct figures *figures, unsigned most, uint64_t now_ms,
                          struct old_workers **old_workers);
/* Close all descriptors, and free it. Every child does that: otherwise old workers would not notice the master's end. */
void old_workers_close(struct old_workers *old_workers);

/* Readable while old_workers_turn() has something to take; -1 for NULL. */
int old_workers_fd(const struct old_workers *old_workers);
/* Take new workers, reports and ends, and tell the workers how the state process is. */
void old_workers_turn(struct old_workers *old_workers, enum handover_msg_state state,
                      uint64_t now_ms);
/* When old_workers_turn() has something to do though nothing arrives; UINT64_MAX: never. */
uint64_t old_workers_due_ms(const struct old_workers *old_workers);

/* True if an old worker is there, or if the master is so new that one may still come. */
bool old_workers_any(const struct old_workers *old_workers);
/* Send a signal that ends workers to all that are there, and to those that come later. */
void old_workers_end(struct old_workers *old_workers, int number);

#endif
