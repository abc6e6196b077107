/* tests/faults/fake_clock.c: Preloaded into a program, advances its wall clock by the
 * number of seconds in the environment variable FAKE_CLOCK_OFFSET. */
#include <dlfcn.h>
#include <stdlib.h>
#include <time.h>

int clock_gettime(clockid_t clock_id, struct timespec *tp)
{
    const char *offset = clock_id == CLOCK_REALTIME ? getenv("FAKE_CLOCK_OFFSET") : NULL;
    int (*real)(clockid_t, struct timespec *);
    int result;

    *(void **)&real = dlsym(RTLD_NEXT, "clock_gettime");
    result = real(clock_id, tp);
    if (result == 0 && offset != NULL)
        tp->tv_sec += strtol(offset, NULL, 10);
    return result;
}
