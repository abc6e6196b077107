#include "tests/simulation/mutants.h"

#include <string.h>

#define MUTANT_TEXT(name, text) #name,
static const char *const all[] = {MUTANTS(MUTANT_TEXT)};
static const char *const of_node[] = {"sync_nothing", "no_folder_sync",
                                      NODE_MUTANTS(MUTANT_TEXT)};
static const char *const of_cluster[] = {CLUSTER_MUTANTS(MUTANT_TEXT)};
static const char *const of_notes[] = {NOTES_MUTANTS(MUTANT_TEXT)};
static const char *const of_limits[] = {LIMITS_MUTANTS(MUTANT_TEXT)};
static const char *const of_quotas[] = {QUOTAS_MUTANTS(MUTANT_TEXT)};
static const char *const of_leases[] = {LEASES_MUTANTS(MUTANT_TEXT)};
static const char *const of_joins[] = {JOINS_MUTANTS(MUTANT_TEXT)};
static const char *const of_quiet[] = {QUIET_MUTANTS(MUTANT_TEXT)};
static const char *const of_stays[] = {STAYS_MUTANTS(MUTANT_TEXT)};
static const char *const of_authors[] = {AUTHORS_MUTANTS(MUTANT_TEXT)};
static const char *const of_fetch[] = {FETCH_MUTANTS(MUTANT_TEXT)};
static const char *const of_calls[] = {CALLS_MUTANTS(MUTANT_TEXT)};

/* Few seeds notice these mutants. The search begins with one that did; if the code has changed since, it continues with
 * similar seeds (see SEED_PERIOD). `sim --mutants` prints the seeds to write here. */
