/* replica/control/status_calls.h: what the node's other processes did since it was started, for an answer to "status". */
#ifndef REPLICA_CONTROL_STATUS_CALLS_H
#define REPLICA_CONTROL_STATUS_CALLS_H
#include <jansson.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/times.h"

enum { CONTROL_OLD_WORKERS_MAX = 256 };

/* A worker that an earlier master forked. It takes no calls, and ends with the last one that it has. */
struct control_old_worker {
    uint32_t pid, calls;
    uint64_t
        oldest_ms; /* when it took the oldest of these, as clock_mono_ms(); 0 without calls */
    char version[32];
};

struct control_old_workers {
    size_t count;
    struct control_old_worker all[CONTROL_OLD_WORKERS_MAX];
};

struct control_calls {
    uint64_t open; /* now, those of old workers included */
    struct control_old_workers old;
    bool stopping; /* new calls are refused */
    /* Workers: how many there are to be, and of those that listen, how many take calls, have all that they may have, and lack
     * descriptors or memory for one more. */
    uint64_t workers, taking, busy, lacking;
    uint64_t taken, refused; /* connections */
    /* When the allow list in force refused one last, as clock_mono_ms(), and from where. 0: it has refused none */
    uint64_t refused_ms;
    struct in6_addr refused_from; /* IPv4 as ::ffff:a.b.c.d */
    uint64_t failed;              /* ended by an error or a time limit */
    uint64_t resends; /* questions asked again after the connection had ended */
    uint64_t workers_started, states_started;
    uint64_t counts;      /* asked of the state process */
    struct times answers; /* of them */
};
struct control_calls_source {
    void (*read)(const void *arg, struct control_calls *calls);
    const void *arg;
};

json_t *control_json_times(const struct times *times);
/* Set "calls" in *status, unless the source has no read(). now_ms: as clock_mono_ms(). 0, or -1 without memory. */
int control_calls_set(json_t *status, const struct control_calls_source *source,
                      uint64_t now_ms);

#endif
