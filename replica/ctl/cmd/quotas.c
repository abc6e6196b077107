#include "replica/ctl/cmd/quotas.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "common/request/name_kind.h"
#include "common/request/refusal.h"
#include "common/text/time_text.h"
#include "replica/ctl/lib/client/command_warnings.h"
#include "replica/ctl/lib/client/component_verb_request.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"
#include "replica/ctl/lib/client/total_correction.h"

/* ---- names ---- */

bool quotas_options_given(const struct ctl_cmdline *cmdline)
{
    return cmdline->option[CTL_OPT_OF] != NULL || cmdline->option[CTL_OPT_FOR] != NULL ||
           cmdline->option[CTL_OPT_PER] != NULL;
}

/* A search of a listing for the first item that has `member`. */
struct search {
    const char *member;
    bool found;
};

static bool check_item(void *arg, const json_t *item)
{
    struct search *search = arg;

    search->found = json_object_get(item, search->member) != NULL;
    return !search->found;
}

static bool is_listed(struct ctl *ctl, const char *component, const char *name,
                      const char *member)
{
    struct search search = {.member = member};

    if (name_valid(name, strlen(name)))
        (void)listing_each(ctl, component, name, check_item, &search);
    return search.found;
}

/* ---- add, set and forget ---- */

static void parse_target(struct ctl *ctl, const char *name, struct quota_target *target)
{
    target->given = (struct verb_args){0};
    ctl_component_parse_options(ctl, &verb_specs[VERB_GET], name, &target->given,
                                &target->get);
    json_auto_t *status = ctl_must_status(ctl);

    target->get.country = (uint16_t)ctl_status_country(status);
    if (target->get.per == PER_LATEST)
        target->get.per = PER_ANY;
    randombytes_buf(&target->get.id, sizeof target->get.id);
    randombytes_buf(&target->get.correlation_id, sizeof target->get.correlation_id);
}

/* Examines only the first total of a listing, because a quota may have many keys. */
static bool check_first_total(void *arg, const json_t *item)
{
    struct quota_target *target = arg;

    if (json_object_get(item, "period") == NULL)
        return true;
    target->period_unknown = false;
    target->is_prepaid &= json_get_number(item, "max") <= 0;
    return false;
}

/* Finds out what the node knows about a quota for which the command line gives no
 * duration and no calendar period. */
static void inspect_quota(struct ctl *ctl, const char *name, struct quota_target *target)
{
    const struct command_name found = command_name_lookup(ctl, name);

    target->period_unknown = target->get.per == PER_ANY;
    if (target->period_unknown)
        target->period_warning = correction_period_warning(found.periods);
    target->is_prepaid =
        found.kinds >= 0 && (found.periods & ~(unsigned)NAME_PERIOD_NONE) == 0;
    (void)listing_each(ctl, "limits", name, check_first_total, target);
    /* Beside other periods, the listed maximum may be that of a cap with the same name. */
    if (target->get.per == PER_NONE && (found.periods & NAME_PERIOD_NONE) != 0 &&
        found.periods != NAME_PERIOD_NONE)
        target->is_prepaid = true;
}

/* Without a key, --per none names a counter. If there is none, the key was forgotten. */
static void require_counter(struct ctl *ctl, const char *name)
{
    const int kinds = command_name_lookup(ctl, name).kinds;

    if (kinds <= 0 || (kinds & NAME_COUNTER) == 0)
        ctl_die(CTL_USAGE,
                "--per none: expected a key in --of, or the name of a counter");
}

void quota_target_parse(struct ctl *ctl, const char *name, struct quota_target *target)
{
    struct command_name found = {.means = NAME_QUOTA};

    *target = (struct quota_target){.applies = false};
    if (!quotas_options_given(ctl->cmdline) && !ctl->node.running)
        return;
    if (!quotas_options_given(ctl->cmdline))
        found = command_name_lookup(ctl, name);
    target->lacks_key = found.kinds > 0 && (found.kinds & NAME_KEYED_QUOTA) != 0;
    if (found.means != NAME_QUOTA)
        return;
    parse_target(ctl, name, target);
    target->applies = msg_names_quota(&target->get);
    if (!target->applies)
        require_counter(ctl, name);
    else if (target->get.per == PER_ANY ||
             (target->get.per == PER_NONE && target->get.for_ms == 0))
        inspect_quota(ctl, name, target);
}