static const uint64_t noticed_by[MUTANT_COUNT] = {
    [MUTANT_estimate_lag] = 73,
    [MUTANT_fetch_plan_from_tail] = 397,
    [MUTANT_fetch_estimate_start] = 2901,
    [MUTANT_fetch_never_announce] = 17377,
    [MUTANT_fetch_query_once] = 10356,
    [MUTANT_fetch_keep_damaged] = 846,
    [MUTANT_fetch_send_unsettled] = 3,
    [MUTANT_gaps_share_unrecorded] = 1,
    [MUTANT_gaps_share_restoring] = 1,
    [MUTANT_gaps_share_outdated] = 97,
    [MUTANT_gaps_learn_outdated] = 1,
    [MUTANT_gaps_request_once] = 291,
    [MUTANT_gaps_forget_pending] = 1,
    [MUTANT_gaps_trust_stamp] = 481,
    [MUTANT_gaps_finish_early] = 97,
    [MUTANT_gaps_ignore_failure] = 1,
    [MUTANT_gaps_hide_arriving] = 1,
    [MUTANT_gaps_forget_waiting] = 193,
    [MUTANT_gaps_keep_arriving] = 1825,
    [MUTANT_gaps_hide_failure] = 3,
    [MUTANT_gaps_announce_dismissed] = 4,
    [MUTANT_gaps_miss_return] = 16,
    [MUTANT_skip_header] = 6,
    [MUTANT_leave_next] = 12,
    [MUTANT_skip_failed_piece] = 9,
    [MUTANT_forget_reach] = 8,
    [MUTANT_keep_pieces] = 9,
    [MUTANT_need_checkpoint_memory] = 9,
    [MUTANT_trust_pieces] = 29,
    [MUTANT_remove_early] = 16,
    [MUTANT_give_up] = 10,
    [MUTANT_leave_unread] = 4,
    [MUTANT_trust_written] = 8,
    [MUTANT_queue_overtake] = 12,
    [MUTANT_queue_drain_unready] = 3,
    [MUTANT_queue_api_first] = 9,
    [MUTANT_queue_ignore_backlog] = 3,
    [MUTANT_queue_past_deadline] = 6,
    [MUTANT_queue_overtake_deferred] = 7,
    [MUTANT_queue_read_before_queued] = 7,
    [MUTANT_queue_read_before_held] = 7,
    [MUTANT_queue_read_before_commit] = 7,
    [MUTANT_queue_mix_connections] = 7,
    [MUTANT_queue_ignore_scope] = 7,
    [MUTANT_queue_order_reads] = 19,
    [MUTANT_queue_stay_blocked] = 7,
    [MUTANT_queue_never_overdue] = 7,
    [MUTANT_cover_all] = 13,
    [MUTANT_skip_signature] = 7,
    [MUTANT_forget_lost] = 5,
    [MUTANT_skip_run] = 7,
    [MUTANT_skip_copies] = 5,
    [MUTANT_lag_for_ever] = 5,
    [MUTANT_stop_at_rot] = 5,
    [MUTANT_retire_last] = 6,
    [MUTANT_number_later] = 10,
    [MUTANT_disinherit] = 5,
    [MUTANT_one_spelling] = 5,
    [MUTANT_forget_calls] = 6,
    [MUTANT_trust_unheard] = 9,
    [MUTANT_revive_after_boot] = 870,
    [MUTANT_wait_for_the_dead] = 9,
    [MUTANT_keep_old_watcher] = 11,
    [MUTANT_free_watched_after_boot] = 1546,
    [MUTANT_keep_loopback_after_boot] = 390,
    [MUTANT_free_remote_after_boot] = 1546,
    [MUTANT_quota_rank_by_clock] = 15,
    [MUTANT_quota_round_down] = 19,
    [MUTANT_sync_one_way] = 77831,
    [MUTANT_no_freeze] = 68,
    [MUTANT_forget_moved] = 56,
    [MUTANT_keep_mark] = 4,
    [MUTANT_keep_told] = 4,
    [MUTANT_count_votes_twice] = 4,
    [MUTANT_start_unnoted] = 16,
    [MUTANT_start_untaken] = 16,
    [MUTANT_trust_members] = 16,
    [MUTANT_take_back_same] = 316,
    [MUTANT_note_later] = 52,
    [MUTANT_trust_member] = 52,
    [MUTANT_trust_store] = 52,
    [MUTANT_forget_known] = 52,
    [MUTANT_adopt_fork] = 8,
    [MUTANT_tell_none] = 8,
    [MUTANT_skip_previous] = 8,
    [MUTANT_keep_reach] = 32,
    [MUTANT_forget_followed] = 32,
    [MUTANT_rely_on_rot] = 44,
    [MUTANT_join_incomplete] = 143,
    [MUTANT_forget_joining] = 44,
    [MUTANT_release_needed] = 57,
    [MUTANT_keep_shares] = 4089,
    [MUTANT_name_unmet] = 37,
    [MUTANT_keep_stream] = 222,
    [MUTANT_adopt_bare] = 30,
    [MUTANT_take_settled] = 4158,
    [MUTANT_count_released] = 513,
    [MUTANT_keep_while_full] = 28,
    [MUTANT_ignore_released] = 3524,
    [MUTANT_quota_sum_on_top] = 14303,
    [MUTANT_forget_backlog] = 80,
    [MUTANT_refuse_behind] = 80,
    [MUTANT_retain_unbounded] = 86,
    [MUTANT_end_first] = 8,
    [MUTANT_claim_out_of_turn] = 20,
    [MUTANT_collect_tombstone_early] = 44,
    [MUTANT_collect_loser_early] = 68,
    [MUTANT_stable_one_way] = 80,
    [MUTANT_rank_below_locks] = 92,
    [MUTANT_claim_above_locks] = 92,
    [MUTANT_keep_abandoned_lock] = 32,
    [MUTANT_trust_rank] = 8,
    [MUTANT_omit_lost_race] = 94,
    [MUTANT_log_retried_race] = 94,
    [MUTANT_redate_lost_race] = 94,
    [MUTANT_keep_two_voters] = 32356,
    [MUTANT_keep_old_image] = 6749,
    [MUTANT_count_on_removed] = 109189,
    [MUTANT_keep_hung] = 26292,
    [MUTANT_invite_for_ever] = 17347,
    [MUTANT_deny_unchecked] = 513,
    [MUTANT_ignore_dialing] = 11,
    [MUTANT_ignore_group] = 11,
    [MUTANT_ignore_dial_result] = 11,
    [MUTANT_rank_first] = 33,
    [MUTANT_keep_denials] = 37,
    [MUTANT_carry_denials] = 37,
    [MUTANT_trust_empty] = 40,
    [MUTANT_await_joiner] = 40,
    [MUTANT_pass_backlog] = 64,
    [MUTANT_pass_stalled] = 64,
    [MUTANT_await_stalled] = 64,
    [MUTANT_keep_remote_leader] = 391,
    [MUTANT_probe_hastily] = 31,
    [MUTANT_reset_slow] = 31,
    [MUTANT_restart_eagerly] = 31,
    [MUTANT_await_loading] = 271,
    [MUTANT_wait_for_lock] = 6214,
    [MUTANT_keep_stuck_learner] = 21826,
    [MUTANT_ignore_term] = 37317,
    [MUTANT_count_on_lagging] = 42370,
    [MUTANT_stall_when_idle] = 10317,
    [MUTANT_leave_quorum] = 3460,
    [MUTANT_keep_diverged] = 14276,
    [MUTANT_save_removal_once] = 104729,
    [MUTANT_count_on_idle] = 67224,
    [MUTANT_never_give_up] = 88555,
    [MUTANT_trust_one_commit] = 242868,
    [MUTANT_keep_outdated] = 8484,
    [MUTANT_rely_on_removed] = 138,
};

