/* common/base/timed_call.h: Runs a function with a timeout. Meant for calls that can
 * block forever, such as accessing a network mount whose server is down. */
#ifndef COMMON_BASE_TIMED_CALL_H
#define COMMON_BASE_TIMED_CALL_H
#include <stdbool.h>

/* Runs fn(arg) in a new thread with all signals blocked, and waits up to `seconds` for
 * it. Returns true, with fn's return value in *result, if it finishes in time.
 * Returns false on timeout (*started is true) or if no thread could be created (*started
 * is false). After a timeout the thread keeps running detached, possibly until the
 * process exits, so `arg` must stay valid. */
bool timed_call(unsigned seconds, void *(*fn)(void *arg), void *arg, void **result,
                bool *started);

#endif
