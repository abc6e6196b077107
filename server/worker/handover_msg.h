/* server/worker/handover_msg.h: the messages between an old worker (handover.h) and the master that adopts it (master/old_workers.h). No I/O.
 * Each is one packet of a SOCK_SEQPACKET socket at HANDOVER_MSG_PATH. Integers are little-endian.
 *   report  worker to master, on connecting and after changes: u64 started_ms, u32 calls, u64 oldest_ms, u8 length, version
 *   beat    master to worker, on connecting, after changes and every HANDOVER_MSG_BEAT_MS: u8 state, i64 unix_s, i32 east_s
 * The two ends may be of any two versions, so these bytes stay for ever. A later version may append members: readers ignore
 * what follows those that they know. The two processes share no memory. */
#ifndef SERVER_WORKER_HANDOVER_MSG_H
#define SERVER_WORKER_HANDOVER_MSG_H
#include <stdint.h>

#include "common/base/byte.h"
#include "common/base/err.h"
#include "common/ipc/ipc.h"
#include "server/process/timezone.h"

#define HANDOVER_MSG_PATH IPC_FOLDER "/master"

enum {
    HANDOVER_MSG_BEAT_MS = 1000,
    HANDOVER_MSG_RETRY_MS = 50,    /* between a worker's attempts to connect */
    HANDOVER_MSG_VERSION_MAX = 31, /* bytes */
    HANDOVER_MSG_MAX = 64, /* bytes that hold all known members of either message */
};

/* Times are those of clock_mono_ms(), which is the same in all processes of a machine. */
struct handover_msg_report {
    uint64_t started_ms; /* of the worker */
    uint32_t calls;
    uint64_t oldest_ms; /* when the worker took the oldest of these; 0 without calls */
    char version[HANDOVER_MSG_VERSION_MAX + 1]; /* printable ASCII without spaces */
};

/* How the master's state process is. */
enum handover_msg_state { HANDOVER_MSG_AWAY, HANDOVER_MSG_RECOVERS, HANDOVER_MSG_SERVES };

struct handover_msg_beat {
    enum handover_msg_state state;
    struct zone_offset zone;
};

void handover_msg_put_report(struct writer *w, const struct handover_msg_report *report);
void handover_msg_put_beat(struct writer *w, const struct handover_msg_beat *beat);

/* Errors: ERR_MALFORMED  bytes are missing, or a member is out of its range */
enum err handover_msg_read_report(struct reader *r, struct handover_msg_report *report);
enum err handover_msg_read_beat(struct reader *r, struct handover_msg_beat *beat);

#endif
