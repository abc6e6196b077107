/* tests/lib/released_worker_codecs.h: Emulates a worker of every protocol version
 * (common/request/msg.h) that the state process must support.
 *
 * Tests insert these translators between the current worker code and the state process.
 * The state process then receives exactly the bytes that a worker of that version sends,
 * and its responses are parsed just as strictly. The wire code is frozen: add functions
 * for a new version, and never change the format that existing ones produce or accept. */
#ifndef TESTS_LIB_RELEASED_WORKER_CODECS_H
#define TESTS_LIB_RELEASED_WORKER_CODECS_H
#include <stdbool.h>
#include <stddef.h>

#include "common/request/msg.h"

enum { WORKER_CODECS_OLDEST = 6, WORKER_CODECS_NEWEST = 6 };
static_assert((int)WORKER_CODECS_OLDEST == (int)MSG_OLDEST &&
                  (int)WORKER_CODECS_NEWEST == (int)MSG_VERSION,
              "each version that is spoken has its frozen copy");

/* Translates one message from a current worker, bytes[0..len), into the encoding of
 * protocol `version`, and writes it to `out`. */
void worker_codecs_send(unsigned version, const void *bytes, size_t len,
                        struct writer *out);

/* Translates the messages in bytes[0..len), which the state process sent to a worker of
 * protocol `version`, into the current encoding, and writes them to `out`. Returns false
 * if a worker of that version would reject them. */
bool worker_codecs_receive(unsigned version, const void *bytes, size_t len,
                           struct writer *out);

#endif
