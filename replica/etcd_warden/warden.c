/* replica/etcd_warden/warden.c: The main loop of the warden, the process that supervises
 * this node's etcd member. Each iteration reads the roster (the list of nodes) and
 * certificates, probes etcd, takes one corrective step, and publishes the member's status
 * to the state process. */
#include "replica/etcd_warden/warden.h"

#include <dirent.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "replica/cluster/cluster_state_files.h"
#include "replica/etcd_warden/internal.h"
#include "replica/membership/tls_certificate.h"

enum {
    /* Intervals between iterations: within FAST_PERIOD_MS of a change, while something is
     * wrong, and while everything is healthy. */
    FAST_MS = 100,
    DEGRADED_MS = 500,
    HEALTHY_MS = 2000,
    FAST_PERIOD_MS = 15000,
    ROSTER_POLL_MS = 200, /* interval between checks for a new roster file */
    /* While etcd is healthy, the interval between checks that the other nodes' etcd ports
     * are reachable and that this member's etcd revision does not lag. */
    FULL_CHECK_MS = 10000,
    BACKOFF_MAX_S = 5, /* maximum delay before restarting a failing member */
};

/* The state of the main loop: struct warden, plus what only this file keeps between
 * iterations. */
struct loop_state {
    struct warden w;
    struct warden_status status;
    /* Result of the last port check. Only its list of unreachable ports is used. */
    struct node_report ports;
    uint64_t changed_ms; /* when the roster or the member's state last changed */
    uint64_t next_full_check_ms;
    /* When this node's etcd member became stale (its certificates or binary changed since
     * it started), when a learner (non-voting member) appeared, and when that learner
     * became unreachable. Each is 0 while its condition is false. */
    uint64_t stale_since_ms, learner_since_ms, unreachable_since_ms;
    bool has_data, is_founder, revision_lags;
    bool healthy;
};

/* ---- reading the cluster's files ---- */

static bool era_has(uint64_t era, const char *name)
{
    char path[ERA_PATH_SIZE];

    cluster_files_era_path(era, name, path);
    return access(path, F_OK) == 0;
}

/* Deletes the directories of eras (incarnations of the cluster's etcd) before `era`.
 * Those of later eras are kept, because the state process creates an era's directory
 * before it saves the roster (the list of nodes) with that era. */
static void remove_eras_before(uint64_t era)
{
    DIR *dir = opendir(ETCD_DIR);
    const struct dirent *entry;
    char path[ERA_PATH_SIZE], *end;

    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        const uint64_t entry_era = strtoull(entry->d_name, &end, 16);

        cluster_files_era_path(entry_era, "", path);
        if (*end == '\0' && entry_era < era)
            (void)cluster_files_remove_tree(path);
    }
    if (dir != NULL)
        closedir(dir);
}

static void switch_era(struct loop_state *s, uint64_t era)
{
    struct warden *w = &s->w;

    w->probe.leader = NULL;
    warden_stop_member(w);
    warden_requests_disconnect(w->requests);
    remove_eras_before(era);
    w->era = era;
    w->next_start_ms = w->restart_lease = 0;
    w->failures = 0;
    warden_load_voters(w);
    s->status.report.min_version = 0;
    s->revision_lags = false;
}

/* Computes the hash of the root certificates for the current roster. Returns false if the
 * state process has not written those certificates yet. */
static bool check_roots(struct warden *w)
{
    static char on_disk[ROSTER_MAX * CERTIFICATE_MAX], wanted[sizeof on_disk];
    struct writer roots = writer_of(wanted, sizeof wanted);
    size_t len;

    certificate_write_roots(&w->roster, &roots);
    crypto_real.hash(&w->current.roots, wanted, roots.len);
    return cluster_files_read(ETCD_ROOTS_PATH, on_disk, sizeof on_disk, &len) == ERR_OK &&
           len == roots.len && memcmp(on_disk, wanted, len) == 0;
}

/* Loads the roster (the list of nodes) and inspects the etcd binary and data. Returns
 * false if there is nothing to do yet: no readable roster, this node is absent from it or
 * removed, or the certificates are out of date. Reporting a corrupt roster is left to the
 * state process. */