enum { QUOTED_OPTION_SIZE = 32 + 4 * OF_MAX_BYTES };

/* Formats an option for a shell, with a leading space. Returns "" if `value` is NULL. */
static const char *quote_option(const char *option, const char *value,
                                char text[QUOTED_OPTION_SIZE])
{
    char *end;

    if (value == NULL)
        return "";
    end = text + snprintf(text, QUOTED_OPTION_SIZE, " --%s '", option);
    /* Leave space for an escaped apostrophe, the closing one and the NUL. */
    for (; *value != '\0' && end < text + QUOTED_OPTION_SIZE - 6; value++)
        if (*value == '\'')
            end = stpcpy(end, "'\\''");
        else
            *end++ = *value;
    stpcpy(end, "'");
    return text;
}

void quota_target_suggest_period(const struct ctl *ctl, const struct quota_target *target,
                                 int64_t added, bool is_new_counter)
{
    const struct ctl_cmdline *cmdline = ctl->cmdline;
    char of_text[QUOTED_OPTION_SIZE], reason_text[QUOTED_OPTION_SIZE];
    const char *name = cmdline->arg[0],
               *of = quote_option("of", cmdline->option[CTL_OPT_OF], of_text),
               *missing = "--per month";

    if (target->period_unknown && added != 0) {
        ctl_complain(
            "the quota %s had no totals to take a period from; for prepaid credit, "
            "tallyctl add --per none avoids this warning. If tallyctl "
            "quotas %s shows another period than your calls use, undo this and "
            "give the same --for or --per as they do, as in:",
            name, name);
        ctl_complain("  tallyctl forget %s%s --quota", name, of);
    } else if (is_new_counter && (target->lacks_key ? added != 0 : added < 0)) {
        if (target->lacks_key) {
            ctl_complain("to correct the quota %s, undo this and give the key:", name);
            missing = "--of KEY";
        } else {
            ctl_complain("if %s is a quota that has no total yet, undo this and give its "
                         "period, as in:",
                         name);
        }
        ctl_complain("  tallyctl set %s 0 --reason mistake && tallyctl retire %s", name,
                     name);
    } else {
        return;
    }
    ctl_complain("  tallyctl %s %s %s%s %s%s", cmdline->command, name, cmdline->arg[1],
                 of, missing,
                 quote_option("reason", cmdline->option[CTL_OPT_REASON], reason_text));
}

static enum ctl_exit submit(const struct msg_request *request,
                            struct msg_response *response)
{
    static const struct refusal_wording wording = {
        .unknown = "the node did not respond: check the total, and try again",
        .unchanged = "nothing was changed: "};
    const enum ctl_exit code = correction_submit(request, response);
    char cause[REFUSAL_TEXT_SIZE];

    if (code != CTL_OK || status_has_number(response->status))
        return code;
    ctl_complain("%s", refusal_format(&wording, request, response, cause));
    return CTL_FAILED;
}

int64_t quota_target_read(const struct quota_target *target)
{
    struct msg_response response;

    ctl_must(submit(&target->get, &response));
    return response.total;
}

bool quotas_forget_applies(struct ctl *ctl, const char *name)
{
    return ctl->node.running && ctl->node.socket == NULL &&
           (ctl->cmdline->option[CTL_OPT_QUOTA] != NULL ||
            (is_listed(ctl, "limits", name, "period") &&
             !is_listed(ctl, "notes", name, "name")));
}

void quotas_warn_unused(const char *name, const struct msg_request *request)
{
    ctl_complain("the quota %s was already at 0%s: see tallyctl quotas %s", name,
                 request->of.len > 0 ? " for this key" : "", name);
}

/* Warns if there is nothing to reset, as with a mistyped key. A key with several running
 * periods refuses the read, and needs no warning. */
static void warn_if_unused(const char *name, struct msg_request get)
{
    struct msg_response response;

    randombytes_buf(&get.correlation_id, sizeof get.correlation_id);
    if (correction_submit(&get, &response) == CTL_OK &&
        status_has_number(response.status) && response.total == 0)
        quotas_warn_unused(name, &get);
}

