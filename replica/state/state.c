/* replica/state/state.c: the state process: its loop. What workers (workers.h), programs (programs.h) and peers (network.h) send
 * goes to the node, and the answers go back when they are durable. One turn: drain what has come, one commit, the answers,
 * what peers are to hear, then what is not on the way of a count. While it syncs, the next counts gather in the sockets. */
#include "replica/state/state.h"

#include <assert.h>
#include <poll.h>
#include <signal.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/ipc/ipc.h"
#include "replica/cluster/cluster.h"
#include "replica/cluster/final_numbers.h"
#include "replica/cluster/join.h"
#include "replica/control/control.h"
#include "replica/core/final.h"
#include "replica/core/peers.h"
#include "replica/dir/dir.h"
#include "replica/dir/disk_full.h"
#include "replica/dir/key.h"
#include "replica/disk/archiver.h"
#include "replica/net/network.h"
#include "replica/node/look.h"
#include "replica/node/node.h"
#include "replica/node/node_time.h"
#include "replica/state/completion.h"
#include "replica/state/group_socket.h"
#include "replica/state/programs.h"
#include "replica/state/tz_name.h"
#include "replica/state/workers.h"

enum {
    GAUGES_MS = 250, /* between two looks that others get */
    MEMBERS_MS =
        1000, /* for peers to be heard after a start; one that is away is not waited for longer */
    ETCD_MS =
        1500, /* for etcd's first answer after a start, and its last ones before an end, at most */
    CONTROLS_MAX = 64,
    /* Files that may be open: those connections, other nodes' ones, and the log's, generously. */
    DESCRIPTORS = STATE_WORKERS_MAX + WORKERS_ADDS_MAX + CONTROLS_MAX +
                  PROGRAMS_GROUP_MAX + NETWORK_PIPES_MAX + 256,
};

/* Bytes that old log leaves free for all others on this file system. tallyctl doctor complains below half of it. */
enum { LEFT_FREE = 512 * 1024 * 1024 };

struct state {
    const struct conf *conf;
    struct disk *disk;
    struct archived_disk *archive; /* NULL: old files of the log are deleted */
    struct node *node;
    struct cluster cluster;
    struct cluster_settings in_force;
    const struct warden_status_shm *warden_board;
    char name[NODE_NAME_MAX + 1];
    unsigned copies_wait_ms;
    uint8_t told_bits;          /* that the master has heard */
    struct network *network;    /* NULL: it has listened for no peer so far */
    struct control_about about; /* for programs */
    struct control_calls_source calls;
    struct gauges *gauges;    /* which /metrics shows */
    struct conf_web metrics;  /* whether somebody does, and the counters that they show */
    uint64_t shown_ms;        /* when they were last brought up to date; 0: never */
    uint64_t totals_ms;       /* the same of those counters */
    struct shm_status *board; /* for processes that show how the node is */
    struct conf_web web;      /* what the page in the browser shows */
    uint64_t board_ms;        /* as shown_ms */
    struct shm_pages *page_board;
    struct conf_page_patterns pages; /* whose counters are on it */
    uint64_t pages_ms;               /* as shown_ms */
    bool serves;                     /* callers and programs, at that time */
    uv_loop_t loop;
    uv_poll_t workers_readable, control_readable, settings_readable;
    int settings_fd;
    uv_async_t made; /* the disk has made a file; sent by its thread */
    uv_timer_t due;
    uv_idle_t slices; /* while the node has any to be done */
    uv_signal_t term;
    struct workers *workers;
    struct programs *control; /* tallyctl's socket */
    struct programs_group *group;
    struct final_numbers *finals;
    bool stopping;
    uint64_t end_ms; /* see is_over(); 0: workers are still heard */
    bool restored;   /* STATE_RESTORED is there */
    bool waiting;    /* for a segment or for peers: counts are kept meanwhile */
    uint64_t
        peers_due_ms; /* until then it waits for the peers that are to hold copies; see awaits_peers() */
    uint64_t members_due_ms; /* and until then for all to say which version they are */
    uint64_t etcd_due_ms;    /* and until then for etcd: see awaits_etcd() */
    int exit_code;
};

/* Nothing may be answered any more: what was not answered is asked again after the recovery. */
static void state_fail(struct state *s, enum err err)
{
    log_error("stopping to recover: %s", err_name(err));
    s->exit_code = STATE_EXIT_FAILED;
    uv_stop(&s->loop);
}

