#include "replica/state/gap_recorder.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/minmax.h"
#include "replica/core/peer_rules.h"
#include "replica/dir/gap_files.h"
#include "replica/dir/state_dir.h"
#include "replica/state/set_aside_log.h"

enum { HEARTBEAT_MS = 60 * 1000 };

/* ---- files ---- */

static enum err load(struct gap_list *gaps)
{
    const enum err err = gap_file_load(GAPS_FILE, gaps);

    if (err != ERR_OK)
        log_warn("cannot read all of the file " GAPS_FILE " in the state directory: %s",
                 err_name(err));
    return err == ERR_MALFORMED ? ERR_OK : err;
}

/* Saves the list if `err` is ERR_OK, and frees it in any case. */
static enum err finish(struct gap_list *gaps, enum err err)
{
    if (err == ERR_OK && (gaps->count > 0 || access(GAPS_FILE, F_OK) == 0)) {
        err = gap_file_save(AT_FDCWD, GAPS_FILE, gaps, (uid_t)-1, (gid_t)-1);
        if (err == ERR_OK)
            err = state_dir_sync(".", "the state directory");
    }
    gap_list_clear(gaps);
    return err;
}

/* ---- downtime ---- */

/* Replaces any earlier version of the same downtime. */
static enum err save_downtime(const struct gap *downtime)
{
    struct gap_list gaps = {0};
    enum err err = load(&gaps);

    for (size_t i = gaps.count; i-- > 0;)
        if (gaps.gap[i].cause == GAP_DOWN && gaps.gap[i].since_ms == downtime->since_ms)
            gap_list_remove(&gaps, i);
    if (err == ERR_OK && downtime->until_ms > downtime->since_ms + GAP_DOWNTIME_MIN_MS)
        err = gap_list_add(&gaps, downtime);
    return finish(&gaps, err);
}

/* A clock that was ahead at the start has made the downtime too long. */
static void shorten_downtime(struct gap_recorder *r, uint64_t wall_ms)
{
    if (r->downtime.since_ms < r->downtime.until_ms && wall_ms < r->downtime.until_ms &&
        wall_ms >= r->downtime.since_ms) {
        r->downtime.until_ms = wall_ms;
        r->downtime_unsaved = true;
    }
}

/* ---- joins ---- */

static enum err record_join(const char *dir, const struct core *core, uint64_t wall_ms)
{
    const struct gap bounds = gap_of_all(GAP_JOIN, 0, wall_ms);
    char marker[PATH_MAX + sizeof "/" GAPS_RECORDED_MARKER];
    struct gap_list gaps = {0};
    enum err err;

    snprintf(marker, sizeof marker, "%s/" GAPS_RECORDED_MARKER, dir);
    if (access(marker, F_OK) == 0)
        return ERR_OK;
    err = load(&gaps);
    if (err == ERR_OK)
        err = set_aside_log_find_gaps(dir, core, &bounds, &gaps);
    err = finish(&gaps, err);
    return err == ERR_OK ? state_dir_put(marker, "", 0) : err;
}

/* The node must have caught up, because the cluster may have the same blocks, as it does for
 * a clone of a member. */
static enum err record_joins(const struct core *core, uint64_t wall_ms)
{
    char dir[PATH_MAX];
    enum err err = ERR_OK;

    for (unsigned next = 0; err == ERR_OK && gap_next_old_dir(".", false, &next, dir);)
        err = record_join(dir, core, wall_ms);
    return err;
}

/* ---- restores ---- */

enum restore_outcome { RESTORE_PENDING, RESTORE_RETURNED, RESTORE_LOST };

static void note_restores(struct gap_recorder *r, const struct gap_list *gaps)
{
    r->backup_ms = UINT64_MAX;
    r->restored_ms = 0;
    for (size_t i = 0; i < gaps->count; i++) {
        const struct gap *gap = &gaps->gap[i];

        if (gap->cause == GAP_RESTORING)
            r->backup_ms = min_u64(r->backup_ms, gap->since_ms);
        if (gap->cause == GAP_RESTORING || gap->cause == GAP_RESTORE)
            r->restored_ms = max_u64(r->restored_ms, gap->until_ms);
    }
}

/* A peer that is new, or that lost the same time in a restore, proves nothing. After the next
 * restart a new one would look like a survivor, so meeting only such peers decides the matter. */
static enum restore_outcome restore_outcome(const struct network *network,
                                            uint64_t backup_ms)
{
    const size_t count = network != NULL ? network_count(network) : 0;
    bool met_newcomer = false, met_survivor = false;

    for (size_t i = 0; i < count; i++) {
        struct network_peer peer;

        network_peer(network, i, &peer);
        if (peer.figures.was_joining || peer.figures.restored_ms > backup_ms)
            met_newcomer = true;
        else if (peer.figures.caught_up)
            return RESTORE_RETURNED;
        else if (peer.figures.connected)
            met_survivor = true;
    }
    return count == 0 || (met_newcomer && !met_survivor) ? RESTORE_LOST : RESTORE_PENDING;
}

