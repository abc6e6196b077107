/* tests/unit/server/worker/test_client.c: a worker's end of the IPC, with a state process that comes, goes and comes again. */
#include "server/worker/client.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/ipc/dial.h"
#include "common/ipc/ipc.h"
#include "replica/state/doors.h"
#include "tests/lib/temp_dir.h"

enum { ANSWER_MS = 60000, TRIES = 2000, STEP_MS = 5 };

static char folder[TEMP_DIR_MAX];
static int epoll, counted;
static struct client *client;
static struct door *door;
static enum err failed;

/* The state process: what came last, and what it says to a HELLO and to a count. */
static unsigned hellos, asked, welcome_version = MSG_VERSION;
static unsigned items_expected = 1;
static bool welcomes = true, answers = true;
static struct msg_request request;
static uint64_t requester;

static void on_counted(void *owner, const struct msg_response *rep)
{
    cr_assert_eq(owner, &counted);
    cr_assert_eq(rep->number, 7);
    counted++;
}

static void start_state(void)
{
    const struct door_config config = {.path = IPC_WORKERS_PATH,
                                       .mode = 0600,
                                       .own = SP_PAIR0,
                                       .guest = "a worker",
                                       .receive_max = MSG_MAX,
                                       .send_max = MSG_MAX,
                                       .guests = 4};

    cr_assert_eq(door_open(&config, &door), ERR_OK);
}

static void stop_state(void)
{
    door_close(door);
    door = NULL;
}

static void init(void)
{
    log_init("test", LOG_LEVEL_NONE);
    temp_dir_enter(folder);
    cr_assert_eq(mkdir(IPC_FOLDER, 0700), 0);
    epoll = epoll_create1(EPOLL_CLOEXEC);
    cr_assert_geq(epoll, 0);
    cr_assert_eq(client_new(ANSWER_MS, on_counted, epoll, &client, &client), ERR_OK);
}

static void fini(void)
{
    client_free(client);
    door_close(door);
    close(epoll);
    temp_dir_remove(folder);
}

TestSuite(client, .init = init, .fini = fini);

static void answer_hello(uint64_t worker)
{
    const struct position here = {.number = 1};
    uint8_t bytes[MSG_HEADER_SIZE + MSG_WELCOME_SIZE];
    struct writer w = writer_of(bytes, sizeof bytes);

    msg_begin(&w, MSG_WELCOME);
    msg_put_welcome(&w, MSG_VERSION, &here);
    msg_end(&w, 1);
    bytes[MSG_HEADER_SIZE] = (uint8_t)welcome_version;
    door_send(door, worker, bytes, w.len);
}

static void answer_count(uint64_t worker)
{
    const struct msg_response rep = {.id = request.id,
                                     .correlation_id = request.correlation_id,
                                     .number = 7,
                                     .total = 7,
                                     .status = STATUS_FINAL};
    uint8_t bytes[MSG_HEADER_SIZE + MSG_RESPONSE_SIZE];
    struct writer w = writer_of(bytes, sizeof bytes);

    msg_begin(&w, MSG_RESPONSE);
    msg_put_response(&w, &rep);
    msg_end(&w, 1);
    door_send(door, worker, bytes, w.len);
}

static bool take(void *arg, uint64_t worker, const uint8_t *message, size_t len)
{
    struct reader r = reader_of(message, len);
    enum msg_type type;
    unsigned items;

    (void)arg;
    cr_assert_eq(msg_read_header(&r, &type, &items), ERR_OK);
    if (type == MSG_HELLO) {
        hellos++;
        if (welcomes)
            answer_hello(worker);
        return true;
    }
    cr_assert_eq(type, MSG_REQUEST);
    cr_assert_eq(items, items_expected);
    cr_assert_eq(msg_read_request(&r, &request), ERR_OK);
    asked++;
    requester = worker;
    if (answers)
        answer_count(worker);
    return true;
}

/* One turn of the worker's loop, and one of the state process's. */
static void turn(void)
{
    struct epoll_event event;

    if (door != NULL)
        door_take(door, 4, take, NULL);
    if (epoll_wait(epoll, &event, 1, STEP_MS) == 1) {
        cr_assert_eq(event.data.ptr, &client);
        failed = client_receive(client, clock_mono_ms());
    }
    client_send(client, 1, clock_mono_ms());
}

