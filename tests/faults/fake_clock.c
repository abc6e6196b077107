/* tests/faults/fake_clock.c: Preloaded into a program, changes its wall clock according to
 * an environment variable:
 *   FAKE_CLOCK_OFFSET  advances the clock by this many seconds
 *   FAKE_CLOCK_FILE    stops the clock at the time in this file, which a test may change:
 *                      seconds since 1970, as a native int64_t. A second int64_t holds
 *                      seconds to add to the monotonic clock
 *   FAKE_CLOCK_SHIFT_FILE  like FAKE_CLOCK_FILE, but the wall clock runs, and the first
 *                      number is added to it */
#include <dlfcn.h>
#include <execinfo.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

enum { NS_PER_S = 1000 * 1000 * 1000 };

static const volatile int64_t *stopped_at_s, *shift_s;
static bool has_asan;

static const volatile int64_t *map_file(const char *path)
{
    void *seconds;
    int fd;

    if (path == NULL)
        return NULL;
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        abort();
    seconds = mmap(NULL, 2 * sizeof(int64_t), PROT_READ, MAP_SHARED, fd, 0);
    if (seconds == MAP_FAILED)
        abort();
    close(fd);
    return seconds;
}

/* The files are mapped at startup, because sandboxed processes cannot open them later. */
__attribute__((constructor)) static void map_clock_files(void)
{
    stopped_at_s = map_file(getenv("FAKE_CLOCK_FILE"));
    shift_s = map_file(getenv("FAKE_CLOCK_SHIFT_FILE"));
}

__attribute__((constructor)) static void detect_asan(void)
{
    void *frame;

    /* The first backtrace() loads a library. */
    has_asan = dlsym(RTLD_DEFAULT, "__asan_init") != NULL && backtrace(&frame, 1) == 1;
}

/* Returns where the program has called clock_gettime(). With AddressSanitizer, that function's
 * own `return_address` is in an interceptor, so the caller is one frame further up. */
static const void *find_caller(const void *return_address)
{
    void *frames[8];
    const int count = has_asan ? backtrace(frames, sizeof frames / sizeof *frames) : 0;

    for (int i = 0; i + 1 < count; i++)
        if (frames[i] == return_address)
            return frames[i + 1];
    return return_address;
}

/* Debian's libnng bases its timers on the wall clock, so it needs the kernel's time. */
static bool is_in_libnng(const void *address)
{
    static _Thread_local const void *last; /* dladdr() is slow */
    static _Thread_local bool found;
    Dl_info info;

    if (address != last)
        found = dladdr(address, &info) != 0 && strstr(info.dli_fname, "libnng") != NULL;
    last = address;
    return found;
}

int clock_gettime(clockid_t clock_id, struct timespec *tp)
{
    const char *offset = clock_id == CLOCK_REALTIME ? getenv("FAKE_CLOCK_OFFSET") : NULL;
    int (*real)(clockid_t, struct timespec *);
    int result;

    if (clock_id == CLOCK_REALTIME && stopped_at_s != NULL &&
        !is_in_libnng(find_caller(__builtin_return_address(0)))) {
        *tp = (struct timespec){.tv_sec = *stopped_at_s};
        return 0;
    }
    *(void **)&real = dlsym(RTLD_NEXT, "clock_gettime");
    result = real(clock_id, tp);
    if (result == 0 && offset != NULL)
        tp->tv_sec += strtol(offset, NULL, 10);
    if (result == 0 && clock_id == CLOCK_MONOTONIC && stopped_at_s != NULL)
        tp->tv_sec += stopped_at_s[1];
    if (result == 0 && clock_id == CLOCK_MONOTONIC && shift_s != NULL)
        tp->tv_sec += shift_s[1];
    if (result == 0 && clock_id == CLOCK_REALTIME && shift_s != NULL &&
        !is_in_libnng(find_caller(__builtin_return_address(0))))
        tp->tv_sec += shift_s[0];
    return result;
}

static int64_t nanoseconds(const struct timespec *time)
{
    return (int64_t)time->tv_sec * NS_PER_S + time->tv_nsec;
}

/* The kernel compares the deadline with the real clock. Without this conversion, a program
 * whose clock is behind would time out at once. */
int pthread_timedjoin_np(pthread_t th, void **thread_return,
                         const struct timespec *abstime)
{
    int (*real_clock)(clockid_t, struct timespec *);
    int (*real_join)(pthread_t, void **, const struct timespec *);
    struct timespec fake_now, real_now;
    int64_t deadline_ns;

    *(void **)&real_clock = dlsym(RTLD_NEXT, "clock_gettime");
    *(void **)&real_join = dlsym(RTLD_NEXT, "pthread_timedjoin_np");
    clock_gettime(CLOCK_REALTIME, &fake_now);
    real_clock(CLOCK_REALTIME, &real_now);
    deadline_ns =
        nanoseconds(&real_now) + (nanoseconds(abstime) - nanoseconds(&fake_now));
    return real_join(th, thread_return,
                     &(struct timespec){.tv_sec = deadline_ns / NS_PER_S,
                                        .tv_nsec = deadline_ns % NS_PER_S});
}
