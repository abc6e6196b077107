#include "replica/ctl/lib/history/gap_warnings.h"

#include "common/base/clock.h"

struct completeness_query gap_warnings_query(const struct history_filter *filter,
                                             unsigned kinds, const char *name)
{
    return (struct completeness_query){
        .since_ms = filter->has_since ? filter->since_ms : 0,
        .until_ms = filter->has_until ? filter->until_ms : UINT64_MAX,
        .kinds = kinds,
        .names.name = name};
}

static enum ctl_exit print(const struct completeness_query *query, bool with_downtime)
{
    struct completeness result = {0};
    enum ctl_exit code = CTL_OK;

    if (completeness_check(query, &result) != ERR_OK) {
        ctl_complain("out of memory");
        code = CTL_FAILED;
    } else if (completeness_lacks_usage(&result)) {
        code = CTL_INCOMPLETE;
    }
    for (size_t i = 0; i < result.count; i++) {
        char message[SHORTFALL_MESSAGE_SIZE];

        shortfall_describe(&result.shortfall[i], true, message);
        if (with_downtime || result.shortfall[i].cause != SHORTFALL_DOWN)
            ctl_complain("%s", message);
    }
    completeness_clear(&result);
    return code;
}

static enum ctl_exit warn(struct ctl *ctl, struct completeness_query query,
                          bool with_downtime)
{
    json_t *status = NULL, *peers = NULL;
    enum ctl_exit code = CTL_OK;

    if (ctl->node.running) {
        code = ctl_request(ctl, ctl_plain_request("status"), &status);
        if (code == CTL_OK)
            code = ctl_request(ctl, ctl_plain_request("peers"), &peers);
        query.peers = json_object_get(peers, "peers");
        query.catching_up = json_get_true(status, "catching_up");
    }
    query.now_ms = clock_wall_ms();
    if (code == CTL_OK)
        code = print(&query, with_downtime);
    json_decref(status);
    json_decref(peers);
    return code;
}

enum ctl_exit gap_warnings_for_report(struct ctl *ctl, struct completeness_query query)
{
    return warn(ctl, query, true);
}

void gap_warnings_for_listing(struct ctl *ctl, const struct history_filter *filter,
                              unsigned kinds, const char *name)
{
    const char *const *option = ctl->cmdline->option;

    if (filter->has_since ||
        (option[CTL_OPT_LIMIT] == NULL && option[CTL_OPT_FROM] == NULL))
        (void)warn(ctl, gap_warnings_query(filter, kinds, name), filter->has_since);
}