/* The peers may have missed this node's last counts. That shows if the former state directory
 * is still where backup.md and tallyctl restore advise moving it. */
static enum err add_unreturned(const struct core *core, const struct gap *bounds,
                               struct gap_list *gaps)
{
    char own[PATH_MAX], dir[PATH_MAX];
    enum err err = ERR_OK;

    if (getcwd(own, sizeof own) == NULL)
        return err_errno("find", "the state directory");
    for (unsigned next = 0; err == ERR_OK && gap_next_old_dir(own, true, &next, dir);)
        err = set_aside_log_find_gaps(dir, core, bounds, gaps);
    return err;
}

static enum err settle_restore(struct gap_recorder *r, const struct core *core,
                               enum restore_outcome outcome)
{
    struct gap_recorder settled = *r;
    struct gap_list gaps = {0};
    enum err err = load(&gaps);
    size_t i;

    while (err == ERR_OK && (i = gap_list_find(&gaps, GAP_RESTORING)) < gaps.count) {
        struct gap lost = gaps.gap[i];

        lost.cause = GAP_RESTORE;
        gap_list_remove(&gaps, i);
        err = outcome == RESTORE_LOST ? gap_list_add(&gaps, &lost)
                                      : add_unreturned(core, &lost, &gaps);
    }
    note_restores(&settled, &gaps);
    err = finish(&gaps, err);
    if (err == ERR_OK)
        *r = settled;
    return err;
}

/* ---- the heartbeat ---- */

static void save_synced(const struct network *network)
{
    const uint64_t saved_ms = gap_stamp_read(GAP_STAMP_SYNCED);
    uint64_t synced_ms = UINT64_MAX;

    for (size_t i = 0; network != NULL && i < network_count(network); i++) {
        struct network_peer peer;

        network_peer(network, i, &peer);
        synced_ms =
            min_u64(synced_ms,
                    peer.figures.synced_ms == 0 ? saved_ms : peer.figures.synced_wall_ms);
    }
    if (synced_ms == UINT64_MAX)
        (void)unlink(GAP_STAMP_SYNCED);
    else if (synced_ms != saved_ms)
        gap_stamp_write(GAP_STAMP_SYNCED, synced_ms);
}

static void beat(struct gap_recorder *r, const struct network *network,
                 struct node_time now)
{
    shorten_downtime(r, now.wall_ms);
    r->failed = r->downtime_unsaved =
        r->downtime_unsaved && save_downtime(&r->downtime) != ERR_OK;
    r->beat_ms = now.wall_ms;
    gap_stamp_write(GAP_STAMP_ALIVE, now.wall_ms);
    save_synced(network);
}

/* ---- the interface ---- */

void gap_recorder_start(struct gap_recorder *r, uint64_t wall_ms)
{
    struct gap_list gaps = {0};

    *r = (struct gap_recorder){.join_unchecked = true};
    (void)load(&gaps);
    note_restores(r, &gaps);
    /* A restored node has been down at least since the restore. */
    if (r->backup_ms != UINT64_MAX && gap_stamp_read(GAP_STAMP_ALIVE) == 0)
        gap_stamp_write(GAP_STAMP_ALIVE, r->restored_ms);
    r->downtime = gap_downtime_until(wall_ms);
    r->downtime_unsaved = r->downtime.since_ms < r->downtime.until_ms;
    gap_list_clear(&gaps);
}

void gap_recorder_turn(struct gap_recorder *r, const struct core *core,
                       const struct network *network, struct node_time now)
{
    enum restore_outcome outcome;

    /* The wall clock paces the heartbeat, so that the stamp follows a step at once. */
    if (now.wall_ms < r->beat_ms || now.wall_ms - r->beat_ms >= HEARTBEAT_MS)
        beat(r, network, now);
    if (!r->failed && core_is_open(core)) {
        if (r->join_unchecked)
            r->failed = r->join_unchecked = record_joins(core, now.wall_ms) != ERR_OK;
        if (r->backup_ms != UINT64_MAX &&
            (outcome = restore_outcome(network, r->backup_ms)) != RESTORE_PENDING &&
            settle_restore(r, core, outcome) != ERR_OK)
            r->failed = true;
    }
    if (network != NULL)
        peers_set_restored(network_peers(network), r->restored_ms);
}

void gap_recorder_stop(struct gap_recorder *r, const struct network *network,
                       struct node_time now)
{
    beat(r, network, now);
}
