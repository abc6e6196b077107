/* replica/ctl/cmd/set.c: The command tallyctl set, which sets a counter's total to N. It
 * reads the total and adds the difference, so concurrent counts are not lost. */
#include "replica/ctl/cmd/set.h"

#include <bsd/stdlib.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "replica/ctl/cmd/quotas.h"
#include "replica/ctl/lib/client/total_correction.h"
#include "replica/ctl/lib/client/unknown_counter_name.h"

/* the node's limit on a total's magnitude */
static const int64_t total_max = (int64_t)1 << 62;

struct set_state {
    const char *name, *reason;
    int64_t target, old_total;
    struct unknown_name lookup;
    struct quota_target quota;
    struct msg_request request;
    /* the node's response to the last request to adjust the total; valid only if target
     * != old_total */
    struct msg_response response;
    int64_t remaining; /* part of the difference that has not been submitted yet */
};

static void parse_args(const struct ctl_cmdline *cmdline, struct set_state *s)
{
    const char *reason = cmdline->option[CTL_OPT_REASON], *error;

    ctl_check_names(cmdline->arg, 1);
    s->target = strtonum(cmdline->arg[1], -total_max, total_max, &error);
    if (error != NULL)
        ctl_die(
            CTL_USAGE,
            "%.80s: expected a total, such as 1042. To store text as a note, use tallyctl remember %s=VALUE",
            cmdline->arg[1], cmdline->arg[0]);
    ctl_check_reason(reason);
    s->name = cmdline->arg[0];
    s->reason = reason != NULL && *reason != '\0' ? reason : NULL;
}

/* ---- output ---- */

static void print_json(const struct set_state *s)
{
    int64_t amount = s->target - s->old_total;
    json_t *json = json_pack("{s:s, s:I, s:I}", "name", s->name, "was",
                             (json_int_t)s->old_total, "amount", (json_int_t)amount);
    char id[ID_HEX + 1];

    if (amount == 0 || status_has_number(s->response.status))
        json_object_set_new(json, "total",
                            json_integer(amount == 0 ? s->old_total : s->response.total));
    if (amount != 0) {
        id_format(&s->request.id, id);
        json_object_set_new(json, "id", json_string(id));
        json_object_set_new(json, "status", json_string(status_name(s->response.status)));
    }
    if (s->lookup.is_new && status_has_number(s->response.status))
        json_object_set_new(json, "new", json_true());
    ctl_print_json_new(json);
}

static void print_text(const struct set_state *s)
{
    int64_t concurrent = s->response.total - s->target;

    if (s->target == s->old_total) {
        printf("%s: the total is %" PRId64 " already, nothing was changed\n", s->name,
               s->old_total);
        return;
    }
    printf("%s: the total was %" PRId64 " and is now %" PRId64 " (%s)", s->name,
           s->old_total, s->response.total, status_name(s->response.status));
    if (concurrent != 0)
        printf(", with %+" PRId64 " counted meanwhile", concurrent);
    putchar('\n');
}

/* Warns on standard error that the counter did not exist, since its name may be a
 * typo. */
static void warn_new_counter(const struct set_state *s)
{
    if (s->target == s->old_total)
        ctl_complain("nothing was ever counted under the name %s%s", s->name,
                     s->lookup.hint);
    else
        ctl_complain("%s is a new counter%s", s->name, s->lookup.hint);
}

static enum ctl_exit print_result(struct ctl *ctl, const struct set_state *s)
{
    bool ok = s->target == s->old_total || status_has_number(s->response.status);

