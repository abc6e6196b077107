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

/* All functions but adopted_open() take NULL for a master that adopts nobody. */
struct adopted;

/* Listen at HANDOVER_MSG_PATH, in the state directory, whose lock the caller has. The old workers are shown in `figures`. If more
 * than `most` come, the one that was started first has to end its calls; most is at most CONTROL_OLD_WORKERS_MAX.
 * Errors: ERR_IO, ERR_MEMORY: logged. */
enum err adopted_open(struct figures *figures, unsigned most, uint64_t now_ms,
                      struct adopted **adopted);
/* Close all descriptors, and free it. Every child does that: otherwise old workers would not notice the master's end. */
void adopted_close(struct adopted *adopted);

/* Readable while adopted_turn() has something to take; -1 for NULL. */
int adopted_fd(const struct adopted *adopted);
/* Take new workers, reports and ends, and tell the workers how the state process is. */
void adopted_turn(struct adopted *adopted, enum handover_msg_state state,
                  uint64_t now_ms);
/* When adopted_turn() has something to do though nothing arrives; UINT64_MAX: never. */
uint64_t adopted_due_ms(const struct adopted *adopted);

/* True if an old worker is there, or if the master is so new that one may still come. */
bool adopted_any(const struct adopted *adopted);
/* Send a signal that ends workers to all that are there, and to those that come later. */
void adopted_end(struct adopted *adopted, int number);

#endif
