/* tests/unit/common/ipc/test_shmem.c: Double buffers in shared memory, with writers that
 * run concurrently with the reader or die mid-update. */
#include "common/ipc/shmem.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum { CAPACITY = 1021 }; /* deliberately not a whole number of words */

struct shared {
    SHMEM_BUFFER(CAPACITY) buffer;
    atomic_bool stop;
};

static struct shared *shared;

static void map(void)
{
    shared = shmem_map(sizeof *shared);
    cr_assert_not_null(shared);
}

TestSuite(shmem, .init = map, .timeout = 60);

/* A test value repeats one byte, which also determines its size. */
static size_t size_of(unsigned char byte)
{
    return CAPACITY - (size_t)byte;
}

static void publish(unsigned char byte)
{
    unsigned char value[CAPACITY];

    memset(value, byte, sizeof value);
    SHMEM_PUBLISH(shared->buffer, value, size_of(byte));
}

/* Returns the byte of the current test value. Fails the test if the value is torn. */
static unsigned char read_intact(void)
{
    unsigned char value[CAPACITY] = {0};

    if (!SHMEM_READ(shared->buffer, value, sizeof value))
        cr_assert_fail("the buffer is empty");
    if (memcmp(value, value + 1, size_of(value[0]) - 1) != 0)
        cr_assert_fail("value %d is torn", value[0]);
    return value[0];
}

Test(shmem, a_new_or_emptied_buffer_leaves_the_output_unchanged)
{
    char out[8] = "before";

    cr_expect_not(SHMEM_READ(shared->buffer, out, sizeof out));
    publish(1);
    SHMEM_PUBLISH(shared->buffer, NULL, 0);
    cr_expect_not(SHMEM_READ(shared->buffer, out, sizeof out));
    cr_expect_str_eq(out, "before");
    publish(2);
    cr_expect_eq(read_intact(), 2);
}

Test(shmem, a_read_stops_at_the_end_of_the_value_or_of_the_output)
{
    char out[] = "............";

    SHMEM_PUBLISH(shared->buffer, "0123456789", 10);
    cr_assert(SHMEM_READ(shared->buffer, out, 3));
    cr_expect_str_eq(out, "012.........");
    cr_assert(SHMEM_READ(shared->buffer, out, sizeof out));
    cr_expect_str_eq(out, "0123456789..");
}

Test(shmem, a_corrupt_size_does_not_extend_a_read_beyond_the_buffer)
{
    char out[2 * CAPACITY];

    memset(out, '.', sizeof out);
    atomic_store(&shared->buffer.header.size[0], SIZE_MAX);
    cr_assert(SHMEM_READ(shared->buffer, out, sizeof out));
    cr_expect_eq(out[sizeof shared->buffer.words / 2], '.');
}

static void *publish_until_stopped(void *arg)
{
    for (unsigned char byte = 0; !atomic_load(&shared->stop); byte++) {
        publish(byte);
        if (byte == 0)
            usleep(1); /* A writer that never pauses could starve the reader. */
    }
    return arg;
}

/* The writer is a thread because ThreadSanitizer cannot see other processes. */
Test(shmem, a_concurrent_writer_never_tears_a_value)
{
    pthread_t writer;

    publish(0);
    cr_assert_eq(pthread_create(&writer, NULL, publish_until_stopped, NULL), 0);
    /* Count only the reads during which the writer reused the copy being read. */
    for (int overtaken = 0; overtaken < 2000;) {
        const uint64_t before = atomic_load(&shared->buffer.header.version);

        (void)read_intact();
        overtaken += atomic_load(&shared->buffer.header.version) >= before + 2;
    }
    atomic_store(&shared->stop, true);
    cr_assert_eq(pthread_join(writer, NULL), 0);
}

static void exit_on_fault(int number)
{
    _exit(number);
}

/* Forks a writer that dies halfway through an update: the second half of its value lies
 * in an inaccessible page. */
static void die_mid_update(void)
{
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    char *pages = shmem_map(2 * page);
    int status;
    pid_t pid;

    cr_assert_not_null(pages);
    memset(pages, 0xff, page);
    cr_assert_eq(mprotect(pages + page, page, PROT_NONE), 0);
    pid = fork();
    cr_assert_geq(pid, 0);
    if (pid == 0) {
        (void)signal(SIGSEGV, exit_on_fault);
        SHMEM_PUBLISH(shared->buffer, pages + page - CAPACITY / 2, CAPACITY);
        _exit(0);
    }
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    cr_assert(WIFEXITED(status) && WEXITSTATUS(status) == SIGSEGV);
}

Test(shmem, a_writer_that_dies_mid_update_leaves_the_previous_value)
{
    char out;

    die_mid_update();
    cr_expect_eq(shared->buffer.words[(CAPACITY + 7) / 8], UINT64_MAX, "it had started");
    cr_expect_not(SHMEM_READ(shared->buffer, &out, sizeof out));
    for (unsigned char byte = 1; byte <= 3; byte++) {
        publish(byte);
        die_mid_update();
        cr_expect_eq(read_intact(), byte);
    }
}