/* ---- the loop ---- */

static void on_due(uv_timer_t *timer);
static void on_slice(uv_idle_t *idle);
static void turn(void *arg);

/* For copies-wait after the start: new counts would be refused only because it takes a moment until the peers are
 * there. And for MEMBERS_MS: a voter could be counted by another spelling of his number than at an older node. */
static bool awaits_peers(const struct state *s, uint64_t now_ms)
{
    return (now_ms < s->peers_due_ms && !core_copies_to_be_had(node_core(s->node))) ||
           (now_ms < s->members_due_ms && !core_knows_members(node_core(s->node)) &&
            s->network != NULL && network_awaits_peers(s->network));
}

/* After a start, numbers are PROVISIONAL until etcd has said that it still has them. Counts that have waited through a restart
 * wait that moment, too, unless etcd has failed already. */
static bool awaits_etcd(const struct state *s, uint64_t now_ms)
{
    enum giver giver = core_giver(node_core(s->node));

    return now_ms < s->etcd_due_ms && (giver == GIVER_LOOKS || giver == GIVER_BEGINS) &&
           final_numbers_failed(s->finals) == 0;
}

/* Callers wait for their answers as long as answer-time, peers send again, and a segment is made in much
 * less. */
static void wait_before_counts(struct state *s, uint64_t now_ms)
{
    bool is_short = node_short(s->node);

    if (s->network != NULL)
        network_pause(s->network, is_short);
    s->waiting = is_short || awaits_peers(s, now_ms) || awaits_etcd(s, now_ms);
}

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* True if it is time to show again what was shown at *shown_ms. If not, *due_ms becomes that time, unless it is earlier. */
static bool is_to_show(uint64_t *shown_ms, uint64_t every_ms, uint64_t now_ms,
                       uint64_t *due_ms)
{
    if (*shown_ms != 0 && now_ms - *shown_ms < every_ms) {
        *due_ms = earlier(*due_ms, *shown_ms + every_ms);
        return false;
    }
    *shown_ms = now_ms;
    return true;
}

/* Only if figures are served. *due_ms: when what happened since will be shown. */
static void show(struct state *s, uint64_t now_ms, uint64_t *due_ms)
{
    *due_ms = UINT64_MAX;
    if (s->metrics.listen.len == 0)
        return;
    if (is_to_show(&s->shown_ms, GAUGES_MS, now_ms, due_ms))
        gauges_publish(s->gauges, s->node, s->network, s->finals);
    if (is_to_show(&s->totals_ms, SHM_STATUS_MS, now_ms, due_ms))
        gauges_publish_totals(s->gauges, s->node, &s->metrics);
}

/* Whether the node serves, which the other processes tell, and what the page in the browser shows. */
static void show_board(struct state *s, uint64_t now_ms, uint64_t *due_ms)
{
    shm_status_live(s->board, now_ms);
    *due_ms = now_ms + SHM_STATUS_ALIVE_MS;
    if (!is_to_show(&s->board_ms, s->serves ? SHM_STATUS_MS : SHM_STATUS_UNSERVED_MS,
                    now_ms, due_ms))
        return;
    s->about.now_ms = now_ms;
    s->serves = shm_status_publish(s->board, s->node, &s->about,
                                   s->web.listen.len > 0 ? &s->web : NULL);
    if (!s->serves)
        *due_ms = now_ms + SHM_STATUS_UNSERVED_MS;
}

/* The counters of [page NAME]. A name may have the time in it, so the time zone is looked at again, too. */
static void show_pages(struct state *s, uint64_t now_ms, uint64_t *due_ms)
{
    time_t now = (time_t)(clock_wall_ms() / 1000);
    struct tm local = {.tm_mday = 1};

    *due_ms = UINT64_MAX;
    if (s->pages.count == 0 || s->web.listen.len == 0 ||
        !is_to_show(&s->pages_ms, SHM_PAGES_MS, now_ms, due_ms))
        return;
    tzset();
    localtime_r(&now, &local);
    shm_pages_publish(s->page_board, s->node, &s->pages, &local);
}

/* Whether the file is gone for good does not matter: where it comes back the node only waits once more. */
static void forget_restore(struct state *s)
{
    if (!s->restored || !core_is_open(node_core(s->node)))
        return;
    s->restored = false;
    if (unlink(STATE_RESTORED) != 0)
        err_errno("remove", STATE_RESTORED);
}