static bool read_files(struct loop_state *s)
{
    struct warden *w = &s->w;
    struct public_key self;
    struct roster roster;

    if (cluster_files_read_roster(ROSTER_FILE, &roster, &self) != ERR_OK)
        return false;
    w->roster = roster;
    w->probe.leader = NULL;
    w->self = roster_is_live(&roster, &self) ? roster_find(&w->roster, &self) : NULL;
    if (w->self == NULL || roster.era != w->era)
        switch_era(s, w->self != NULL ? roster.era : UINT64_MAX);
    if (w->self == NULL)
        return false;
    warden_process_find(&w->binary);
    w->current.binary_generation = w->binary.generation;
    s->has_data = era_has(w->era, "data/member/wal");
    s->is_founder = era_has(w->era, ETCD_FOUNDER_FILE);
    return check_roots(w);
}

/* ---- observing the member ---- */

/* Reaps the etcd process if it has exited. Death by SIGKILL or SIGTERM does not count as
 * a failure, because it is no sign of corrupt data. */
static void reap(struct warden *w, uint64_t now_ms)
{
    int status;

    if (w->pid == 0 || waitpid(w->pid, &status, WNOHANG) == 0)
        return;
    if (WIFSIGNALED(status) &&
        (WTERMSIG(status) == SIGKILL || WTERMSIG(status) == SIGTERM)) {
        log_warn("etcd (pid %d) was killed by SIG%s", (int)w->pid,
                 sigabbrev_np(WTERMSIG(status)));
    } else {
        warden_process_exit_reason(w->reason);
        log_write(w->failures < PLAN_FAILURES ? LOG_LEVEL_WARN : LOG_LEVEL_DEBUG,
                  "etcd (pid %d) exited: %s", (int)w->pid, w->reason);
        w->failures++;
        w->next_start_ms =
            now_ms +
            UINT64_C(1000) * (w->failures < BACKOFF_MAX_S ? w->failures : BACKOFF_MAX_S);
    }
    w->pid = 0;
}

static const struct member_status *own_status(const struct warden *w)
{
    return &w->probe.status[w->self - w->roster.node];
}

static bool has_or_needs_member(const struct loop_state *s)
{
    return s->w.pid != 0 || s->has_data || s->is_founder ||
           roster_is_etcd_member(&s->w.roster, &s->w.self->key);
}

static enum etcd_state member_state(const struct loop_state *s)
{
    const struct warden *w = &s->w;
    const struct member_status *own = own_status(w);

    if (!has_or_needs_member(s))
        return ETCD_NONE;
    if (w->pid != 0 && own->leader != 0 && (own->learner || own->full))
        return own->learner ? ETCD_LEARNS : ETCD_FULL;
    if (w->pid != 0 && own->leader != 0)
        return s->stale_since_ms != 0 ? ETCD_RESTARTS : ETCD_WORKS;
    if (w->pid == 0 && w->binary.path[0] == '\0')
        return ETCD_MISSING;
    if (w->pid == 0 && (w->blocked || w->binary.version == 0))
        return ETCD_BLOCKED;
    if (w->failures >= PLAN_FAILURES)
        return ETCD_FAILS;
    return w->pid != 0 ? ETCD_STARTS : ETCD_WAITS;
}

/* Called when this node's etcd member is a voter and knows a leader. Its data is
 * evidently intact and any restart is complete, so the failure count is reset, and the
 * lock that makes members restart one at a time is released. */
static void on_member_working(struct loop_state *s, bool full_check)
{
    struct warden *w = &s->w;
    char path[ERA_PATH_SIZE];

    w->failures = 0;
    warden_release_restart_lock(w);
    cluster_files_era_path(w->era, ETCD_FOUNDER_FILE, path);
    if (s->is_founder)
        (void)cluster_files_remove_tree(path);
    if (!full_check && s->healthy)
        return;
    s->status.report.min_version = warden_probe_cluster_version(w->requests, w->self);
    if (full_check)
        s->revision_lags =
            warden_probe_revision_lags(w->requests, &w->probe, &w->roster, w->self);
}

/* Checks the other nodes' etcd ports. A port is reported as unreachable only after it has
 * failed twice in a row. */
