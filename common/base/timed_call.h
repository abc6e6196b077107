/* common/base/timed_call.h: do what may take for ever, such as a look at a folder on a mount whose server is away. */
#ifndef COMMON_BASE_TIMED_CALL_H
#define COMMON_BASE_TIMED_CALL_H
#include <stdbool.h>

/* Call fn(arg) in a thread of its own, without the process's signals, and wait for it. *result: what it returned.
 * Returns false if it does not return within so many seconds, or if there can be no thread. *begun tells these apart: if it is true, the
 * thread waits on until the process ends, and needs arg as long. */
bool timed_call(unsigned seconds, void *(*fn)(void *arg), void *arg, void **result,
                bool *begun);

#endif