/* While this is active the loop waits for nothing, and looks at the sockets between two slices. A timer would leave a
 * millisecond idle between them. */
static void watch_slices(struct state *s)
{
    if (node_has_slice(s->node))
        uv_idle_start(&s->slices, on_slice);
    else
        uv_idle_stop(&s->slices);
}

/* When there is something to do for programs, or for counts that were kept, though nothing happens. */
static uint64_t asked_due(struct state *s, uint64_t now_ms)
{
    struct programs *group = programs_group(s->group);
    uint64_t due_ms = programs_expire(s->control, now_ms);
    bool kept = programs_keep(s->control) || workers_keep(s->workers);

    if (group != NULL) {
        due_ms = earlier(due_ms, programs_expire(group, now_ms));
        kept = kept || programs_keep(group);
    }
    return kept && !s->waiting ? now_ms : due_ms;
}

/* Returns when to look at the archive again. Files that it did not take go there after the next checkpoint. */
static uint64_t see_archive(struct state *s, uint64_t now_ms)
{
    uint64_t next_ms = UINT64_MAX;

    if (s->archive != NULL && archived_disk_turn(s->archive, now_ms, &next_ms))
        node_want_checkpoint(s->node);
    return next_ms;
}

/* True if workers' counts are about to get their answers. */
static bool owes_answers(struct state *s)
{
    struct node_figures figures;

    node_figures(s->node, &figures);
    return workers_keep(s->workers) ||
           (figures.core.giver == GIVER_ETCD && figures.core.unnumbered > 0);
}

/* An end begins with a checkpoint. After that, workers are no longer heard: they ask the next state process. What was taken is
 * still answered, until end_ms at most, because the next process may have no FINAL number for a count that etcd was asked about. */
static bool is_over(struct state *s, uint64_t now_ms)
{
    if (!s->stopping || node_busy(s->node))
        return false;
    if (s->end_ms == 0) {
        s->end_ms = now_ms + ETCD_MS;
        uv_poll_stop(&s->workers_readable);
    }
    return now_ms >= s->end_ms || !owes_answers(s);
}

/* What follows a commit. */
static void settle(struct state *s)
{
    struct node_time now = node_time_now();
    uint64_t next_ms, network_ms = UINT64_MAX, finals_ms, show_ms, board_ms, pages_ms,
                      wait_ms;
    enum err err;

    workers_send(s->workers);
    if (s->network != NULL)
        network_turn(s->network, now.mono_ms, &network_ms);
    network_ms = earlier(network_ms, cluster_turn(&s->cluster, now.mono_ms));
    forget_restore(s);
    err = node_maintain(s->node, now, &next_ms);
    workers_send(s->workers); /* Some may have waited long enough. */
    if (err != ERR_OK) {
        state_fail(s, err);
        return;
    }
    if (is_over(s, now.mono_ms)) {
        uv_stop(&s->loop);
        return;
    }
    final_numbers_turn(s->finals, now, &finals_ms);
    watch_slices(s);
    show(s, now.mono_ms, &show_ms);
    show_board(s, now.mono_ms, &board_ms);
    show_pages(s, now.mono_ms, &pages_ms);
    wait_before_counts(s, now.mono_ms);
    if (awaits_peers(s, now.mono_ms))
        next_ms = earlier(next_ms, now.mono_ms < s->members_due_ms ? s->members_due_ms
                                                                   : s->peers_due_ms);
    if (awaits_etcd(s, now.mono_ms))
        next_ms = earlier(next_ms, s->etcd_due_ms);
    if (s->end_ms > now.mono_ms)
        next_ms = earlier(next_ms, s->end_ms);
    next_ms = earlier(next_ms, earlier(network_ms, earlier(finals_ms, show_ms)));
    next_ms = earlier(next_ms, earlier(board_ms, pages_ms));
    next_ms = earlier(next_ms, see_archive(s, now.mono_ms));
    next_ms = earlier(next_ms, asked_due(s, now.mono_ms));
    if (next_ms == UINT64_MAX) {
        uv_timer_stop(&s->due);
        return;
    }
    /* Not 0: libuv 1.44 runs such a timer again and again before it looks at the sockets. */
    wait_ms = next_ms > now.mono_ms ? next_ms - now.mono_ms : 1;
    uv_update_time(&s->loop);
    uv_timer_start(&s->due, on_due, wait_ms, 0);
}