const struct mutant_names mutants_of_node = {of_node, sizeof of_node / sizeof *of_node};
const struct mutant_names mutants_of_cluster = {of_cluster,
                                                sizeof of_cluster / sizeof *of_cluster};
const struct mutant_names mutants_of_notes = {of_notes,
                                              sizeof of_notes / sizeof *of_notes};
const struct mutant_names mutants_of_limits = {of_limits,
                                               sizeof of_limits / sizeof *of_limits};
const struct mutant_names mutants_of_quotas = {of_quotas,
                                               sizeof of_quotas / sizeof *of_quotas};
const struct mutant_names mutants_of_leases = {of_leases,
                                               sizeof of_leases / sizeof *of_leases};
const struct mutant_names mutants_of_joins = {of_joins,
                                              sizeof of_joins / sizeof *of_joins};
const struct mutant_names mutants_of_quiet = {of_quiet,
                                              sizeof of_quiet / sizeof *of_quiet};
const struct mutant_names mutants_of_stays = {of_stays,
                                              sizeof of_stays / sizeof *of_stays};
const struct mutant_names mutants_of_authors = {of_authors,
                                                sizeof of_authors / sizeof *of_authors};
const struct mutant_names mutants_of_fetch = {of_fetch,
                                              sizeof of_fetch / sizeof *of_fetch};
const struct mutant_names mutants_of_calls = {of_calls,
                                              sizeof of_calls / sizeof *of_calls};

/* MUTANT_none for NULL, and for what the disk breaks. */
static enum mutant find(const char *name)
{
    for (size_t i = 0; name != NULL && i < MUTANT_COUNT - 1; i++)
        if (strcmp(all[i], name) == 0)
            return (enum mutant)(i + 1);
    return MUTANT_none;
}

void mutants_set(const char *name)
{
    mutant_active = find(name);
}

struct mutant_seeds mutants_seeds(const char *name)
{
    const uint64_t seed = noticed_by[find(name)];

    return seed > 0 ? (struct mutant_seeds){seed, SEED_PERIOD}
                    : (struct mutant_seeds){1, 1};
}

struct simdisk_mutants mutants_of_disk(const char *name)
{
    return (struct simdisk_mutants){
        .no_sync = name != NULL && strcmp(name, "sync_nothing") == 0,
        .no_folder_sync = name != NULL && strcmp(name, "no_folder_sync") == 0};
}
