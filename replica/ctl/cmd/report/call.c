/* replica/ctl/cmd/report/call.c: The command tallyctl call, which corrects a call on the bills.
 * replica/billing/call_change.h decides, and the node stores the result. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/conf/datetime.h"
#include "common/request/key.h"
#include "common/rules/quota_names.h"
#include "common/text/quantity.h"
#include "common/text/time_text.h"
#include "replica/billing/call_change.h"
#include "replica/ctl/lib/client/component_verb_request.h"
#include "replica/ctl/lib/client/phone_requests.h"
#include "replica/ctl/lib/history/history.h"
#include "replica/ctl/lib/shell_command.h"
#include "replica/output/json_text.h"

/* ---- the request ---- */

enum { ADDS = 1, CHANGES = 2, UNDOES = 4 };

static const struct {
    enum ctl_option option;
    const char *member; /* NULL if it is no text of the request */
    unsigned actions;   /* that take it */
} options[] = {
    {CTL_OPT_OF, NULL, ADDS},
    {CTL_OPT_ANSWERED, "answered", ADDS},
    {CTL_OPT_SECONDS, "seconds", ADDS | CHANGES},
    {CTL_OPT_ROUTE, "route", ADDS},
    {CTL_OPT_NUMBER, "number", ADDS},
    {CTL_OPT_CDR, "cdr", ADDS},
    {CTL_OPT_ID, "id", ADDS},
    {CTL_OPT_NAME, "quota", ADDS},
    {CTL_OPT_PER, "per", ADDS},
    {CTL_OPT_FOR, "for", ADDS},
    {CTL_OPT_UNIT, "unit", ADDS},
    {CTL_OPT_TO, NULL, CHANGES},
    {CTL_OPT_WAIVE, NULL, CHANGES},
    {CTL_OPT_UNDO, NULL, CHANGES | UNDOES},
    {CTL_OPT_FORCE, NULL, ADDS | CHANGES},
    {CTL_OPT_REASON, "reason", ADDS | CHANGES | UNDOES},
};

static void check_usage(const struct ctl *ctl, unsigned action)
{
    const char *const *option = ctl->cmdline->option;

    if ((action == ADDS) == (ctl->cmdline->arg_count > 0))
        ctl_die(CTL_USAGE, "expected either the KEY of a call, or --add");
    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        if (option[options[i].option] != NULL && (options[i].actions & action) == 0)
            ctl_die(CTL_USAGE,
                    action == ADDS     ? "--add excludes --%s"
                    : action == UNDOES ? "--undo excludes --%s"
                                       : "--%s needs --add",
                    ctl_option_rows[options[i].option].name);
    if (action == ADDS &&
        (option[CTL_OPT_OF] == NULL || option[CTL_OPT_ANSWERED] == NULL ||
         option[CTL_OPT_SECONDS] == NULL))
        ctl_die(CTL_USAGE, "--add needs --of, --answered and --seconds");
}

static json_t *request_json(const struct ctl *ctl, unsigned action)
{
    const char *const *option = ctl->cmdline->option;
    const char *key = action != ADDS ? ctl->cmdline->arg[0] : NULL;
    json_t *request = json_pack(
        "{s:s, s:o*, s:o*, s:o*, s:o*, s:o*}", "do",
        action == ADDS     ? "add-call"
        : action == UNDOES ? "undo-call"
                           : "correct-call",
        "key", key != NULL ? json_of_bytes(key, strlen(key)) : NULL, "phone",
        action == ADDS ? ctl_key_to_json(option[CTL_OPT_OF]) : NULL, "to",
        option[CTL_OPT_TO] != NULL ? ctl_key_to_json(option[CTL_OPT_TO]) : NULL, "waive",
        option[CTL_OPT_WAIVE] != NULL ? json_boolean(option[CTL_OPT_UNDO] == NULL) : NULL,
        "force", option[CTL_OPT_FORCE] != NULL ? json_true() : NULL);
    uint64_t ms;

    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        const char *text = option[options[i].option];

        if (text != NULL && options[i].member != NULL)
            json_object_set_new(request, options[i].member,
                                *text != '\0' ? json_of_bytes(text, strlen(text))
                                              : json_string(""));
    }
    /* The time is in the zone in which tallyctl prints times. */
    if (action == ADDS && datetime_parse_absolute(
                              option[CTL_OPT_ANSWERED], DATE_NO_SLASHES,
                              option[CTL_OPT_UTC] != NULL, clock_wall_ms(), &ms) == NULL)
        json_object_set_new(request, "answered", json_integer((json_int_t)ms));
    return request;
}

/* ---- the result ---- */

static void print_call(const json_t *response)
{
    const json_t *call = json_object_get(response, "call");
    const char *reason = json_get_text(response, "reason", NULL);
    char time[TIME_TEXT_SIZE];

    printf("call %s", json_get_text(response, "key", ""));
    if (json_is_object(call)) {
        time_text_plain(json_get_unsigned(call, "time_ms"), time);
        fputs(" of ", stdout);
        ctl_print_key(json_get_text(call, "of", ""));
        printf(" at %.19s", time);
        if (json_object_get(call, "seconds") != NULL)
            printf(", %" JSON_INTEGER_FORMAT " s", json_get_number(call, "seconds"));
    }
    printf(": %s (%s)\n",
           json_is_object(call) ? json_get_text(call, "corrected", "not corrected")
                                : "removed",
           json_get_text(response, "status", ""));
    if (reason != NULL)
        ctl_print_line("reason: ", reason);
}

