/* replica/warden/warden.c: the warden's loop. One turn: read the files, look at etcd, tell the state process, do one step. */
#include "replica/warden/warden.h"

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
#include "replica/cluster/files.h"
#include "replica/membership/certificate.h"
#include "replica/warden/internal.h"

enum {
    /* Between two turns: just after something has changed, while something is amiss, and while all is well. */
    QUICK_MS = 100,
    AMISS_MS = 500,
    REST_MS = 2000,
    QUICK_FOR_MS = 15000,
    FILES_MS = 200,      /* between two looks whether the list has changed */
    THOROUGH_MS = 10000, /* between two looks at ports and revisions while all is well */
    PAUSE_MAX_S = 5,     /* before a member that fails is started again */
};

/* What lasts from turn to turn, beside struct warden. */
struct watch {
    struct warden w;
    struct warden_status news;
    struct report ports; /* its knocks: those that failed at the last try */
    uint64_t changed_ms; /* when the list or the member's state changed last */
    uint64_t thorough_ms;
    uint64_t stale_ms, learner_ms, learner_away_ms; /* since when; 0: it is not so */
    bool has_data, founds, lower;
    bool well;
};

/* ---- the files ---- */

static bool era_has(uint64_t era, const char *name)
{
    char path[ERA_PATH_SIZE];

    files_era_path(era, name, path);
    return access(path, F_OK) == 0;
}

/* The folder of a later era may be there before the list says so. */
static void remove_eras_before(uint64_t era)
{
    DIR *folder = opendir(ETCD_FOLDER);
    const struct dirent *entry;
    char path[ERA_PATH_SIZE], *end;

    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        const uint64_t its = strtoull(entry->d_name, &end, 16);

        files_era_path(its, "", path);
        if (*end == '\0' && its < era)
            (void)files_remove_tree(path);
    }
    if (folder != NULL)
        closedir(folder);
}

static void enter_era(struct watch *t, uint64_t era)
{
    struct warden *w = &t->w;

    w->look.leader = NULL;
    steps_end_member(w);
    reach_forget(w->reach);
    remove_eras_before(era);
    w->era = era;
    w->start_ms = w->turn = 0;
    w->failures = 0;
    steps_read_voters(w);
    t->news.report.needs = 0;
    t->lower = false;
}

/* False if the state process has yet to write the certificates for this list. */
static bool read_roots(struct warden *w)
{
    static char there[ROSTER_MAX * CERTIFICATE_MAX], wanted[sizeof there];
    struct writer roots = writer_of(wanted, sizeof wanted);
    size_t len;

    certificate_write_roots(&w->roster, &roots);
    crypto_real.hash(&w->there.roots, wanted, roots.len);
    return files_read(ETCD_ROOTS, there, sizeof there, &len) == ERR_OK &&
           len == roots.len && memcmp(there, wanted, len) == 0;
}

/* Returns false if there is nothing to do with them yet. The state process has told of a damaged list. */
static bool read_files(struct watch *t)
{
    struct warden *w = &t->w;
    struct public_key self;
    struct roster roster;

    if (files_read_roster(ROSTER_FILE, &roster, &self) != ERR_OK)
        return false;
    w->roster = roster;
    w->look.leader = NULL;
    w->self = roster_is_live(&roster, &self) ? roster_find(&w->roster, &self) : NULL;
    if (w->self == NULL || roster.era != w->era)
        enter_era(t, w->self != NULL ? roster.era : UINT64_MAX);
    if (w->self == NULL)
        return false;
    program_find(&w->program);
    w->there.program = w->program.found;
    t->has_data = era_has(w->era, "data/member/wal");
    t->founds = era_has(w->era, ETCD_FOUNDER);
    return read_roots(w);
}

/* ---- the member ---- */

/* A member that is killed says nothing about its data. */
static void reap(struct warden *w, uint64_t now_ms)
{
    int status;

    if (w->pid == 0 || waitpid(w->pid, &status, WNOHANG) == 0)
        return;
    if (WIFSIGNALED(status) &&
        (WTERMSIG(status) == SIGKILL || WTERMSIG(status) == SIGTERM)) {
        log_warn("etcd (pid %d) was ended by SIG%s", (int)w->pid,
                 sigabbrev_np(WTERMSIG(status)));
    } else {
        program_last_words(w->says);
        log_write(w->failures < PLAN_FAILURES ? LOG_LEVEL_WARN : LOG_LEVEL_DEBUG,
                  "etcd (pid %d) has ended: %s", (int)w->pid, w->says);
        w->failures++;
        w->start_ms = now_ms + UINT64_C(1000) * (w->failures < PAUSE_MAX_S ? w->failures
                                                                           : PAUSE_MAX_S);
    }
    w->pid = 0;
}

static const struct member_status *own_sight(const struct warden *w)
{
    return &w->look.of[w->self - w->roster.node];
}