static void check_ports(struct loop_state *s)
{
    struct node_report current = {.unreachable_count = 0}, *published = &s->status.report;

    warden_probe_ports(s->w.requests, &s->w.roster, s->w.self, &current);
    published->unreachable_count = 0;
    for (const struct roster_node *n = s->w.roster.node;
         n < s->w.roster.node + s->w.roster.count; n++) {
        const struct unreachable_ports last = node_report_unreachable(&s->ports, &n->key);
        struct unreachable_ports both = node_report_unreachable(&current, &n->key);

        both.timed_out &= last.timed_out;
        both.refused &= last.refused;
        if ((both.timed_out | both.refused) != 0)
            published->unreachable[published->unreachable_count++] = both;
    }
    s->ports = current;
}

static void observe(struct loop_state *s, uint64_t now_ms)
{
    struct warden *w = &s->w;
    const bool full_check = now_ms >= s->next_full_check_ms;
    const struct member_status *own = own_status(w);

    memset(&w->probe, 0, sizeof w->probe);
    if (w->era > 0 && has_or_needs_member(s))
        warden_probe_members(w->requests, &w->roster, &w->probe);
    if (full_check)
        s->next_full_check_ms = now_ms + FULL_CHECK_MS;
    if (w->era > 0 && (full_check || !s->healthy))
        check_ports(s);
    if (has_or_needs_member(s))
        warden_check_startable(w);
    if (own->count > 0 && !own->learner)
        warden_save_voters(w, (uint8_t)member_status_voters(own));
    if (w->pid != 0 && own->leader != 0 && !own->learner)
        on_member_working(s, full_check);
    else
        s->revision_lags = false;
}

static void publish_status(struct loop_state *s, struct warden_status_shm *shm,
                           uint64_t now_ms)
{
    const struct warden *w = &s->w;
    struct node_report *report = &s->status.report;
    const enum etcd_state state = member_state(s);

    if (state != report->state)
        s->changed_ms = now_ms;
    report->state = state;
    report->era = w->era;
    report->version = w->binary.version;
    report->voters = s->is_founder ? 1 : s->has_data ? w->voters : 0;
    if (state != ETCD_WORKS && state != ETCD_RESTARTS)
        report->min_version = 0;
    s->status.reason[0] = '\0';
    if (state == ETCD_BLOCKED && w->binary.version == 0)
        snprintf(s->status.reason, sizeof s->status.reason,
                 "%.100s --version printed: %s", w->binary.path, w->binary.output);
    else if (state == ETCD_BLOCKED || state == ETCD_FAILS)
        snprintf(s->status.reason, sizeof s->status.reason, "%s", w->reason);
    warden_status_publish(shm, &s->status);
}

/* ---- planning ---- */

/* Returns how long `condition` has been true. *since_ms holds the time when it became
 * true, or 0 while it is false. */
static uint64_t track_duration(uint64_t *since_ms, bool condition, uint64_t now_ms)
{
    *since_ms = !condition ? 0 : *since_ms != 0 ? *since_ms : now_ms;
    return condition ? now_ms - *since_ms : 0;
}

static bool is_peer_port_unreachable(const struct loop_state *s,
                                     const struct roster_node *node)
{
    const struct unreachable_ports ports = node_report_unreachable(&s->ports, &node->key);

    return ((ports.timed_out | ports.refused) & 1U << PORT_ETCD_MEMBERS) != 0;
}

static void track_learner(struct loop_state *s, struct plan_view *view, uint64_t now_ms)
{
    const struct roster *roster = &s->w.roster;
    const bool any =
        view->is_leader && member_status_voters(view->leader) < view->leader->count;
    bool reached = false;

    for (size_t i = 0; any && i < roster->count; i++) {
        const struct member *member = member_status_find(view->leader, &roster->node[i]);

        reached = reached || (member != NULL && member->learner &&
                              roster_is_etcd_member(roster, &roster->node[i].key) &&
                              !is_peer_port_unreachable(s, &roster->node[i]));
    }
    view->learner_ms = track_duration(&s->learner_since_ms, any, now_ms);
    view->learner_unreachable_ms =
        track_duration(&s->unreachable_since_ms, any && !reached, now_ms);
}