enum ctl_exit quotas_forget(struct ctl *ctl, const char *name)
{
    const char *of = ctl->cmdline->option[CTL_OPT_OF];
    struct quota_target target;
    struct msg_response response;
    enum ctl_exit code;

    parse_target(ctl, name, &target);
    if (of == NULL && is_listed(ctl, "limits", name, "of"))
        ctl_die(CTL_USAGE, "the quota %s has keys: give --of KEY or --all", name);
    warn_if_unused(name, target.get);
    target.get.verb = VERB_FORGET;
    code = submit(&target.get, &response);
    if (code == CTL_OK && ctl->json)
        ctl_print_json_new(json_pack("{s:s, s:s, s:n}", "name", name, "status",
                                     status_name(response.status), "value"));
    else if (code == CTL_OK)
        printf("the quota %s is reset%s (%s)\n", name, of != NULL ? " for this key" : "",
               status_name(response.status));
    return code;
}

/* ---- tallyctl quotas ---- */

static void print_line(const json_t *item)
{
    const json_int_t max = json_get_number(item, "max"),
                     ends_ms = json_get_number(item, "ends_ms");
    char ends[TIME_TEXT_SIZE];

    printf("%-20s ", json_get_text(item, "name", ""));
    for (int at = ctl_print_key(json_get_text(item, "of", "")); at < 20; at++)
        putchar(' ');
    printf(" %-10s %" JSON_INTEGER_FORMAT, json_get_text(item, "period", ""),
           json_get_number(item, "total"));
    if (max > 0)
        printf(" of %" JSON_INTEGER_FORMAT, max);
    if (ends_ms > 0) {
        time_text_plain((uint64_t)ends_ms, ends);
        printf(", until %.19s", ends);
    }
    putchar('\n');
}

static const struct table_layout layout = {
    .column = {{"quota", "name", TABLE_TEXT},
               {"of", "of", TABLE_KEY},
               {"period", "period", TABLE_WORD},
               {"total", "total", TABLE_NUMBER},
               {"max", "max", TABLE_NUMBER},
               {"until", "ends_ms", TABLE_TIME}},
    .print_plain = print_line,
};

static bool print_item(void *arg, const json_t *item)
{
    struct table *table = arg;
    const json_int_t max = json_get_number(item, "max");
    /* Without a maximum, JSON has 0 and the other formats have an empty cell. */
    const bool shows_max = max > 0 || table->format == TABLE_JSON;

    if (json_object_get(item, "period") == NULL)
        return true;
    table_add_new(table, json_pack("{s:O, s:O*, s:O, s:O, s:o*, s:O*}", "name",
                                   json_object_get(item, "name"), "of",
                                   json_object_get(item, "of"), "period",
                                   json_object_get(item, "period"), "total",
                                   json_object_get(item, "amount"), "max",
                                   shows_max ? json_integer(max) : NULL, "ends_ms",
                                   json_object_get(item, "ends_ms")));
    return !ctl_out_broken();
}

static enum ctl_exit quotas_run(struct ctl *ctl)
{
    const char *name = ctl->cmdline->arg_count > 0 ? ctl->cmdline->arg[0] : NULL;
    struct table table;
    enum ctl_exit code;

    if (!ctl_is_pattern(name))
        ctl_check_names(ctl->cmdline->arg, ctl->cmdline->arg_count);
    table_begin(&table, &layout, ctl->format);
    code = listing_match(ctl, "limits", name, print_item, &table);
    table_end(&table);
    if (code == CTL_OK && table.rows == 0 && table_is_text(ctl->format))
        printf("no quota%s%s has a total\n", name != NULL ? " named " : "",
               name != NULL ? name : "");
    return code;
}

const struct ctl_command ctl_quotas_command = {
    .name = "quotas",
    .args = "[PATTERN]",
    .max_args = 1,
    .summary = "list the totals of quotas, by key and period",
    .description =
        "A quota is a count with of=, for= or per=. To correct one, use add, set "
        "or\nforget with --of.\n\n"
        "Example:\n"
        "  tallyctl quotas faxes\n",
    .option = {{CTL_OPT_FORMAT, CTL_FORMAT_HELP}},
    .time_codes = CTL_TIME_CODES_ALL_ARGS,
    .run = quotas_run,
};
