/* tests/unit/replica/net/test_dialer.c: this node's connection to a peer, beside a plain socket that plays the peer. */
#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <dlfcn.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "replica/link/link.h"
#include "replica/net/dialer.h"

enum { PATIENCE_MS = 10000 };

static uv_loop_t loop;
static struct dialer *wire;
static int door, port;

static const uint8_t push[] = {0, 'S', 'P', 0, 0, 0x50, 0, 0};
static const uint8_t pull[] = {0, 'S', 'P', 0, 0, 0x51, 0, 0};

typedef int look_up(const char *name, const char *service, const struct addrinfo *hints,
                    struct addrinfo **found);

/* "both.test" leads to 127.0.0.1, and then to 127.0.0.2. */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                struct addrinfo **found)
{
    look_up *real = (look_up *)dlsym(RTLD_NEXT, "getaddrinfo");
    int failed;

    if (name == NULL || strcmp(name, "both.test") != 0 ||
        (hints->ai_flags & AI_NUMERICHOST) != 0)
        return real(name, service, hints, found);
    failed = real("127.0.0.1", service, hints, found);
    return failed != 0 ? failed : real("127.0.0.2", service, hints, &(*found)->ai_next);
}

static void on_changed(void *arg)
{
    ++*(unsigned *)arg;
}

static void open_door_at(in_addr_t host)
{
    struct sockaddr_in in = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t)port),
                             .sin_addr.s_addr = htonl(host)};
    socklen_t len = sizeof in;
    int on = 1;

    door = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    setsockopt(door, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    cr_assert_eq(bind(door, (struct sockaddr *)&in, sizeof in), 0);
    cr_assert_eq(listen(door, 8), 0);
    cr_assert_eq(getsockname(door, (struct sockaddr *)&in, &len), 0);
    port = ntohs(in.sin_port);
}

static void open_door(void)
{
    open_door_at(INADDR_LOOPBACK);
}

static void dial(const char *host)
{
    static unsigned changes;
    char address[64];
    const struct dialer_config config = {
        .loop = &loop, .address = address, .changed = on_changed, .arg = &changes};

    snprintf(address, sizeof address, "%s:%d", host, port);
    wire = dialer_new(&config);
    cr_assert_not_null(wire);
}

static void set_up(void)
{
    cr_assert_eq(uv_loop_init(&loop), 0);
    open_door();
}

static void tear_down(void)
{
    dialer_free(wire);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_expect_eq(uv_loop_close(&loop), 0, "nothing is left open");
    close(door);
}

TestSuite(wire, .init = set_up, .fini = tear_down, .timeout = 60);

static void turn(void)
{
    uint64_t due_ms;

    dialer_tick(wire, clock_mono_ms(), &due_ms);
    uv_run(&loop, UV_RUN_NOWAIT);
    poll(NULL, 0, 1);
}

/* The next connection that the wire makes. */
static int accept_one(void)
{
    uint64_t end_ms = clock_mono_ms() + PATIENCE_MS;
    int fd;

    while ((fd = accept(door, NULL, NULL)) < 0 && clock_mono_ms() < end_ms)
        turn();
    cr_assert_geq(fd, 0, "it connects");
    return fd;
}

static void expect_bytes(int fd, const void *bytes, size_t len)
{
    uint8_t came[64];
    size_t got = 0;

    while (got < len) {
        ssize_t n = recv(fd, came + got, len - got, MSG_DONTWAIT);

        got += n > 0 ? (size_t)n : 0;
        turn();
    }
    cr_expect_arr_eq(came, bytes, len);
}

static void say(int fd, const void *bytes, size_t len)
{
    cr_assert_eq(send(fd, bytes, len, MSG_NOSIGNAL), (ssize_t)len);
}

static int greet(void)
{
    int fd = accept_one();

    expect_bytes(fd, push, sizeof push);
    cr_expect_not(dialer_is_up(wire), "not before the other end has greeted");
    say(fd, pull, sizeof pull);
    while (!dialer_is_up(wire))
        turn();
    return fd;
}

Test(wire, messages_go_both_ways_and_come_whole_however_they_are_cut)
{
    static const uint8_t message[] = {0, 0, 0, 0, 0, 0, 0, 2, 'h', 'i'};
    uint8_t *bytes;
    size_t len;
    int fd;

    dial("127.0.0.1");
    fd = greet();
    cr_expect(dialer_is_new(wire));
    cr_expect_not(dialer_is_new(wire), "once for each connection");
    dialer_send(wire, (const uint8_t *)"hi", 2);
    expect_bytes(fd, message, sizeof message);
    for (size_t i = 0; i < sizeof message; i++) {
        cr_expect_not(dialer_receive(wire, &bytes, &len));
        say(fd, message + i, 1);
        for (int n = 0; n < 3; n++)
            turn();
    }
    while (!dialer_receive(wire, &bytes, &len))
        turn();
    cr_assert_eq(len, 2);
    cr_expect_arr_eq(bytes, "hi", 2);
    cr_expect_not(dialer_receive(wire, &bytes, &len));
    close(fd);
}