    if (ctl->json)
        print_json(s);
    else if (ok)
        print_text(s);
    if (!ok) {
        ctl_complain("%s%s", correction_strerror(&s->request, &s->response),
                     s->response.status == STATUS_UNKNOWN
                         ? ". Check the total before you set it again"
                         : "");
        if (s->remaining + s->request.amount != s->target - s->old_total)
            ctl_complain(
                "part of the difference was already added. To add the rest, set the "
                "total again");
        return CTL_FAILED;
    }
    if (s->lookup.is_new)
        warn_new_counter(s);
    if (s->quota.applies && s->old_total == 0 &&
        (s->target == 0 || (s->target < 0 && !s->quota.is_prepaid)))
        quotas_warn_unused(s->name, &s->quota.get);
    if (s->quota.period_warning != NULL && s->old_total == 0 && s->target != 0)
        ctl_complain("warning: %s", s->quota.period_warning);
    quota_target_suggest_period(ctl, &s->quota, s->target - s->old_total,
                                s->lookup.is_new);
    /* tallyctl add requires --reason, but scripts rely on running tallyctl set without
     * it. So set only prints a reminder, and only on a terminal. */
    if (s->reason == NULL && s->target != s->old_total && isatty(STDERR_FILENO) == 1)
        ctl_complain("a correction should have a --reason; logged \"set to %" PRId64
                     "\" instead",
                     s->target);
    return CTL_OK;
}

/* ---- corrections ---- */

bool set_is_within_reach(int64_t from, int64_t to)
{
    uint64_t difference =
        from < to ? (uint64_t)to - (uint64_t)from : (uint64_t)from - (uint64_t)to;

    return difference <= (uint64_t)SET_CORRECTIONS_MAX * INT32_MAX;
}

/* Clamps the amount still to be added to the counter to the 32-bit range of a single
 * request. */
static int32_t next_amount(int64_t remaining)
{
    return remaining > INT32_MAX    ? INT32_MAX
           : remaining < -INT32_MAX ? -INT32_MAX
                                    : (int32_t)remaining;
}

/* Submits corrections until the whole difference is applied; usually one is enough. If
 * one is rejected, the earlier ones are not rolled back. */
static void add_difference(struct set_state *s)
{
    char reason[TAG_MAX_BYTES + 1];

    if (!set_is_within_reach(s->old_total, s->target))
        ctl_die(CTL_FAILED, "%s is %" PRId64 ": one set adds at most %" PRId64, s->name,
                s->old_total, (int64_t)SET_CORRECTIONS_MAX * INT32_MAX);
    snprintf(reason, sizeof reason, "set to %" PRId64, s->target);
    s->remaining = s->target - s->old_total;
    do {
        s->request = correction_request(s->name, next_amount(s->remaining),
                                        s->reason != NULL ? s->reason : reason);
        if (s->quota.applies)
            correction_set_quota(&s->request, &s->quota.get);
        ctl_must(correction_submit(&s->request, &s->response));
        s->remaining -= s->request.amount;
    } while (status_has_number(s->response.status) && s->remaining != 0);
}

static enum ctl_exit set_run(struct ctl *ctl)
{
    struct set_state state = {.name = NULL};

    parse_args(ctl->cmdline, &state);
    quota_target_parse(ctl, state.name, &state.quota);
    ctl_require_running(ctl, "cannot set the total");
    /* For a quota, the first read only checks that the node has caught up. */
    ctl_must(correction_read_total(ctl, state.name, &state.old_total));
    if (state.quota.applies)
        state.old_total = quota_target_read(&state.quota);
    else if (state.old_total == 0)
        state.lookup = unknown_name_check(&ctl->node, state.name);
    if (state.target != state.old_total)
        add_difference(&state);
    return print_result(ctl, &state);
}

const struct ctl_command ctl_set_command = {
    .name = "set",
    .args = "NAME N",
    .min_args = 2,
    .max_args = 2,
    .summary = "set the total of a counter or quota to N",
    .description =
        "Reads the total and logs the difference as a correction. Concurrent calls stay\n"
        "counted, so the total may end up above N. Writes nothing if the total is "
        "already\n"
        "N. Needs a running node.\n\n"
        "For a quota, set changes the usage. The maximum is max= in the dialplan.\n\n"
        "Example: continue after the last number of an old script\n"
        "  tallyctl set tickets 1042 --reason 'moved from MySQL'\n",
    .option = {{CTL_OPT_REASON, "the reason to log (default: \"set to N\")"},
               QUOTA_TARGET_OPTIONS},
    .run = set_run,
};
