/* tests/lib/frozen_workers.h: workers of each version of common/request/msg.h that the state process has to speak. Their code for the wire is
 * frozen here: a new version gets new functions, and those that are there never change. Tests put these translations between
 * today's worker and the state process, which then meets the bytes of that version and its strictness. */
#ifndef TESTS_LIB_FROZEN_WORKERS_H
#define TESTS_LIB_FROZEN_WORKERS_H
#include <stdbool.h>
#include <stddef.h>

#include "common/request/msg.h"

enum { SPOKEN_OLDEST = 6, SPOKEN_NEWEST = 6 };
static_assert((int)SPOKEN_OLDEST == (int)MSG_OLDEST &&
                  (int)SPOKEN_NEWEST == (int)MSG_VERSION,
              "each version that is spoken has its frozen copy");

/* bytes[0..len) is one message of today's worker. Write it to `out` as a worker of that version sends it. */
void spoken_send(unsigned version, const void *bytes, size_t len, struct writer *out);

/* bytes[0..len) is what the state process sent to a worker of that version. Write it to `out` as today's worker reads it.
 * Returns false if the worker of that version refuses it. */
bool spoken_receive(unsigned version, const void *bytes, size_t len, struct writer *out);

#endif