/* It may be another node of the cluster. */
Test(wire, if_the_program_at_one_address_is_refused_the_name_s_next_one_is_tried)
{
    int first = door, fd;

    dial("both.test");
    fd = greet();
    open_door_at(INADDR_LOOPBACK + 1);
    dialer_reject(wire, clock_mono_ms());
    close(fd);
    close(accept_one());
    cr_expect_lt(accept(first, NULL, NULL), 0, "not the first one again");
    close(first);
}

/* Another node of the cluster ends a connection on which it hears nothing that is meant for it. */
Test(wire, if_the_program_at_one_address_hangs_up_the_name_s_next_one_is_tried)
{
    int first = door, fd;

    dial("both.test");
    fd = greet();
    open_door_at(INADDR_LOOPBACK + 1);
    close(fd);
    close(accept_one());
    cr_expect_lt(accept(first, NULL, NULL), 0, "not the first one again");
    close(first);
}

/* More than fits the buffer is sent at once; nothing is taken meanwhile. */
Test(wire, many_great_messages_that_wait_are_all_there_later)
{
    static uint8_t message[8 + 300000];
    uint8_t *bytes;
    size_t len, sent = 0;
    int fd;

    dial("127.0.0.1");
    fd = greet();
    message[5] = 300000 >> 16;
    message[6] = (uint8_t)(300000 >> 8);
    message[7] = (uint8_t)300000;
    for (unsigned taken = 0; taken < 10;) {
        size_t at = sent % sizeof message;
        ssize_t n =
            sent < 10 * sizeof message
                ? send(fd, message + at, sizeof message - at, MSG_NOSIGNAL | MSG_DONTWAIT)
                : 0;

        sent += n > 0 ? (size_t)n : 0;
        turn();
        if (n > 0 || !dialer_receive(wire, &bytes, &len))
            continue;
        cr_assert_eq(len, 300000);
        taken++;
    }
    close(fd);
}

Test(wire, whoever_greets_otherwise_or_sends_too_much_is_left_and_tried_again)
{
    static const uint8_t endless[] = {0xff, 0, 0, 0, 0, 0, 0, 0};
    int fd;

    dial("127.0.0.1");
    fd = accept_one();
    say(fd, "HTTP/1.1", 8);
    close(fd);
    fd = greet();
    say(fd, endless, sizeof endless);
    while (dialer_is_up(wire))
        turn();
    close(fd);
    close(greet());
}

Test(wire, a_peer_that_refuses_is_tried_less_and_less_often_and_found_when_it_is_back)
{
    uint64_t begun_ms = clock_mono_ms(), due_ms, last_ms = 0;
    unsigned tries = 0;

    dial("127.0.0.1");
    close(door);
    while (clock_mono_ms() - begun_ms < 3000) {
        dialer_tick(wire, clock_mono_ms(), &due_ms);
        uv_run(&loop, UV_RUN_NOWAIT);
        poll(NULL, 0, 1);
        if (due_ms != last_ms)
            tries++;
        last_ms = due_ms;
    }
    /* A try changes it twice: after 0, 0.1, 0.3, 0.7, 1.5 s. */
    cr_expect_leq(tries, 12, "%u", tries);
    open_door();
    close(greet());
    cr_expect_lt(clock_mono_ms() - begun_ms, 3000 + 2 * DIALER_BACKOFF_MAX_MS);
}

Test(wire, a_peer_that_was_just_heard_is_tried_at_once)
{
    uint64_t due_ms, now_ms;

    dial("127.0.0.1");
    close(door);
    do {
        turn();
        now_ms = clock_mono_ms();
        dialer_tick(wire, now_ms, &due_ms);
    } while (!dialer_has_failed(wire) || due_ms <= now_ms + DIALER_BACKOFF_MIN_MS);
    dialer_retry_now(wire);
    open_door();
    dialer_tick(wire, now_ms, &due_ms);
    cr_expect_not(dialer_has_failed(wire), "it is being tried");
    close(greet());
}

/* The kernel drops what comes to a door before which too many wait. The wire's kernel asks again after 1 s, and then after 2 or 3 s. */
Test(wire, a_try_that_nobody_has_answered_is_begun_anew_when_the_peer_is_heard)
{
    const struct sockaddr_in in = {.sin_family = AF_INET,
                                   .sin_port = htons((uint16_t)port),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    uint64_t begun_ms;
    int waiting;

    cr_assert_eq(listen(door, 0), 0);
    waiting = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    cr_assert_eq(connect(waiting, (const struct sockaddr *)&in, sizeof in), 0);
    dial("127.0.0.1");
    begun_ms = clock_mono_ms();
    while (clock_mono_ms() - begun_ms < DIALER_SYN_MS + 50)
        turn();
    cr_assert_eq(listen(door, 8), 0);
    close(accept(door, NULL, NULL));
    begun_ms = clock_mono_ms();
    dialer_retry_now(wire);
    close(greet());
    cr_expect_lt(clock_mono_ms() - begun_ms, 600);
    close(waiting);
}

Test(wire, a_name_is_looked_up_and_each_of_its_addresses_is_tried)
{
    dial("localhost"); /* Often ::1 comes first, where nobody listens. */
    close(greet());
}

Test(wire, one_that_ends_in_the_middle_of_a_try_leaves_nothing)
{
    uint64_t due_ms;

    dial("localhost");
    dialer_tick(wire, clock_mono_ms(), &due_ms);
}
