#include "common/base/timed_call.h"

#include <pthread.h>
#include <signal.h>
#include <time.h>

/* Starts a thread with all signals blocked, so that it never receives the process's
 * signals. */
static bool start_thread(pthread_t *thread, void *(*fn)(void *arg), void *arg)
{
    sigset_t all, old_mask;
    int failed;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &old_mask);
    failed = pthread_create(thread, NULL, fn, arg);
    pthread_sigmask(SIG_SETMASK, &old_mask, NULL);
    return failed == 0;
}

bool timed_call(unsigned seconds, void *(*fn)(void *arg), void *arg, void **result,
                bool *started)
{
    struct timespec deadline;
    pthread_t thread;

    *started = start_thread(&thread, fn, arg);
    if (!*started)
        return false;
    clock_gettime(CLOCK_REALTIME, &deadline);
    deadline.tv_sec += seconds;
    if (pthread_timedjoin_np(thread, result, &deadline) == 0)
        return true;
    pthread_detach(thread);
    return false;
}
