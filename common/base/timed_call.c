#include "common/base/timed_call.h"

#include <pthread.h>
#include <signal.h>
#include <time.h>

/* The process's signals are not for this thread. */
static bool begin(pthread_t *thread, void *(*fn)(void *arg), void *arg)
{
    sigset_t all, before;
    int failed;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    failed = pthread_create(thread, NULL, fn, arg);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return failed == 0;
}

bool timed_call(unsigned seconds, void *(*fn)(void *arg), void *arg, void **result,
                bool *begun)
{
    struct timespec until;
    pthread_t thread;

    *begun = begin(&thread, fn, arg);
    if (!*begun)
        return false;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += seconds;
    if (pthread_timedjoin_np(thread, result, &until) == 0)
        return true;
    pthread_detach(thread);
    return false;
}
