/* tests/faults/fake_clock.c: Preloaded into a program, changes its wall clock according to
 * an environment variable:
 *   FAKE_CLOCK_OFFSET  advances the clock by this many seconds
 *   FAKE_CLOCK_FILE    stops the clock at the time in this file, which a test may change:
 *                      seconds since 1970, as a native int64_t. A second int64_t holds
 *                      seconds to add to the monotonic clock */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t *stopped_at_s;

/* The file is mapped at startup, because sandboxed processes cannot open it later. */
__attribute__((constructor)) static void map_clock_file(void)
{
    const char *path = getenv("FAKE_CLOCK_FILE");
    int fd;

    if (path == NULL)
        return;
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        abort();
    stopped_at_s = mmap(NULL, 2 * sizeof *stopped_at_s, PROT_READ, MAP_SHARED, fd, 0);
    if (stopped_at_s == MAP_FAILED)
        abort();
    close(fd);
}

/* Debian's libnng bases its timers on the wall clock, so it needs the kernel's time. */
static bool is_in_libnng(const void *address)
{
    Dl_info info;

    return dladdr(address, &info) != 0 && strstr(info.dli_fname, "libnng") != NULL;
}

int clock_gettime(clockid_t clock_id, struct timespec *tp)
{
    const char *offset = clock_id == CLOCK_REALTIME ? getenv("FAKE_CLOCK_OFFSET") : NULL;
    int (*real)(clockid_t, struct timespec *);
    int result;

    if (clock_id == CLOCK_REALTIME && stopped_at_s != NULL &&
        !is_in_libnng(__builtin_return_address(0))) {
        *tp = (struct timespec){.tv_sec = *stopped_at_s};
        return 0;
    }
    *(void **)&real = dlsym(RTLD_NEXT, "clock_gettime");
    result = real(clock_id, tp);
    if (result == 0 && offset != NULL)
        tp->tv_sec += strtol(offset, NULL, 10);
    if (result == 0 && clock_id == CLOCK_MONOTONIC && stopped_at_s != NULL)
        tp->tv_sec += stopped_at_s[1];
    return result;
}