#define TURN_UNTIL(what)                             \
    for (int tries = 0; !(what); tries++) {          \
        cr_assert_lt(tries, TRIES, "never: " #what); \
        turn();                                      \
    }

static void count(void)
{
    struct msg_request req = {
        .verb = VERB_COUNT, .amount = 1, .name_len = 4, .name = "hits"};

    memset(req.id.byte, 1, sizeof req.id.byte);
    cr_assert_not_null(asks_ask(client_asks(client), &req, &counted, clock_mono_ms()));
}

Test(client, a_count_waits_for_a_state_process_and_is_asked_once)
{
    count();
    for (int i = 0; i < 10; i++)
        turn();
    cr_assert_not(client_served(client));
    start_state();
    TURN_UNTIL(counted == 1);
    cr_assert(client_served(client));
    cr_assert_eq(asked, 1u);
}

Test(client, a_count_that_was_not_answered_is_asked_again_of_the_next_state_process)
{
    struct id first;

    answers = false;
    start_state();
    count();
    TURN_UNTIL(asked == 1);
    first = request.id;
    stop_state();
    for (int i = 0; i < 10; i++)
        turn();
    answers = true;
    start_state();
    TURN_UNTIL(counted == 1);
    cr_assert(request.resent);
    cr_assert(id_equal(&first, &request.id));
}

Test(client, while_nobody_listens_the_worker_pauses_between_checks_and_replaces_nothing)
{
    uint64_t now = 1000000;

    for (int i = 0; i < 10; i++) {
        client_send(client, 0, now);
        cr_assert_gt(client_due_ms(client), now);
        cr_assert_leq(client_due_ms(client), now + 200);
        now = client_due_ms(client);
    }
    cr_assert_eq(client_recoveries(client), 0u);
}

Test(client, nothing_is_asked_before_the_next_state_process_has_said_where_it_is)
{
    start_state();
    TURN_UNTIL(client_served(client));
    stop_state();
    welcomes = false;
    hellos = 0;
    start_state();
    TURN_UNTIL(hellos > 0);
    count();
    for (int i = 0; i < 10; i++)
        turn();
    cr_assert_eq(asked, 0u);
}

Test(client, a_state_process_of_another_version_is_told)
{
    welcome_version = MSG_VERSION + 1;
    start_state();
    TURN_UNTIL(failed == ERR_VERSION);
}

/* Accepts the client's connection in place of the state process. */
static int intercept(void)
{
    struct pollfd listener = {.fd = ipc_listen(IPC_WORKERS_PATH, 0600), .events = POLLIN};
    int fd;

    cr_assert_eq(poll(&listener, 1, TRIES * STEP_MS), 1);
    fd = accept(listener.fd, NULL, NULL);
    cr_assert_geq(fd, 0);
    close(listener.fd);
    return fd;
}

static void turn_for(uint64_t ms)
{
    for (const uint64_t end = clock_mono_ms() + ms; clock_mono_ms() < end;)
        turn();
}

Test(client, a_dialer_that_never_connects_to_a_serving_state_process_is_replaced)
{
    intercept(); /* The dialer waits for a greeting for 10 s. */
    start_state();
    count();
    TURN_UNTIL(counted == 1);
    cr_assert_eq(client_recoveries(client), 1u);
    cr_assert_not(client_is_damaged(client));
}

Test(client, a_connection_that_goes_silent_is_replaced_and_its_request_is_resent)
{
    struct door *silent;

    start_state();
    TURN_UNTIL(client_served(client));
    silent = door;
    start_state();
    count();
    TURN_UNTIL(counted == 1);
    cr_assert(request.resent);
    cr_assert_eq(client_recoveries(client), 1u);
    cr_assert(client_is_damaged(client));
    door_close(silent);
}

/* With a short answer-time, or callers who hang up, no single request waits for long. */
Test(client, a_silent_connection_is_replaced_although_its_requests_are_given_up)
{
    const struct msg_request get = {.verb = VERB_GET, .name_len = 4, .name = "hits"};
    struct door *silent;
    struct ask *ask;

    start_state();
    TURN_UNTIL(client_served(client));
    silent = door;
    start_state();
    ask = asks_ask(client_asks(client), &get, &counted, clock_mono_ms());
    turn();
    asks_forget(client_asks(client), ask);
    TURN_UNTIL(client_recoveries(client) == 1);
    door_close(silent);
}

Test(client, a_response_is_delivered_although_its_connection_has_ended)
{
    answers = false;
    start_state();
    count();
    TURN_UNTIL(asked == 1);
    answer_count(requester);
    stop_state();
    /* The worker notices the end of the connection first. */
    for (int tries = 0; asks_connected(client_asks(client)); tries++) {
        cr_assert_lt(tries, TRIES);
        poll(NULL, 0, STEP_MS);
        client_send(client, 1, clock_mono_ms());
    }
    TURN_UNTIL(counted == 1);
}

/* Queues requests until libnng accepts no further message. */
static void fill_socket(uint64_t now)
{
    const struct msg_request req = {
        .verb = VERB_COUNT, .tag_len = TAG_MAX_BYTES, .name_len = 4, .name = "hits"};

    items_expected = MSG_ITEMS_MAX;
    /* Until one is not written, a message takes all that is asked. */
    for (int messages = 0; asks_due_ms(client_asks(client)) >= now + ANSWER_MS;
         messages++) {
        cr_assert_lt(messages, TRIES, "the socket takes all");
        for (unsigned i = 0; i < MSG_ITEMS_MAX; i++)
            cr_assert_not_null(asks_ask(client_asks(client), &req, &counted, now));
        client_send(client, 1, now);
    }
}

/* Runs the worker alone, as while the state process is in fdatasync(). */
static void stall_for(uint64_t ms)
{
    struct door *stalled = door;

    door = NULL;
    turn_for(ms);
    door = stalled;
}

Test(client, a_ping_that_meets_a_full_socket_is_sent_later)
{
    answers = false;
    start_state();
    TURN_UNTIL(client_served(client));
    fill_socket(clock_mono_ms());
    stall_for(300);
    TURN_UNTIL(hellos == 2);
    cr_assert_eq(client_recoveries(client), 0u);
}

/* The state process greets the probe, but has not yet read as far as the ping. */
Test(client, a_slow_commit_with_a_backlog_of_requests_is_no_fault)
{
    answers = false;
    start_state();
    TURN_UNTIL(client_served(client));
    fill_socket(clock_mono_ms());
    stall_for(550);
    turn();
    stall_for(700);
    cr_assert_eq(client_recoveries(client), 0u);
}

Test(client, a_slow_response_is_no_fault_and_pings_do_not_repeat_the_request)
{
    answers = false;
    start_state();
    count();
    TURN_UNTIL(hellos == 6);
    cr_assert_eq(asked, 1u);
    cr_assert_eq(client_recoveries(client), 0u);
}

Test(client, a_stalled_state_process_is_no_fault)
{
    start_state();
    TURN_UNTIL(client_served(client));
    count();
    stall_for(1500); /* longer than a recovery would take */
    TURN_UNTIL(counted == 1);
    cr_assert_eq(asked, 1u);
    cr_assert_eq(client_recoveries(client), 0u);
}

Test(client, bytes_that_are_no_message_end_the_connection_and_another_is_made)
{
    static const uint8_t junk[] = {0,    'S',  'P',  0,    0,    SP_PAIR0,
                                   0,    0,    0xff, 0xff, 0xff, 0xff,
                                   0xff, 0xff, 0xff, 0xff, 0xff};
    const int fd = intercept();

    cr_assert_eq(write(fd, junk, sizeof junk), (ssize_t)sizeof junk);
    start_state();
    TURN_UNTIL(client_served(client));
    close(fd);
}

Test(client, a_state_process_that_stands_still_keeps_no_worker_busy)
{
    unsigned turns = 0;
    uint64_t end;

    answers = false;
    start_state();
    count();
    TURN_UNTIL(asked == 1);
    end = clock_mono_ms() + 200;
    while (clock_mono_ms() < end) {
        struct epoll_event event;
        uint64_t now = clock_mono_ms(), due = client_due_ms(client);

        cr_assert_gt(due, now, "it would turn without a pause");
        epoll_wait(epoll, &event, 1, (int)(due < end ? due - now : end - now));
        client_send(client, 1, clock_mono_ms());
        turns++;
    }
    cr_assert_lt(turns, 10u);
}

/* What the socket does not take at once is written when there is room, and meanwhile nothing else is due. */
Test(client, queued_requests_are_not_due_while_a_message_waits_for_the_socket)
{
    uint64_t now = clock_mono_ms(), end = now + ANSWER_MS;

    answers = false;
    start_state();
    TURN_UNTIL(client_served(client));
    fill_socket(now);
    /* If libnng's thread was merely slow, the socket still has room. */
    for (int tries = 0; client_due_ms(client) <= now + ASKS_GATHER_MS; tries++) {
        cr_assert_lt(tries, TRIES, "requests are due although the socket is full");
        client_send(client, 1, now);
        fill_socket(now);
    }
    TURN_UNTIL(asks_due_ms(client_asks(client)) >= end);
}