static void commit_and_settle(struct state *s);

static void on_due(uv_timer_t *timer)
{
    commit_and_settle(timer->data);
}

static void on_slice(uv_idle_t *idle)
{
    commit_and_settle(idle->data);
}

static void on_made(uv_async_t *async)
{
    commit_and_settle(async->data);
}

static enum err commit(struct state *s)
{
    const struct core *core = node_core(s->node);
    bool anything = core_gathered(core);
    uint64_t begun_us = clock_mono_us();
    enum err err = node_commit(s->node, node_time_now());

    if (anything && err == ERR_OK)
        times_add(&gauges_times(s->gauges)->commits, clock_mono_us() - begun_us);
    return err;
}

/* Does the node take counts now, or is it soon to? */
static bool is_ready(const struct state *s)
{
    uint64_t now_ms = clock_mono_ms();

    return !node_short(s->node) && !awaits_peers(s, now_ms) && !awaits_etcd(s, now_ms);
}

static enum err ask_kept(struct state *s, struct programs *programs)
{
    if (programs == NULL || !programs_keep(programs) || !is_ready(s))
        return ERR_OK;
    return programs_ask(programs, node_time_now());
}

/* ---- peers and etcd ---- */

static uint8_t bits_for_master(const struct state *s)
{
    return (uint8_t)((cluster_has_list(&s->cluster) ? STATE_HAS_LIST : 0) |
                     (cluster_runs_etcd(&s->cluster) ? STATE_RUNS_ETCD : 0));
}

static void tell_alive(struct state *s)
{
    const uint8_t bits = bits_for_master(s);

    /* It is no error if the master has ended (EPIPE), or has not read the earlier answers yet (EAGAIN). */
    if (send(s->settings_fd, &bits, 1, MSG_NOSIGNAL | MSG_DONTWAIT) == 1)
        s->told_bits = bits;
    else if (errno != EPIPE && errno != EAGAIN)
        err_errno("answer", "the master");
}

static enum err open_network(struct state *s)
{
    const struct network_config config = {.loop = &s->loop,
                                          .node = s->node,
                                          .key = &s->cluster.key,
                                          .name = s->name,
                                          .listen = s->in_force.listen,
                                          .join_wait_ms = s->conf->join_ms,
                                          .readable = turn,
                                          .arg = s,
                                          .nodes = cluster_take_nodes,
                                          .guest = cluster_take_guest,
                                          .cluster = &s->cluster};
    enum err err = network_open(&config, clock_mono_ms(), &s->network);

    s->about.network = s->network;
    return err;
}

/* Nothing may be gathered or unwritten. A port that is open stays so. */
static enum err set_peers(struct state *s)
{
    char listen[sizeof s->in_force.listen];
    enum err err = ERR_OK;

    memcpy(listen, s->in_force.listen, sizeof listen);
    cluster_settings(&s->cluster, &s->in_force);
    cluster_name(&s->cluster, s->name);
    core_set_copies(node_core(s->node), s->in_force.copies, s->copies_wait_ms);
    if (s->network != NULL)
        memcpy(s->in_force.listen, listen, sizeof listen);
    else if (s->in_force.listen[0] != '\0')
        err = open_network(s);
    if (err != ERR_OK || s->network == NULL)
        return err;
    err = network_set(s->network, s->in_force.peers, s->in_force.count);
    cluster_set_network(&s->cluster, s->network);
    return err;
}

static bool is_same_etcd(const struct conf_etcd *a, const struct conf_etcd *b)
{
    bool same = a->era == b->era && a->endpoint_count == b->endpoint_count;

    for (size_t i = 0; i < a->endpoint_count && same; i++)
        same = strcmp(a->endpoints[i].url, b->endpoints[i].url) == 0;
    return same;
}

/* The list of nodes has changed, or with `reloaded` tally.conf has. */
static enum err follow_cluster(struct state *s, bool reloaded)
{
    const struct conf_etcd before = s->in_force.etcd;
    enum err err =
        s->network != NULL || !reloaded ? node_flush(s->node, node_time_now()) : ERR_OK;

    if (err == ERR_OK)
        err = set_peers(s);
    if (err == ERR_OK) /* Some who wait may have enough now. */
        err = node_commit(s->node, node_time_now());
    if (err == ERR_OK && (reloaded || !is_same_etcd(&before, &s->in_force.etcd)))
        final_numbers_set(s->finals, &s->in_force.etcd);
    if (!reloaded || bits_for_master(s) != s->told_bits)
        tell_alive(s); /* The master reads the list, too. */
    s->board_ms = 0;
    return err;
}

