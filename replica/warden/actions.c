/* replica/warden/actions.c: does what plan.h has decided. A step that fails is decided again in a later turn. */
#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "replica/cluster/files.h"
#include "replica/dir/dir.h"
#include "replica/warden/internal.h"

enum {
    TURN_S = 30, /* a node's turn ends by itself after so long */
    /* After it has lost its place, a member lets another learner go first. */
    REJOIN_MS = 1000,
    BODY_SIZE = 2 * ROSTER_URL_SIZE,
};

#define TURN_KEY "L3RhbGx5LXR1cm4=" /* "/tally-turn" in base64 */
#define VOTERS   "voters"

static const struct member_status *sight_of(const struct warden *w,
                                            const struct roster_node *node)
{
    return &w->look.of[node - w->roster.node];
}

/* Ask the leader something about a member, a lease or a revision. Returns true if it was done. */
static bool tell_leader(struct warden *w, const char *path, const char *name, uint64_t id)
{
    char body[BODY_SIZE];
    json_t *answer;

    snprintf(body, sizeof body, "{\"%s\":\"%" PRIu64 "\"}", name, id);
    answer = look_ask(w->reach, w->look.leader, path, body);
    json_decref(answer);
    return answer != NULL;
}

/* ---- one node at a time ---- */

void steps_end_turn(struct warden *w)
{
    if (w->turn != 0 && w->look.leader != NULL)
        (void)tell_leader(w, "/v3/lease/revoke", "ID", w->turn); /* Else it runs out. */
    w->turn = 0;
}

static bool take_turn(struct warden *w)
{
    char body[BODY_SIZE];
    json_t *answer;
    bool taken;

    steps_end_turn(w);
    snprintf(body, sizeof body, "{\"TTL\":\"%d\"}", TURN_S);
    answer = look_ask(w->reach, w->look.leader, "/v3/lease/grant", body);
    w->turn = member_status_number(answer, "ID");
    json_decref(answer);
    if (w->turn == 0)
        return false;
    snprintf(body, sizeof body,
             "{\"compare\":[{\"key\":\"" TURN_KEY
             "\",\"target\":\"VERSION\",\"version\":\"0\"}],"
             "\"success\":[{\"requestPut\":{\"key\":\"" TURN_KEY "\",\"lease\":\"%" PRIu64
             "\"}}]}",
             w->turn);
    answer = look_ask(w->reach, w->look.leader, "/v3/kv/txn", body);
    taken = json_is_true(json_object_get(answer, "succeeded"));
    json_decref(answer);
    if (!taken)
        steps_end_turn(w);
    return taken;
}

/* ---- the member's process and data ---- */

void steps_note_voters(struct warden *w, uint8_t voters)
{
    char path[ERA_PATH_SIZE], text[8];

    if (voters == w->voters)
        return;
    files_era_path(w->era, VOTERS, path);
    w->voters = voters;
    /* Without the file, etcd may begin anew where it need not. */
    (void)state_dir_put(path, text, (size_t)snprintf(text, sizeof text, "%u\n", voters));
}

void steps_read_voters(struct warden *w)
{
    char path[ERA_PATH_SIZE], text[8] = "";
    uint64_t voters = 0;
    size_t len;

    files_era_path(w->era, VOTERS, path);
    w->voters = 0;
    if (files_read(path, text, sizeof text - 1, &len) != ERR_OK)
        return;
    text[strcspn(text, "\n")] = '\0';
    if (row_number(text, UINT8_MAX, &voters))
        w->voters = (uint8_t)voters;
}

/* False for a name, and for 0.0.0.0 and ::. */
static bool is_one_address(const char *host)
{
    struct in6_addr address = IN6ADDR_ANY_INIT;

    return (inet_pton(AF_INET, host, &address) == 1 ||
            inet_pton(AF_INET6, host, &address) == 1) &&
           !IN6_IS_ADDR_UNSPECIFIED(&address);
}

/* The member listens at its node's address, so it cannot start on a copy of the machine: two processes with one member's vote would
 * break etcd. Behind NAT, peer-listen names the machine's own address. bound: where the start keeps that. */
static struct program_start describe(const struct warden *w,
                                     char bound[ROSTER_ADDRESS_SIZE])
{
    roster_host(w->conf->peer_listen[0] != '\0' ? w->conf->peer_listen : w->self->address,
                bound);
    if (!is_one_address(bound))
        roster_host(w->self->address, bound);
    if (!is_one_address(bound))
        snprintf(bound, ROSTER_ADDRESS_SIZE, "0.0.0.0");
    return (struct program_start){
        .state_dir = w->conf->state_dir, .bound = bound, .self = w->self, .era = w->era};
}

void steps_see_way(struct warden *w)
{
    char bound[ROSTER_ADDRESS_SIZE];
    const struct program_start start = describe(w, bound);

    w->blocked = w->pid == 0 && !program_may_start(&start, w->says);
}