/* A take-back is forced, because the bill shows the call as paid even if that leaves a debt. The
 * call's time lets the node refuse the command after a check-out. */
static json_t *refund_command(const json_t *refund, const json_t *call)
{
    const char *name = json_get_text(refund, "name", ""),
               *id = json_get_text(refund, "id", "");
    const json_int_t amount = json_get_number(refund, "amount");
    const bool is_own = strcmp(name, PREPAID_QUOTA) != 0;
    char phone[KEY_ESCAPED_SIZE * 4] = "";

    if (json_object_get(refund, "phone") == NULL)
        return json_sprintf(
            "tallyctl add %s %lld --per none --id %s --reason 'call %.16s'", name,
            -amount, id, id);
    shell_append_word(phone, sizeof phone, json_get_text(refund, "phone", ""));
    return json_sprintf(
        "tallyctl credit %s%s%s --minutes %lld%s --id %s --answered %lld --reason 'call %.16s'",
        phone, is_own ? " --name " : "", is_own ? name : "", llabs(amount),
        amount < 0 ? " --take-back --force" : "", id, json_get_number(call, "time_ms"),
        id);
}

static void print_refund(const json_t *refund)
{
    const json_int_t amount = json_get_number(refund, "amount");

    if (json_get_true(refund, "checked_out"))
        printf(
            "The guest who paid has been checked out. %s %lld minute%s directly, unless "
            "you have done so.\n",
            amount > 0 ? "Refund" : "Collect", llabs(amount),
            quantity_plural((uint64_t)llabs(amount)));
    else
        printf("%s:\n  %s\n",
               amount > 0
                   ? "Credit has paid for this call. To refund it, run"
                   : "Credit pays for this call again. To take back its refund, run",
               json_get_text(refund, "command", ""));
}

static void print_result(const struct ctl *ctl, json_t *response)
{
    json_t *refund = json_object_get(response, "refund");

    if (refund != NULL && !json_get_true(refund, "checked_out"))
        json_object_set_new(refund, "command",
                            refund_command(refund, json_object_get(response, "call")));
    if (ctl->json) {
        ctl_print_json(response);
        return;
    }
    print_call(response);
    if (refund != NULL)
        print_refund(refund);
}

/* ---- the command ---- */

static void add_plan(struct ctl *ctl, json_t *request)
{
    json_auto_t *prepared = ctl_phone_submit(ctl, json_incref(request), NULL);
    struct history_node node;

    ctl_must(history_get_node(ctl, &node));
    if (json_object_set_new(request, "plan",
                            call_change_plan(history_host_of(ctl), &node,
                                             json_object_get(prepared, "change"))) != 0)
        ctl_die(CTL_FAILED, "nothing was changed: the log cannot be read");
    json_decref(node.peers);
}

static enum ctl_exit call_run(struct ctl *ctl)
{
    const char *const *option = ctl->cmdline->option;
    const unsigned action =
        option[CTL_OPT_ADD] != NULL                                     ? ADDS
        : option[CTL_OPT_UNDO] != NULL && option[CTL_OPT_WAIVE] == NULL ? UNDOES
                                                                        : CHANGES;
    json_auto_t *request = NULL, *response = NULL;

    check_usage(ctl, action);
    request = request_json(ctl, action);
    add_plan(ctl, request);
    response = ctl_phone_submit(ctl, json_incref(request), NULL);
    print_result(ctl, response);
    return CTL_OK;
}

const struct ctl_command ctl_call_command = {
    .name = "call",
    .args = "[KEY]",
    .max_args = 1,
    .summary = "correct a call on the bills, or add a missing one",
    .description =
        "bill --by call and statement list each call's KEY. A correction is safe to\n"
        "repeat, and changes no total. If credit has paid, it prints the refund.\n\n"
        "Example: bill a call to another phone, and add one from Asterisk's records\n"
        "  tallyctl call 2wkz4a7h3m9qp2xc --to 202 --reason 'placed by the reception'\n"
        "  tallyctl call --add --of 201 --answered '2026-11-23 18:04:05' --seconds 125 \\\n"
        "    --route abroad --reason outage\n",
    .option = {{CTL_OPT_SECONDS, "the call's length"},
               {CTL_OPT_TO, "bill it to this phone"},
               {CTL_OPT_WAIVE, "do not charge for it"},
               {CTL_OPT_UNDO, "undo all its corrections, or with --waive only that"},
               {CTL_OPT_REASON, "the reason to log"},
               {CTL_OPT_FORCE, "allow an overlap, an old call or an unknown phone"},
               {CTL_OPT_ADD, "add a missing call, with the options below"},
               {CTL_OPT_OF, "its phone"},
               {CTL_OPT_ANSWERED, "the time of its answer"},
               {CTL_OPT_ROUTE, "its route, which decides the price"},
               {CTL_OPT_NUMBER, "the dialed number, to be stored"},
               {CTL_OPT_CDR, "its unique id in Asterisk's call records"},
               {CTL_OPT_ID, "the id that Asterisk has logged for its report"},
               {CTL_OPT_NAME, "its quota (default: minutes)"},
               {CTL_OPT_PER, "that quota's per= (default: month)"},
               {CTL_OPT_FOR, "that quota's for="},
               {CTL_OPT_UNIT, "that quota's unit: minute (default) or second"}},
    .value_name = {[CTL_OPT_OF] = "PHONE", [CTL_OPT_NAME] = "QUOTA"},
    .run = call_run,
};
