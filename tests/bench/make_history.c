/* tests/bench/make_history.c: Writes a new state directory with years of a site's calls, which end now.
 *
 *   make_history hotel|office DAYS DIRECTORY [CALLS_PER_DAY]
 *
 * The hotel has the rooms 100 to 199 and 300 calls a day, and checks each room out every fourth day. The
 * office has the phones 100 to 299 and 500 calls a day. All phones get a label on the first day.
 *
 * Every year has the same calls and begins a new segment, so that logs of different lengths can be compared.
 * Segments have 1 MiB, and a block has ten calls. Months are those of UTC. It prints one line for each day:
 * its start in seconds since 1970, and its minutes. */
#include <assert.h>
#include <inttypes.h>
#include <semaphore.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/rules/phone_labels.h"
#include "common/rules/quota_names.h"
#include "common/rules/stay_note.h"
#include "replica/engine/dir/key.h"
#include "replica/engine/dir/state_dir.h"
#include "replica/engine/node/node.h"
#include "replica/history/date_scan.h"

enum {
    FIRST_PHONE = 100,
    ROOMS = 100,
    STAY_DAYS = 4,
    YEAR_DAYS = 365,
    BLOCK_CALLS = 10,
    DAY_MS = 24 * 3600 * 1000,
};

struct site {
    bool is_hotel;
    unsigned phones, calls_per_day;
    struct node *node;
    struct node_time now;
    sem_t made;
    struct stay_note stay[ROOMS];
    int32_t stay_minutes[ROOMS]; /* of the open stay, in the current month */
};

/* These replace the C library's functions, because the output need not survive a crash. */
int fsync(int fd)
{
    (void)fd;
    return 0;
}

int fdatasync(int fd)
{
    return fsync(fd);
}

static void check(enum err err, const char *what)
{
    if (err == ERR_OK)
        return;
    fprintf(stderr, "make_history: cannot %s: %s\n", what, err_name(err));
    exit(1);
}

/* ---- the node ---- */

static void notify(void *made)
{
    sem_post(made);
}

static void check_response(void *arg, uint64_t id, const struct msg_response *response)
{
    (void)arg, (void)id;
    check(response->status == STATUS_FINAL ? ERR_OK : ERR_REFUSED, "write");
}

static void settle(struct site *s)
{
    uint64_t next_ms;

    check(node_maintain(s->node, s->now, &next_ms), "maintain the log");
    while (node_busy(s->node)) {
        if (next_ms > s->now.mono_ms)
            sem_wait(&s->made);
        check(node_maintain(s->node, s->now, &next_ms), "maintain the log");
    }
}

static void commit(struct site *s)
{
    check(node_commit(s->node, s->now), "commit");
    settle(s);
}

static void set_time(struct site *s, uint64_t ms)
{
    s->now = (struct node_time){ms, ms};
    settle(s);
}

static void submit(struct site *s, struct msg_request request, unsigned phone)
{
    static const struct id none;
    static uint64_t serial;
    char key[16];

    snprintf(key, sizeof key, "%u", FIRST_PHONE + phone);
    serial++;
    if (id_equal(&request.id, &none))
        crypto_generichash(request.id.byte, ID_BYTES, (const uint8_t *)&serial,
                           sizeof serial, NULL, 0);
    request.of = phone_text(key);
    request.heard = node_position(s->node);
    check(node_count(s->node, &request, serial, s->now), "write");
}

static struct msg_request request_of(enum verb verb, const char *name)
{
    struct msg_request request = {.verb = (uint8_t)verb,
                                  .name_len = (uint8_t)strlen(name)};

    memcpy(request.name, name, request.name_len);
    return request;
}

static void remember(struct site *s, const char *name, unsigned phone,
                     struct msg_text value)
{
    struct msg_request request = request_of(VERB_REMEMBER, name);

    request.text = value;
    submit(s, request, phone);
}

/* ---- a day ---- */

static unsigned call(struct site *s, uint32_t random, unsigned serial)
{
    static const char *const routes[] = {"national", "mobile", "abroad"};
    const unsigned phone = random % s->phones, seconds = 1 + (random >> 8) % 600;
    struct msg_request count = request_of(VERB_COUNT, MINUTES_QUOTA);

    count.per = PER_MONTH;
    count.amount = (int32_t)((seconds + 59) / 60);
    count.tag_len = (uint8_t)snprintf(
        count.tag, sizeof count.tag, "%us id=[%s]%" PRIu64 ".%u", seconds,
        routes[(random >> 20) % 3], s->now.wall_ms / 1000 - seconds, serial);
    submit(s, count, phone);
    if (s->is_hotel)
        s->stay_minutes[phone] += count.amount;
    return (unsigned)count.amount;
}

