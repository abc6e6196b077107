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

static bool parse_amount(const char *text, int32_t *amount)
{
    /* strtonum() returns 0 on error, and 0 is not a valid amount either. */
    *amount = (int32_t)strtonum(text, INT32_MIN, INT32_MAX, NULL);
    return *amount != 0;
}

static enum ctl_exit parse_args(const struct ctl *ctl, struct msg_request *request)
{
    const struct ctl_cmdline *cmdline = ctl->cmdline;
    const char *reason = cmdline->option[CTL_OPT_REASON];
    int32_t amount;

    if (!ctl_check_names(cmdline->arg, 1))
        return CTL_USAGE;
    if (!parse_amount(cmdline->arg[1], &amount))
        return ctl_usage_error("%.80s: expected a nonzero number from %d to %d",
                               cmdline->arg[1], INT32_MIN, INT32_MAX);
    if (reason == NULL || *reason == '\0')
        return ctl_usage_error("a correction needs a --reason for the log");
    if (!ctl_check_reason(reason))
        return CTL_USAGE;
    *request = correction_request(cmdline->arg[0], amount, reason);
    return correction_parse_id(cmdline->option[CTL_OPT_ID], request);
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
static void warn_new_counter(const struct correction *c, const char *suggestion)
{
    char name[NAME_MAX_BYTES + 1];

    snprintf(name, sizeof name, "%.*s", c->request.name_len, c->request.name);
    if (*suggestion == '\0') {
        ctl_complain("%s is a new counter", name);
        return;
    }
    ctl_complain("%s is a new counter: did you mean %s?", name, suggestion);
    if (c->request.amount != INT32_MIN)
        ctl_complain("if so, undo it: tallyctl add %s %" PRId32
                     " --reason misspelt && tallyctl retire %s",
                     name, -c->request.amount, name);
}

static enum ctl_exit print_result(struct ctl *ctl, const struct correction *c,
                                  const struct unknown_name *lookup)
{
    char id[ID_HEX + 1];

    id_format(&c->request.id, id);
    if (ctl->json)
        print_json(c, id, lookup->is_new);
    if (!status_has_number(c->response.status)) {
        correction_print_failure(&c->request, &c->response);
        return CTL_FAILED;
    }
    if (!ctl->json)
        printf("%.*s %+" PRId32 ": the total is now %" PRId64 " (%s), id %s\n",
               c->request.name_len, c->request.name, c->request.amount, c->response.total,
               status_name(c->response.status),

               id);
    if (c->response.repeat) {
        ctl_complain(
            "nothing was added: a correction with this id has already been applied");
        return CTL_OK;
    }
    if (lookup->is_new)
        warn_new_counter(c, lookup->suggestion);
    if (c->quota.applies && !c->quota.is_prepaid && c->request.amount < 0 &&
        c->response.total == c->request.amount)
        quotas_warn_unused(ctl->cmdline->arg[0], &c->request);
    if (c->quota.period_warning != NULL && c->response.total == c->request.amount)
        ctl_complain("warning: %s", c->quota.period_warning);
    quota_target_suggest_period(ctl, &c->quota, c->request.amount, lookup->is_new);
    return CTL_OK;
}

static enum ctl_exit add_run(struct ctl *ctl)
{
    struct correction correction = {.response = {.status = STATUS_UNKNOWN}};
    struct unknown_name lookup = {.is_new = false};
    enum ctl_exit code = parse_args(ctl, &correction.request);

    if (code == CTL_OK)
        code = quota_target_parse(ctl, ctl->cmdline->arg[0], &correction.quota);
    if (code != CTL_OK)
        return code;
    if (!ctl->node.running) {
        ctl_complain("cannot count: the node is not running");
        return CTL_UNREACHABLE;
    }
    if (correction.quota.applies) {
        correction_set_quota(&correction.request, &correction.quota.get);
    } else {
        correction_set_counter(&correction.request);
        lookup = unknown_name_check(&ctl->node, ctl->cmdline->arg[0]);
    }
    code = correction_submit(&correction.request, &correction.response);
    return code == CTL_OK ? print_result(ctl, &correction, &lookup) : code;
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