static bool takes_part(const struct watch *t)
{
    return t->w.pid != 0 || t->has_data || t->founds ||
           roster_is_member(&t->w.roster, &t->w.self->key);
}

static enum etcd_state state_of(const struct watch *t)
{
    const struct warden *w = &t->w;
    const struct member_status *own = own_sight(w);

    if (!takes_part(t))
        return ETCD_NONE;
    if (w->pid != 0 && own->leader != 0 && (own->learner || own->full))
        return own->learner ? ETCD_LEARNS : ETCD_FULL;
    if (w->pid != 0 && own->leader != 0)
        return t->stale_ms != 0 ? ETCD_RESTARTS : ETCD_WORKS;
    if (w->pid == 0 && w->program.path[0] == '\0')
        return ETCD_MISSING;
    if (w->pid == 0 && (w->blocked || w->program.version == 0))
        return ETCD_BLOCKED;
    if (w->failures >= PLAN_FAILURES)
        return ETCD_FAILS;
    return w->pid != 0 ? ETCD_STARTS : ETCD_WAITS;
}

/* It answers, so its data is good, and its turn is over. */
static void see_working(struct watch *t, bool thorough)
{
    struct warden *w = &t->w;
    char path[ERA_PATH_SIZE];

    w->failures = 0;
    steps_end_turn(w);
    files_era_path(w->era, ETCD_FOUNDER, path);
    if (t->founds)
        (void)files_remove_tree(path);
    if (!thorough && t->well)
        return;
    t->news.report.needs = look_at_version(w->reach, w->self);
    if (thorough)
        t->lower = look_is_lower(w->reach, &w->look, &w->roster, w->self);
}

/* A port is told of once it has failed twice in a row. */
static void see_ports(struct watch *t)
{
    struct report now = {.knock_count = 0}, *told = &t->news.report;

    look_at_ports(t->w.reach, &t->w.roster, t->w.self, &now);
    told->knock_count = 0;
    for (const struct roster_node *n = t->w.roster.node;
         n < t->w.roster.node + t->w.roster.count; n++) {
        const struct knock last = report_knock(&t->ports, &n->key);
        struct knock both = report_knock(&now, &n->key);

        both.silent &= last.silent;
        both.refused &= last.refused;
        if ((both.silent | both.refused) != 0)
            told->knocks[told->knock_count++] = both;
    }
    t->ports = now;
}

static void see_all(struct watch *t, uint64_t now_ms)
{
    struct warden *w = &t->w;
    const bool thorough = now_ms >= t->thorough_ms;
    const struct member_status *own = own_sight(w);

    memset(&w->look, 0, sizeof w->look);
    if (w->era > 0 && takes_part(t))
        look_at_members(w->reach, &w->roster, &w->look);
    if (thorough)
        t->thorough_ms = now_ms + THOROUGH_MS;
    if (w->era > 0 && (thorough || !t->well))
        see_ports(t);
    if (takes_part(t))
        steps_see_way(w);
    if (own->count > 0 && !own->learner)
        steps_note_voters(w, (uint8_t)member_status_voters(own));
    if (w->pid != 0 && own->leader != 0 && !own->learner)
        see_working(t, thorough);
    else
        t->lower = false;
}

static void tell(struct watch *t, struct warden_status_shm *board, uint64_t now_ms)
{
    const struct warden *w = &t->w;
    struct report *report = &t->news.report;
    const enum etcd_state state = state_of(t);

    if (state != report->state)
        t->changed_ms = now_ms;
    report->state = state;
    report->era = w->era;
    report->version = w->program.version;
    report->voters = t->founds ? 1 : t->has_data ? w->voters : 0;
    if (state != ETCD_WORKS && state != ETCD_RESTARTS)
        report->needs = 0;
    t->news.says[0] = '\0';
    if (state == ETCD_BLOCKED && w->program.version == 0)
        snprintf(t->news.says, sizeof t->news.says, "%.100s --version says: %s",
                 w->program.path, w->program.says);
    else if (state == ETCD_BLOCKED || state == ETCD_FAILS)
        snprintf(t->news.says, sizeof t->news.says, "%s", w->says);
    warden_status_publish(board, &t->news);
}

/* ---- deciding ---- */

/* Returns how long something has been true. *since_ms is 0 while it is not. */
static uint64_t lasted(uint64_t *since_ms, bool holds, uint64_t now_ms)
{
    *since_ms = !holds ? 0 : *since_ms != 0 ? *since_ms : now_ms;
    return holds ? now_ms - *since_ms : 0;
}

static bool is_unreached(const struct watch *t, const struct roster_node *node)
{
    const struct knock knock = report_knock(&t->ports, &node->key);

    return ((knock.silent | knock.refused) & 1U << PORT_ETCD_MEMBERS) != 0;
}