/* Writes what replica/phones/check_out.h does, but for a day's rooms in one block for each step. */
static void check_out(struct site *s, unsigned first_room)
{
    char text[PHONE_NOTE_SIZE];

    for (enum stay_state state = STAY_CLOSING; state <= STAY_CLOSED; state++) {
        for (unsigned room = first_room; room < ROOMS; room += STAY_DAYS) {
            struct stay_note *note = &s->stay[room];

            if (state == STAY_CLOSING)
                *note = (struct stay_note){.n = note->n + 1,
                                           .from_ms = note->at_ms,
                                           .at_ms = s->now.wall_ms,
                                           .amount[STAY_MINUTES] = s->stay_minutes[room],
                                           .quota = {MINUTES_QUOTA, PER_MONTH},
                                           .by = "desk"};
            else if (note->amount[STAY_MINUTES] != 0)
                submit(s, stay_note_correction(note, STAY_MINUTES), room);
            note->state = state;
            s->stay_minutes[room] = 0;
            remember(s, phone_note_names[PHONE_NOTE_STAY], room,
                     stay_note_format(note, text));
        }
        commit(s);
    }
}

static int day_of_month(uint64_t ms)
{
    const time_t seconds = (time_t)(ms / 1000);
    struct tm date;

    return gmtime_r(&seconds, &date)->tm_mday;
}

static void write_day(struct site *s, uint64_t start_ms, unsigned days_left)
{
    const unsigned day = days_left % YEAR_DAYS;
    uint64_t random = day, minutes = 0;

    if (day == 0 && wal_can_end_segment(node_wal(s->node)))
        check(wal_end_segment((struct wal *)node_wal(s->node)), "end a segment");
    if (day_of_month(start_ms) == 1)
        memset(s->stay_minutes, 0, sizeof s->stay_minutes);
    for (unsigned i = 0; i < s->calls_per_day; i++) {
        if (i % BLOCK_CALLS == 0) {
            commit(s);
            set_time(s, start_ms + (uint64_t)DAY_MS / 2 * (i + 1) / s->calls_per_day);
        }
        random = random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
        minutes += call(s, (uint32_t)(random >> 32), i);
    }
    commit(s);
    set_time(s, start_ms + (uint64_t)DAY_MS / 4 * 3);
    if (s->is_hotel)
        check_out(s, day % STAY_DAYS);
    printf("%" PRIu64 " %" PRIu64 "\n", start_ms / 1000, minutes);
}

static void write_index(const struct site *s)
{
    const struct date_scan scan = {.limit_lsn = wal_mark(node_wal(s->node)).lsn};
    struct date_index index = {0};
    struct writer w;

    check(date_scan_run(&scan, "log", &index), "read the dates");
    w = date_index_encode(&index);
    check(w.full ? ERR_MEMORY : state_dir_put("log/" DATE_INDEX_FILE, w.start, w.len),
          "write the dates");
    free(w.start);
    date_index_clear(&index);
}

static void write_history(struct site *s, unsigned days)
{
    const uint64_t today_ms = clock_wall_ms() / DAY_MS * DAY_MS,
                   start_ms = today_ms - (uint64_t)days * DAY_MS;
    struct node_config config = {
        .core = {.crypto = &crypto_real,
                 .node_name = "test",
                 .items_max = SIZE_MAX,
                 .requests = 1 << 16},
        .segment_bytes = WAL_SEGMENT_MIN,
        .checkpoint_bytes = WAL_SEGMENT_MIN,
        .checkpoint_ms = DAY_MS,
        .keep = {.max_bytes = UINT64_MAX, .max_age_ms = UINT64_MAX},
        .reply = check_response};

    s->now = (struct node_time){start_ms, start_ms};
    randombytes_buf(&config.core.cluster, sizeof config.core.cluster);
    randombytes_buf(&config.core.stream, sizeof config.core.stream);
    check(key_read(true, &config.core.key), "create the key");
    check(disk_posix_open("log", notify, &s->made, &config.disk), "open the log");
    check(node_open(&config, s->now, &s->node), "open the log");
    settle(s);
    assert(s->phones > 0);
    for (unsigned phone = 0; phone < s->phones; phone++)
        remember(s, PHONE_LABELS_LIST, phone, phone_text("First label"));
    commit(s);
    for (unsigned day = 0; day < days; day++)
        write_day(s, start_ms + (uint64_t)day * DAY_MS, days - day);
    node_want_checkpoint(s->node);
    settle(s);
    write_index(s);
    node_close(s->node);
    disk_posix_close(config.disk);
}

int main(int argc, char **argv)
{
    static struct site s;

    if (argc < 4 || argc > 5 ||
        (strcmp(argv[1], "hotel") != 0 && strcmp(argv[1], "office") != 0)) {
        fputs("usage: make_history hotel|office DAYS DIRECTORY [CALLS_PER_DAY]\n",
              stderr);
        return 2;
    }
    s.is_hotel = strcmp(argv[1], "hotel") == 0;
    s.phones = s.is_hotel ? ROOMS : 2 * ROOMS;
    s.calls_per_day = argc == 5    ? (unsigned)strtoul(argv[4], NULL, 10)
                      : s.is_hotel ? 300
                                   : 500;
    if (sodium_init() < 0 || setenv("TZ", "UTC0", 1) != 0 ||
        sem_init(&s.made, 0, 0) != 0 || mkdir(argv[3], 0700) != 0 ||
        chdir(argv[3]) != 0 || mkdir("log", 0700) != 0)
        check(err_errno("create", argv[3]), "create the state directory");
    tzset();
    check(state_dir_put("FORMAT", STATE_FORMAT, strlen(STATE_FORMAT)), "write FORMAT");
    write_history(&s, (unsigned)strtoul(argv[2], NULL, 10));
    return 0;
}