static void begin_to_stop(struct state *s)
{
    if (!s->stopping)
        node_want_checkpoint(s->node);
    s->stopping = true;
}

/* ---- what comes in ---- */

/* What was put off is made durable before peers are told what is held. */
static void commit_and_settle(struct state *s)
{
    enum err err = is_ready(s) ? workers_ask(s->workers) : ERR_OK;

    if (err == ERR_OK)
        err = ask_kept(s, s->control);
    if (err == ERR_OK)
        err = ask_kept(s, programs_group(s->group));
    if (err == ERR_OK)
        err = commit(s);
    if (err == ERR_OK && cluster_has_changed(&s->cluster))
        err = follow_cluster(s, false);
    if (s->cluster.enters)
        begin_to_stop(s);
    if (err != ERR_OK)
        state_fail(s, err);
    else
        settle(s);
}

/* Programs of the group share the commit with callers: one of their own would double the time that callers wait. */
static void turn(void *arg)
{
    struct state *s = arg;
    struct programs *group = programs_group(s->group);
    enum err err = s->end_ms == 0 ? workers_take(s->workers, is_ready(s)) : ERR_OK;

    if (err == ERR_OK && group != NULL)
        err = programs_take(group, is_ready(s), node_time_now());
    if (err == ERR_OK && s->network != NULL && !node_short(s->node))
        err = network_take(s->network);
    if (err != ERR_OK)
        state_fail(s, err);
    else
        commit_and_settle(s);
}

static void on_workers_readable(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    turn(poll->data);
}

/* With an archive, old log goes there at once: it may be the only copy on another machine. */
static struct retention_limits limits_of(const struct state *s, unsigned days,
                                         size_t bytes)
{
    return (struct retention_limits){.bytes = s->archive != NULL ? 0 : bytes,
                                     .ms = days * UINT64_C(24 * 3600 * 1000),
                                     .free = LEFT_FREE};
}

static void take_written(struct state *s, unsigned copies, const struct conf_etcd *etcd,
                         const struct conf_peer *peers, size_t count)
{
    struct cluster_settings *written = &s->cluster.written;

    memcpy(written->listen, s->conf->peer_listen, sizeof written->listen);
    written->copies = copies;
    written->etcd = *etcd;
    written->count = count;
    memcpy(written->peers, peers, count * sizeof *peers);
}

/* The master has read another tally.conf, or asks. */
static void on_settings_readable(uv_poll_t *poll, int status, int events)
{
    struct state *s = poll->data;
    static struct state_settings new;
    struct retention_limits keep;
    ssize_t len = recv(s->settings_fd, &new, sizeof new, MSG_DONTWAIT);
    enum err err;

    (void)status;
    (void)events;
    if (len <= 0) {
        /* The master is no more, and so will this process be in a moment. */
        if (len == 0)
            uv_poll_stop(poll);
        return;
    }
    if (len == 1) {
        tell_alive(s);
        return;
    }
    assert(len == sizeof new &&new.count <= CONF_MEMBERS_MAX);
    s->copies_wait_ms = new.copies_wait_ms;
    take_written(s, new.copies, &new.etcd, new.peers, new.count);
    node_set_limits(s->node, new.counters, new.checkpoint_bytes, new.checkpoint_ms);
    keep = limits_of(s, new.keep_days, new.keep_bytes);
    node_set_keep(s->node, &keep);
    node_set_format(s->node, (uint8_t) new.format);
    programs_group_set(s->group, &new.programs);
    s->about.programs_failed = programs_group_failed(s->group);
    s->metrics = new.metrics;
    s->web = new.web;
    s->pages = new.pages;
    s->shown_ms = s->totals_ms = s->board_ms = s->pages_ms = 0;
    err = follow_cluster(s, true);
    if (err != ERR_OK)
        state_fail(s, err); /* The next start has the list from its configuration. */
    else
        settle(s);
}

/* An answer of etcd's. */
static void on_numbers(void *arg, enum err err)
{
    struct state *s = arg;

    if (err != ERR_OK)
        state_fail(s, err);
    else
        settle(s);
}

/* For tallyctl: durable before it is told. */
static enum err retire(void *arg, struct core_retirement *wanted, enum status *status)
{
    struct state *s = arg;
    enum err err;