static struct step choose_step(struct loop_state *s, uint64_t now_ms)
{
    const struct warden *w = &s->w;
    const struct roster_node *leader = w->probe.leader;
    struct plan_view view = {
        .roster = &w->roster,
        .self = w->self,
        .running = w->pid != 0,
        .has_data = s->has_data,
        .is_founder = s->is_founder,
        .stale =
            w->pid != 0 && (!hash_equal(&w->loaded.roots, &w->current.roots) ||
                            w->loaded.binary_generation != w->current.binary_generation),
        .revision_lags = s->revision_lags,
        .blocked = w->blocked,
        .since_compaction_ms =
            s->w.compacted_ms == 0 ? UINT64_MAX : now_ms - s->w.compacted_ms,
        .failures = w->failures};
    struct step step;

    if (leader != NULL) {
        view.leader = &w->probe.status[leader - w->roster.node];
        view.is_leader = leader == w->self;
        view.others_healthy = warden_probe_others_healthy(&w->probe, &w->roster, w->self);
        view.leader_reachable = !is_peer_port_unreachable(s, leader);
    }
    view.stale_ms = track_duration(&s->stale_since_ms, view.stale, now_ms);
    track_learner(s, &view, now_ms);
    step = plan_next(&view);
    s->healthy = step.kind == STEP_NONE && !view.stale &&
                 s->ports.unreachable_count == 0 && s->learner_since_ms == 0 &&
                 (s->status.report.state == ETCD_NONE ||
                  (s->status.report.state == ETCD_WORKS && view.others_healthy));
    return step;
}

/* ---- main loop ---- */

static bool is_same_file(const struct stat *a, const struct stat *b)
{
    return a->st_ino == b->st_ino && a->st_mtim.tv_sec == b->st_mtim.tv_sec &&
           a->st_mtim.tv_nsec == b->st_mtim.tv_nsec;
}

/* Sleeps until the next iteration is due, the roster file differs from `roster_stat`, the
 * etcd process exits, or SIGTERM arrives. */
static void sleep_until_due(struct loop_state *s, const struct stat *roster_stat)
{
    const uint64_t now_ms = clock_mono_ms();
    const unsigned pause_ms = s->healthy                                ? HEALTHY_MS
                              : now_ms - s->changed_ms < FAST_PERIOD_MS ? FAST_MS
                                                                        : DEGRADED_MS;
    const struct timespec slice = {.tv_nsec = (s->healthy ? ROSTER_POLL_MS : FAST_MS) *
                                              1000000L};
    struct stat current;
    sigset_t signals;

    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    sigaddset(&signals, SIGTERM);
    while (clock_mono_ms() - now_ms < pause_ms &&
           !warden_requests_stopping(s->w.requests)) {
        const int signo = sigtimedwait(&signals, NULL, &slice);

        /* Keep SIGTERM pending for warden_requests_stopping(). */
        if (signo == SIGTERM)
            raise(SIGTERM);
        if (signo == SIGCHLD)
            return;
        if (stat(ROSTER_FILE, &current) == 0 && !is_same_file(roster_stat, &current)) {
            s->changed_ms = clock_mono_ms();
            s->healthy = false;
            return;
        }
    }
}

static void run_iteration(struct loop_state *s, struct warden_status_shm *shm)
{
    struct step step;

    reap(&s->w, clock_mono_ms());
    if (!read_files(s)) {
        s->healthy = s->w.era == UINT64_MAX;
        warden_status_publish(shm, &(struct warden_status){.report.state = ETCD_UNKNOWN});
        return;
    }
    observe(s, clock_mono_ms());
    if (warden_requests_stopping(s->w.requests))
        return;
    step = choose_step(s, clock_mono_ms());
    warden_execute_step(&s->w, &step);
    publish_status(s, shm, clock_mono_ms());
    warden_process_trim_log();
}

int warden_main(const struct conf *conf, struct warden_status_shm *shm)
{
    static struct loop_state loop; /* one per process */
    struct warden *w = &loop.w;

    w->conf = conf;
    w->requests = warden_requests_new();
    if (w->requests == NULL || sodium_init() < 0) {
        log_error("cannot start: out of memory");
        return EXIT_FAILURE;
    }
    while (!warden_requests_stopping(w->requests)) {
        struct stat roster_stat = {0};

        (void)stat(ROSTER_FILE, &roster_stat);
        run_iteration(&loop, shm);
        sleep_until_due(&loop, &roster_stat);
    }
    warden_stop_member(w);
    return EXIT_SUCCESS;
}
