/* replica/state/history_warning.c: Records what the warnings about the history need: the deletion of
 * history that is younger than keep-time, and the growth of the log. */
#include "replica/state/internal.h"

#include "common/base/log.h"
#include "replica/engine/dir/history_cut.h"
#include "replica/engine/dir/log_growth.h"

enum { LOG_INTERVAL_MS = 3600 * 1000, SAVE_INTERVAL_MS = 1000 };

static bool has_age_limit(const struct state *s)
{
    const struct node_history history = node_history(s->node);

    return history_has_age_limit(&history.keep);
}

void state_report_history_cut(struct state *s, uint64_t now_ms)
{
    const struct retention_cut cut = node_take_history_cut(s->node);
    struct history_warning *w = &s->history_warning;

    if (cut.max_bytes != 0 && has_age_limit(s)) {
        if (now_ms >= w->log_due_ms) {
            log_warn("deleted history that is younger than keep-time, because it exceeds "
                     "keep-size: raise keep-size in [log] of tally.conf, or set archive");
            w->log_due_ms = now_ms + LOG_INTERVAL_MS;
        }
        w->unsaved = cut;
    }
    if (w->unsaved.max_bytes == 0 || now_ms < w->save_due_ms)
        return;
    if (history_cut_write(&w->unsaved) == ERR_FULL)
        w->save_due_ms = now_ms + SAVE_INTERVAL_MS;
    else
        w->unsaved = (struct retention_cut){0};
}

void state_record_log_growth(struct state *s, uint64_t wall_ms)
{
    const struct node_history history = node_history(s->node);

    log_growth_record(&history, wall_ms, &s->history_warning.growth_checked_ms);
}