    randombytes_buf(&wanted->id, sizeof wanted->id);
    err = node_retire(s->node, wanted, node_time_now(), status);
    if (err != ERR_OK)
        state_fail(s, err);
    return err;
}

static enum err close_vote(void *arg, struct core_closing *wanted, enum status *status,
                           bool *changed)
{
    struct state *s = arg;
    enum err err;

    randombytes_buf(&wanted->id, sizeof wanted->id);
    err = node_end_vote(s->node, wanted, node_time_now(), status, changed);
    if (err != ERR_OK)
        state_fail(s, err);
    return err;
}

static void on_control_readable(uv_poll_t *poll, int status, int events)
{
    struct state *s = poll->data;

    enum err err = programs_take(s->control, is_ready(s), node_time_now());

    (void)status;
    (void)events;
    if (err != ERR_OK)
        state_fail(s, err);
    else if (s->exit_code == STATE_EXIT_OK)
        commit_and_settle(s);
}

static void on_term(uv_signal_t *signal, int number)
{
    struct state *s = signal->data;

    (void)number;
    if (s->stopping)
        return;
    begin_to_stop(s);
    settle(s);
}

/* ---- start and end ---- */

static enum err watch(struct state *s, int door_fd, uv_poll_t *poll,
                      uv_poll_cb on_readable)
{
    int failed = uv_poll_init(&s->loop, poll, door_fd);

    poll->data = s;
    if (failed == 0)
        failed = uv_poll_start(poll, UV_READABLE, on_readable);
    if (failed == 0)
        return ERR_OK;
    log_error("cannot watch %s: %s", IPC_FOLDER, uv_strerror(failed));
    return ERR_IO;
}

/* As far as the hard limit allows: where that is too low, whatever cannot be opened is logged. */
static void raise_descriptors(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= DESCRIPTORS)
        return;
    limit.rlim_cur = limit.rlim_max < DESCRIPTORS ? limit.rlim_max : DESCRIPTORS;
    if (setrlimit(RLIMIT_NOFILE, &limit) != 0)
        err_errno("raise", "the limit of open files");
}

static enum err open_finals(struct state *s)
{
    const struct final_numbers_config config = {.loop = &s->loop,
                                                .conf_path = s->conf->path,
                                                .node = s->node,
                                                .answers = &gauges_times(s->gauges)->etcd,
                                                .taken = on_numbers,
                                                .arg = s};

    s->finals = final_numbers_new(&config);
    if (s->finals == NULL)
        return ERR_MEMORY;
    s->about.finals = s->finals;
    final_numbers_set(s->finals, &s->in_force.etcd);
    return ERR_OK;
}

static enum err open_doors(struct state *s)
{
    const struct programs_config control = {.path = IPC_CONTROL_PATH,
                                            .mode = 0600,
                                            .guest = "a program at " IPC_CONTROL_PATH,
                                            .guests = CONTROLS_MAX,
                                            .yields =
                                                true, /* Root's tools get through. */
                                            .node = s->node,
                                            .about = &s->about};
    const struct programs_group_config group = {.loop = &s->loop,
                                                .node = s->node,
                                                .about = &s->about,
                                                .readable = turn,
                                                .arg = s};
    enum err err = workers_open(s->node, &s->workers);

    if (err == ERR_OK)
        err = programs_open(&control, &s->control);
    if (err == ERR_OK)
        err = programs_group_new(&group, &s->group);
    if (err == ERR_OK)
        err = watch(s, workers_fd(s->workers), &s->workers_readable, on_workers_readable);
    if (err == ERR_OK)
        err =
            watch(s, programs_fd(s->control), &s->control_readable, on_control_readable);
    if (err != ERR_OK)
        return err;
    programs_group_set(s->group, &s->conf->programs);
    s->about.programs_failed = programs_group_failed(s->group);
    return open_finals(s);
}

/* Called by the disk's thread. */
static void disk_notify(void *arg)
{
    uv_async_send(arg);
}

static enum err open_loop(struct state *s)
{
    int failed = uv_loop_init(&s->loop);

