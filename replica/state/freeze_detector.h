/* replica/state/freeze_detector.h: Tells whether a jump of the wall clock between two turns of
 * the event loop was a freeze of the process, as opposed to a clock that was set. */
#ifndef REPLICA_STATE_FREEZE_DETECTOR_H
#define REPLICA_STATE_FREEZE_DETECTOR_H
#include <stdbool.h>
#include <stdint.h>

struct freeze_detector {
    int64_t checked_ms;
};

/* Call it before the process starts any thread. */
void freeze_detector_init(struct freeze_detector *d);
/* Returns true if the process was stopped, blocked or suspended since the previous call. Call
 * it every few seconds. */
bool freeze_detector_check(struct freeze_detector *d);

#endif