/* others: the leader's list if the member joins it; else NULL. The names of the others do not matter. */
static void start_member(struct warden *w, const struct step *step,
                         const struct member_status *others)
{
    char bound[ROSTER_ADDRESS_SIZE], url[ROSTER_URL_SIZE], name[MEMBER_NAME_SIZE];
    char members[(MEMBER_STATUS_MEMBERS_MAX + 1) * (ROSTER_URL_SIZE + 24)],
        folder[ERA_PATH_SIZE];
    struct writer list = writer_of(members, sizeof members);
    struct program_start start = describe(w, bound);
    pid_t pid;

    member_status_name_of(&w->self->key, name);
    roster_url(w->self->address, PORT_ETCD_MEMBERS, url);
    row_write(&list, "%s=%s", name, url);
    for (size_t i = 0; others != NULL && i < others->count; i++)
        if (!member_status_is_of(&others->members[i], w->self))
            row_write(&list, ",other-%zu=%.*s", i,
                      (int)strcspn(others->members[i].url, ",\n"),
                      others->members[i].url);
    write_u8(&list, '\0');
    start.members = members;
    start.founds = step->kind == STEP_FOUND;
    files_era_path(w->era, "", folder);
    if (mkdir(folder, 0700) != 0 && errno != EEXIST) {
        err_errno("make", folder);
        return;
    }
    if (start.founds)
        steps_note_voters(w, 1);
    pid = program_start(&w->program, &start);
    if (pid < 0)
        return;
    w->pid = pid;
    w->loaded = w->there;
    log_write(w->failures > 0 ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO,
              "%s starts as process %d: %s", w->program.path, (int)pid, step->why);
}

static void hand_over(struct warden *w)
{
    for (size_t i = 0; i < w->roster.count; i++) {
        const struct member_status *other = &w->look.of[i];

        if (other->leader == 0 || other->learner || &w->roster.node[i] == w->self)
            continue;
        (void)tell_leader(w, "/v3/maintenance/transfer-leadership", "targetID",
                          other->id);
        return;
    }
}

void steps_end_member(struct warden *w)
{
    if (w->pid == 0)
        return;
    if (w->self != NULL && w->look.leader == w->self)
        hand_over(w);
    program_end(w->pid);
    w->pid = 0;
}

static void wipe(struct warden *w, const char *why)
{
    char folder[ERA_PATH_SIZE];

    log_warn("this node's member of etcd gives up its data: %s", why);
    steps_end_member(w);
    files_era_path(w->era, "", folder);
    (void)files_remove_tree(folder);
    w->voters = 0;
    w->start_ms = clock_mono_ms() + REJOIN_MS;
}

/* ---- the list of members ---- */

static void add_self(struct warden *w)
{
    char url[ROSTER_URL_SIZE], body[BODY_SIZE];

    roster_url(w->self->address, PORT_ETCD_MEMBERS, url);
    snprintf(body, sizeof body, "{\"peerURLs\":[\"%s\"],\"isLearner\":true}", url);
    json_decref(look_ask(w->reach, w->look.leader, "/v3/cluster/member/add", body));
}

static void change_member(struct warden *w, const struct step *step, const char *path,
                          const char *done)
{
    const struct member_status *leader = sight_of(w, w->look.leader);

    if (!tell_leader(w, path, "ID", step->member))
        return;
    for (size_t i = 0; i < leader->count; i++)
        if (leader->members[i].id == step->member)
            log_info("the member of etcd at %s %s: %s", leader->members[i].url, done,
                     step->why);
}

static bool may_start(const struct warden *w)
{
    return w->program.version > 0 && clock_mono_ms() >= w->start_ms;
}

void steps_do(struct warden *w, const struct step *step)
{
    if (step->kind == STEP_RESTART && w->program.version == 0)
        return; /* It would not come back. */
    if (step->in_turn && !take_turn(w))
        return;
    switch (step->kind) {
    case STEP_REST:
        break;
    case STEP_ADD:
        if (may_start(w))
            add_self(w);
        break;
    case STEP_FOUND:
    case STEP_JOIN:
    case STEP_RESUME:
        if (may_start(w))
            start_member(w, step,
                         step->kind == STEP_JOIN ? sight_of(w, w->look.leader) : NULL);
        break;
    case STEP_RESTART:
        steps_end_member(w);
        start_member(w, step, NULL);
        break;
    case STEP_LEAVE:
        if (tell_leader(w, "/v3/cluster/member/remove", "ID", step->member))
            wipe(w, step->why);
        break;
    case STEP_WIPE:
        wipe(w, step->why);
        break;
    case STEP_REMOVE:
        change_member(w, step, "/v3/cluster/member/remove", "is removed");
        break;
    case STEP_COMPACT:
        w->compacted_ms = clock_mono_ms();
        /* It fails if etcd has compacted further by itself. */
        (void)tell_leader(w, "/v3/kv/compaction", "revision",
                          sight_of(w, w->look.leader)->revision - PLAN_HISTORY);
        break;
    case STEP_PROMOTE:
        change_member(w, step, "/v3/cluster/member/promote", "has a vote now");
        break;
    }
}