    if (failed == 0)
        failed = uv_async_init(&s->loop, &s->made, on_made);
    if (failed == 0)
        failed = uv_timer_init(&s->loop, &s->due);
    if (failed == 0)
        failed = uv_idle_init(&s->loop, &s->slices);
    if (failed == 0)
        failed = uv_signal_init(&s->loop, &s->term);
    if (failed == 0)
        failed = uv_signal_start(&s->term, on_term, SIGTERM);
    if (failed == 0)
        failed = uv_poll_init(&s->loop, &s->settings_readable, s->settings_fd);
    s->made.data = s->due.data = s->slices.data = s;
    s->term.data = s->settings_readable.data = s;
    if (failed == 0)
        failed = uv_poll_start(&s->settings_readable, UV_READABLE, on_settings_readable);
    if (failed == 0)
        return ERR_OK;
    log_error("cannot set up the event loop: %s", uv_strerror(failed));
    return ERR_IO;
}

static void see_any(void *arg, const char *name)
{
    (void)name;
    *(bool *)arg = true;
}

/* A key that is missing where there is a log is lost, not yet to be made: a new one would make another
 * node of this one. */
static enum err open_key(struct disk *disk, struct key_pair *key)
{
    bool has_log = false;
    enum err err = disk->ops->list(disk, see_any, &has_log);

    if (err == ERR_OK)
        err = key_read(!has_log, key);
    if (err != ERR_NOT_FOUND)
        return err;
    log_error("there is a log, but its node's key is missing: restore " KEY_FILE
              " from a backup, or set the state directory aside");
    return ERR_REFUSED;
}

enum err state_key(struct public_key *key)
{
    struct key_pair pair = {.public = {{0}}};
    struct disk *disk;
    enum err err = sodium_init() < 0 ? ERR_IO : look_disk_open("log", &disk);

    if (err != ERR_OK)
        return err;
    err = open_key(disk, &pair);
    look_disk_close(disk);
    *key = pair.public;
    sodium_memzero(&pair, sizeof pair);
    return err;
}

static void configure(struct state *s, struct node_config *config)
{
    const struct conf *conf = s->conf;

    *config = (struct node_config){
        .disk = s->archive != NULL ? archived_disk(s->archive) : s->disk,
        .segment_bytes = conf->segment_bytes,
        .checkpoint_bytes = conf->checkpoint_bytes,
        .checkpoint_ms = conf->checkpoint_ms,
        .keep = limits_of(s, conf->keep_days, conf->keep_bytes),
        .reply = completion_deliver,
        .random = randombytes_buf};
    config->core.crypto = &crypto_real;
    config->core.items_max = conf->counters;
    config->core.format = (uint8_t)conf->format;
    config->core.requests = CORE_REQUESTS;
    randombytes_buf(&config->core.cluster, sizeof config->core.cluster);
    randombytes_buf(&config->core.stream, sizeof config->core.stream);
}

static enum err open_cluster(struct state *s, struct node_config *config)
{
    const struct conf *conf = s->conf;
    enum err err =
        cluster_open(&s->cluster, &config->core.key, conf->own_name, s->warden_board);

    s->copies_wait_ms = conf->copies_wait_ms;
    take_written(s, conf->copies, &conf->etcd, conf->peers, conf->peer_count);
    cluster_name(&s->cluster, s->name);
    static_assert(sizeof config->core.node_name == sizeof s->name, "one limit");
    memcpy(config->core.node_name, s->name, sizeof s->name);
    return err;
}

static enum err open_disk(struct state *s)
{
    enum err err = disk_posix_open("log", disk_notify, &s->made, &s->disk);

    if (err != ERR_OK || s->conf->archive_dir[0] == '\0')
        return err;
    return archived_disk_open(s->disk, "log", s->conf->archive_dir, disk_notify, &s->made,
                              &s->archive);
}

static enum err open_node(struct state *s)
{
    const char *tz = getenv("TZ");
    struct node_time start = node_time_now();
    struct node_figures figures;
    struct node_config config;
    enum err err;