static void see_learner(struct watch *t, struct plan_view *view, uint64_t now_ms)
{
    const struct roster *roster = &t->w.roster;
    const bool any =
        view->leads && member_status_voters(view->leader) < view->leader->count;
    bool reached = false;

    for (size_t i = 0; any && i < roster->count; i++) {
        const struct member *member = member_status_find(view->leader, &roster->node[i]);

        reached = reached || (member != NULL && member->learner &&
                              roster_is_member(roster, &roster->node[i].key) &&
                              !is_unreached(t, &roster->node[i]));
    }
    view->learner_ms = lasted(&t->learner_ms, any, now_ms);
    view->learner_away_ms = lasted(&t->learner_away_ms, any && !reached, now_ms);
}

static struct step decide(struct watch *t, uint64_t now_ms)
{
    const struct warden *w = &t->w;
    const struct roster_node *leader = w->look.leader;
    struct plan_view view = {
        .roster = &w->roster,
        .self = w->self,
        .runs = w->pid != 0,
        .has_data = t->has_data,
        .founds = t->founds,
        .stale = w->pid != 0 && (!hash_equal(&w->loaded.roots, &w->there.roots) ||
                                 w->loaded.program != w->there.program),
        .lower = t->lower,
        .blocked = w->blocked,
        .compacted_ms = t->w.compacted_ms == 0 ? UINT64_MAX : now_ms - t->w.compacted_ms,
        .failures = w->failures};
    struct step step;

    if (leader != NULL) {
        view.leader = &w->look.of[leader - w->roster.node];
        view.leads = leader == w->self;
        view.all_work = look_all_work(&w->look, &w->roster, w->self);
        view.ways_open = !is_unreached(t, leader);
    }
    view.stale_ms = lasted(&t->stale_ms, view.stale, now_ms);
    see_learner(t, &view, now_ms);
    step = plan_next(&view);
    t->well = step.kind == STEP_REST && !view.stale && t->ports.knock_count == 0 &&
              t->learner_ms == 0 &&
              (t->news.report.state == ETCD_NONE ||
               (t->news.report.state == ETCD_WORKS && view.all_work));
    return step;
}

/* ---- the loop ---- */

static bool is_same_file(const struct stat *a, const struct stat *b)
{
    return a->st_ino == b->st_ino && a->st_mtim.tv_sec == b->st_mtim.tv_sec &&
           a->st_mtim.tv_nsec == b->st_mtim.tv_nsec;
}

/* Until the next turn is due, the list is another than `list`, the member ends, or SIGTERM comes. */
static void rest(struct watch *t, const struct stat *list)
{
    const uint64_t now_ms = clock_mono_ms();
    const unsigned pause_ms = t->well                                 ? REST_MS
                              : now_ms - t->changed_ms < QUICK_FOR_MS ? QUICK_MS
                                                                      : AMISS_MS;
    const struct timespec slice = {.tv_nsec = (t->well ? FILES_MS : QUICK_MS) * 1000000L};
    struct stat now;
    sigset_t signals;

    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    sigaddset(&signals, SIGTERM);
    while (clock_mono_ms() - now_ms < pause_ms && !reach_is_ending(t->w.reach)) {
        const int number = sigtimedwait(&signals, NULL, &slice);

        if (number == SIGTERM)
            raise(SIGTERM); /* It stays pending for reach_is_ending(). */
        if (number == SIGCHLD)
            return;
        if (stat(ROSTER_FILE, &now) == 0 && !is_same_file(list, &now)) {
            t->changed_ms = clock_mono_ms();
            t->well = false;
            return;
        }
    }
}

static void turn(struct watch *t, struct warden_status_shm *board)
{
    struct step step;

    reap(&t->w, clock_mono_ms());
    if (!read_files(t)) {
        t->well = t->w.era == UINT64_MAX;
        warden_status_publish(board,
                              &(struct warden_status){.report.state = ETCD_UNKNOWN});
        return;
    }
    see_all(t, clock_mono_ms());
    if (reach_is_ending(t->w.reach))
        return;
    step = decide(t, clock_mono_ms());
    steps_do(&t->w, &step);
    tell(t, board, clock_mono_ms());
    program_bound_log();
}

int warden_main(const struct conf *conf, struct warden_status_shm *board)
{
    static struct watch watch; /* one per process */
    struct warden *w = &watch.w;

    w->conf = conf;
    w->reach = reach_new();
    if (w->reach == NULL || sodium_init() < 0) {
        log_error("cannot start: out of memory");
        return EXIT_FAILURE;
    }
    while (!reach_is_ending(w->reach)) {
        struct stat list = {0};

        (void)stat(ROSTER_FILE, &list);
        turn(&watch, board);
        rest(&watch, &list);
    }
    steps_end_member(w);
    return EXIT_SUCCESS;
}
