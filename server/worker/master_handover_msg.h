/* server/worker/master_handover_msg.h: The messages between an old worker (master_handover.h) and the
 * new master (master/old_workers.h). No I/O.
 * Each message is one packet on a SOCK_SEQPACKET socket at HANDOVER_MSG_PATH. Integers
 * are little-endian.
 *   report     worker to master, on connecting and after each change: u64 started_ms,
 *              u32 calls, u64 oldest_ms, u8 length, version
 *   heartbeat  master to worker, on connecting, after each change and every
 *              HANDOVER_MSG_HEARTBEAT_MS: u8 state, i64 unix_s, i32 utc_offset_s
 * The two processes share no memory and may be of any two versions, so this layout must
 * never change. A later version may append fields; readers ignore trailing bytes. */
#ifndef SERVER_WORKER_MASTER_HANDOVER_MSG_H
#define SERVER_WORKER_MASTER_HANDOVER_MSG_H
#include <stdint.h>

#include "common/base/byte.h"
#include "common/base/err.h"
#include "common/ipc/ipc.h"
#include "server/process/worker_timezone_sync.h"

#define HANDOVER_MSG_PATH IPC_FOLDER "/master"

enum {
    HANDOVER_MSG_HEARTBEAT_MS = 1000,
    HANDOVER_MSG_RETRY_MS = 50,    /* interval between a worker's connection attempts */
    HANDOVER_MSG_VERSION_MAX = 31, /* longest version string, in bytes */
    /* buffer size that holds all known fields of either message */
    HANDOVER_MSG_MAX = 64,
};

/* Times are from clock_mono_ms(), which all processes on a machine share. */
struct handover_msg_report {
    uint64_t started_ms; /* when the worker started */
    uint32_t calls;
    /* when the oldest open call was accepted; 0 if there are no calls */
    uint64_t oldest_ms;
    char version[HANDOVER_MSG_VERSION_MAX + 1]; /* printable ASCII without spaces */
};

/* The status of the new master's state process. */
enum handover_msg_state {
    HANDOVER_MSG_DOWN,
    HANDOVER_MSG_RECOVERING,
    HANDOVER_MSG_SERVING
};

struct handover_msg_heartbeat {
    enum handover_msg_state state;
    struct timezone_offset zone;
};

void handover_msg_put_report(struct writer *w, const struct handover_msg_report *report);
void handover_msg_put_heartbeat(struct writer *w,
                                const struct handover_msg_heartbeat *heartbeat);

/* Both readers return ERR_MALFORMED if the message is truncated or a field is out of
 * range. */
enum err handover_msg_read_report(struct reader *r, struct handover_msg_report *report);
enum err handover_msg_read_heartbeat(struct reader *r,
                                     struct handover_msg_heartbeat *heartbeat);

#endif