    entry_mend();
    err = open_disk(s);
    if (err != ERR_OK)
        return err;
    configure(s, &config);
    s->restored = config.rejoin = access(STATE_RESTORED, F_OK) == 0;
    err = open_key(s->disk, &config.core.key);
    if (err == ERR_OK)
        err = open_cluster(s, &config);
    if (err == ERR_OK)
        err = node_open(&config, start, &s->node);
    if (err == ERR_OK)
        s->cluster.core = node_core(s->node);
    s->peers_due_ms = clock_mono_ms() + s->conf->copies_wait_ms;
    s->members_due_ms = clock_mono_ms() + MEMBERS_MS;
    s->etcd_due_ms = clock_mono_ms() + earlier(s->conf->etcd.wait_ms, ETCD_MS);
    if (err == ERR_OK && !entry_is_noted())
        err = set_peers(s);
    s->about = (struct control_about){.node_name = s->name,
                                      .key = config.core.key.public,
                                      .key_known = true,
                                      .started_ms = start.wall_ms,
                                      .network = s->network,
                                      .cluster = &s->cluster,
                                      .peer_listen = s->in_force.listen,
                                      .lost_zone = zone_name_known(tz) ? NULL : tz,
                                      .close = {close_vote, s},
                                      .retire = {retire, s},
                                      .calls = s->calls,
                                      .commits = &gauges_times(s->gauges)->commits};
    sodium_memzero(&config.core.key, sizeof config.core.key);
    if (err != ERR_OK)
        return err;
    node_figures(s->node, &figures);
    log_info("recovered %llu counters: %llu blocks after checkpoint %llu, in %llu ms",
             (unsigned long long)figures.core.items,
             (unsigned long long)figures.recovered_blocks,
             (unsigned long long)figures.checkpoint,
             (unsigned long long)(clock_mono_ms() - start.mono_ms));
    return ERR_OK;
}

static int exit_code(enum err err)
{
    switch (err) {
    case ERR_OK:
        return STATE_EXIT_OK;
    case ERR_CORRUPT:
    case ERR_VERSION:
    case ERR_REFUSED:
    case ERR_MALFORMED:
        return STATE_EXIT_REFUSED;
    default:
        return STATE_EXIT_FAILED;
    }
}

static void close_node(struct state *s)
{
    node_close(s->node);
    if (s->archive != NULL)
        archived_disk_close(s->archive);
    disk_posix_close(s->disk);
}

/* Returns the exit code. */
static int enter_cluster(struct state *s)
{
    struct node_figures figures;
    enum err err;

    node_figures(s->node, &figures);
    while (node_busy(s->node)) { /* It may be making a file. */
        uint64_t next_ms;

        poll(NULL, 0, 1);
        if (node_maintain(s->node, node_time_now(), &next_ms) != ERR_OK)
            return STATE_EXIT_FAILED;
    }
    close_node(s);
    err = entry_finish(figures.core.streams > 0);
    if (err == ERR_FULL)
        room_wait();
    return err == ERR_OK ? STATE_EXIT_AGAIN : exit_code(err);
}

/* The master decides when to stop; a Ctrl-C or a hang-up of the terminal reaches it, too. */
static void ignore_signals(void)
{
    signal(SIGINT, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
    signal(SIGPIPE, SIG_IGN);
}

int state_main(const struct conf *conf, int settings_fd, struct gauges *gauges,
               struct shm_status *board, struct shm_pages *page_board,
               const struct warden_status_shm *warden_board,
               const struct control_calls_source *calls)
{
    static struct state state; /* all zero; one per process */
    struct state *s = &state;
    enum err err;

    ignore_signals();
    raise_descriptors();
    s->conf = conf;
    s->settings_fd = settings_fd;
    s->gauges = gauges;
    s->board = board;
    s->page_board = page_board;
    s->warden_board = warden_board;
    s->metrics = conf->metrics;
    s->web = conf->web;
    conf_pages_patterns(&conf->pages, &s->pages);
    s->calls = *calls;
    if (sodium_init() < 0) {
        log_error("cannot set up libsodium");
        return STATE_EXIT_FAILED;
    }
    err = open_loop(s);
    if (err == ERR_OK)
        err = open_node(s);
    if (err == ERR_OK && entry_is_noted())
        return enter_cluster(s);
    if (err == ERR_OK)
        err = open_doors(s);
    if (err == ERR_FULL)
        room_wait();
    if (err != ERR_OK)
        return exit_code(err);
    tell_alive(s);
    settle(s);
    /* After uv_stop() the loop still does what has come meanwhile, and a count may begin a file. */
    do
        uv_run(&s->loop, UV_RUN_DEFAULT);
    while (s->exit_code == STATE_EXIT_OK && node_busy(s->node));
    if (s->exit_code != STATE_EXIT_OK)
        return s->exit_code;
    close_node(s);
    log_info("stopped, with all on disk");
    return s->cluster.enters ? STATE_EXIT_AGAIN : STATE_EXIT_OK;
}
