/* replica/ctl/cmd/add.c: The command tallyctl add, which corrects a counter by a given
 * amount and logs the reason. */
#include <bsd/stdlib.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/text/name.h"
#include "replica/ctl/cmd/quotas.h"
#include "replica/ctl/lib/client/total_correction.h"
#include "replica/ctl/lib/client/unknown_counter_name.h"

/* ---- arguments ---- */

static struct msg_request parse_args(const struct ctl_cmdline *cmdline)
{
    const char *reason = cmdline->option[CTL_OPT_REASON];
    /* strtonum() returns 0 on error, and 0 is not a valid amount either. */
    const int32_t amount = (int32_t)strtonum(cmdline->arg[1], INT32_MIN, INT32_MAX, NULL);

    ctl_check_names(cmdline->arg, 1);
    if (amount == 0)
        ctl_die(CTL_USAGE, "%.80s: expected a nonzero number from %d to %d",
                cmdline->arg[1], INT32_MIN, INT32_MAX);
    if (reason == NULL || *reason == '\0')
        ctl_die(CTL_USAGE, "a correction needs a --reason for the log");
    ctl_check_reason(reason);
    return correction_request(cmdline->arg[0], amount, reason);
}

/* ---- output ---- */

struct correction {
    struct msg_request request;
    struct msg_response response;
    struct quota_target quota;
};

static void print_json(const struct correction *c, const char *id, bool is_new)
{
    bool ok = status_has_number(c->response.status);
    json_t *json =
        json_pack("{s:s%, s:I, s:s, s:s}", "name", c->request.name,
                  (size_t)c->request.name_len, "amount", (json_int_t)c->request.amount,
                  "id", id, "status", status_name(c->response.status));

    if (ok) {
        json_object_set_new(json, "number", json_integer(c->response.number));
        json_object_set_new(json, "total", json_integer(c->response.total));
        /* For a counter, a repeat prints the same object as the original. */
        if (c->response.repeat && c->quota.applies)
            json_object_set_new(json, "repeat", json_true());
        if (is_new)
            json_object_set_new(json, "new", json_true());
    }
    ctl_print_json_new(json);
}

/* Warns that the correction created a new counter, which may be a typo. The warning goes
 * to standard error because scripts parse standard output. */
static void warn_new_counter(const char *name, int32_t amount, const char *hint)
{
    ctl_complain("%s is a new counter%s", name, hint);
    if (*hint != '\0' && amount != INT32_MIN)
        ctl_complain("if so, undo it: tallyctl add %s %" PRId32
                     " --reason misspelt && tallyctl retire %s",
                     name, -amount, name);
}

static void print_result(struct ctl *ctl, const struct correction *c,
                         const struct unknown_name *lookup)
{
    char id[ID_HEX + 1];

    id_format(&c->request.id, id);
    if (ctl->json)
        print_json(c, id, lookup->is_new);
    if (c->response.status == STATUS_UNKNOWN)
        ctl_die(CTL_FAILED,
                "%s. Run the same command again with --id %s: it counts at most once",
                correction_strerror(&c->request, &c->response), id);
    if (!status_has_number(c->response.status))
        ctl_die(CTL_FAILED, "%s", correction_strerror(&c->request, &c->response));
    if (!ctl->json)
        printf("%.*s %+" PRId32 ": the total is now %" PRId64 " (%s), id %s\n",
               c->request.name_len, c->request.name, c->request.amount, c->response.total,
               status_name(c->response.status), id);
    if (c->response.repeat) {
        ctl_complain(
            "nothing was added: a correction with this id has already been applied");
        return;
    }
    if (lookup->is_new)
        warn_new_counter(ctl->cmdline->arg[0], c->request.amount, lookup->hint);
    if (c->quota.applies && !c->quota.is_prepaid && c->request.amount < 0 &&
        c->response.total == c->request.amount)
        quotas_warn_unused(ctl->cmdline->arg[0], &c->request);
    if (c->quota.period_warning != NULL && c->response.total == c->request.amount)
        ctl_complain("warning: %s", c->quota.period_warning);
    quota_target_suggest_period(ctl, &c->quota, c->request.amount, lookup->is_new);
}

static enum ctl_exit add_run(struct ctl *ctl)
{
    struct correction correction = {.request = parse_args(ctl->cmdline)};
    struct unknown_name lookup = {.is_new = false};

    correction_parse_id(ctl->cmdline->option[CTL_OPT_ID], &correction.request);
    quota_target_parse(ctl, ctl->cmdline->arg[0], &correction.quota);
    ctl_require_running(ctl, "cannot count");
    if (correction.quota.applies) {
        correction_set_quota(&correction.request, &correction.quota.get);
    } else {
        correction_set_counter(&correction.request);
        lookup = unknown_name_check(&ctl->node, ctl->cmdline->arg[0]);
    }
    ctl_must(correction_submit(&correction.request, &correction.response));
    print_result(ctl, &correction, &lookup);
    return CTL_OK;
}

const struct ctl_command ctl_add_command = {
    .name = "add",
    .args = "NAME N",
    .min_args = 2,
    .max_args = 2,
    .summary = "correct a counter or quota: add N (may be negative)",
    .description =
        "Like any count, a correction is signed, logged with its reason and "
        "replicated to\n"
        "all nodes. N is at most 2147483647. Needs a running node.\n\n"
        "Repeating a command with the same --id and N adds nothing. For a quota, all\n"
        "nodes remember the id for 31 days, or with erase-history for keep-time if that\n"
        "is shorter. For a counter, retry on the same node, within 262,144 counts.\n\n"
        "Example: subtract three test calls\n"
        "  tallyctl add tickets -3 --reason 'test calls on Monday'\n"
        "Example: credit a prepaid phone, whose quota has no period\n"
        "  tallyctl add prepaid -60 --of 201 --per none --id payment-1042 --reason paid\n",
    .option = {{CTL_OPT_REASON, "the reason to log" CTL_REQUIRED},
               {CTL_OPT_ID, "any text, or the printed ID, for safe retries"},
               QUOTA_TARGET_OPTIONS},
    .run = add_run,
};
