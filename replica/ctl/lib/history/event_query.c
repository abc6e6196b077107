#include "replica/ctl/lib/history/event_query.h"

#include <string.h>

#include "common/base/minmax.h"
#include "replica/ctl/lib/history/note_options.h"

enum ctl_exit event_query_open(struct event_query *q, struct ctl *ctl, event_fn *fn,
                               void *arg)
{
    const char *const *option = ctl->cmdline->option;
    enum ctl_exit code = CTL_OK;

    *q = (struct event_query){
        .history = {.ctl = ctl, .use_archive = true, .all_blocks = true},
        .decoder = {.fn = fn, .arg = arg, .filter.name = option[CTL_OPT_NAME]},
        .first_ms = UINT64_MAX};
    if (!history_filter_parse(ctl, &q->history.filter))
        return CTL_USAGE;
    for (unsigned kind = 0; option[CTL_OPT_KIND] != NULL && kind < EVENT_KINDS; kind++)
        if (strcmp(option[CTL_OPT_KIND], event_kind_names[kind]) == 0)
            q->decoder.kinds = 1U << kind;
    if (option[CTL_OPT_OF] != NULL)
        code = note_filter_parse_key(ctl, &q->decoder.filter.keys);
    return code == CTL_OK ? history_open(&q->history) : code;
}

static bool decode_block(void *arg, const struct history_count *at)
{
    struct event_query *q = arg;

    q->first_ms = min_u64(q->first_ms, at->block->stamp_ms);
    q->last_ms = max_u64(q->last_ms, at->block->stamp_ms);
    return decoder_read(&q->decoder, at->block, at->stream);
}

static enum ctl_exit check_memory(const struct event_query *q, enum ctl_exit code)
{
    if (q->decoder.err != ERR_MEMORY)
        return code;
    ctl_complain("out of memory");
    return CTL_FAILED;
}

enum ctl_exit event_query_read(struct event_query *q)
{
    return check_memory(q, history_read(&q->history, decode_block, q));
}

enum ctl_exit event_query_reread(struct event_query *q)
{
    struct history *h = &q->history;
    const uint64_t end_lsn = h->at.lsn;

    decoder_clear(&q->decoder);
    h->at = (struct wal_mark){0};
    h->has_position = h->validated = false;
    h->keep_files_open = true;
    return check_memory(q, history_read_to(h, 0, end_lsn, decode_block, q));
}

enum ctl_exit event_query_close(struct event_query *q, enum ctl_exit code)
{
    decoder_clear(&q->decoder);
    history_close(&q->history);
    return history_exit_code(&q->history, code);
}
