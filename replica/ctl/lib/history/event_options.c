#include "replica/ctl/lib/history/event_options.h"

#include "replica/ctl/lib/history/note_options.h"

enum ctl_exit event_options_open(struct event_query *q, struct ctl *ctl, event_fn *fn,
                                 void *arg)
{
    const char *const *option = ctl->cmdline->option;
    enum ctl_exit code = CTL_OK;

    event_query_init(q, history_host_of(ctl), fn, arg);
    q->decoder.filter.name = option[CTL_OPT_NAME];
    if (!history_filter_parse(ctl, &q->history.filter))
        return CTL_USAGE;
    if (option[CTL_OPT_KIND] != NULL)
        q->decoder.kinds = event_kind_bit(option[CTL_OPT_KIND]);
    if (option[CTL_OPT_OF] != NULL)
        code = note_filter_parse_key(ctl, &q->decoder.filter.keys);
    return code == CTL_OK ? history_open(&q->history) : code;
}
