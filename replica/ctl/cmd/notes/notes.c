/* replica/ctl/cmd/notes/notes.c: The commands tallyctl recall, remember and forget, which
 * read, write and delete notes (values shared by all nodes). */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/request/note_validation.h"
#include "replica/ctl/cmd/commands.h"
#include "replica/ctl/cmd/notes/forget.h"
#include "replica/ctl/cmd/quotas.h"
#include "replica/ctl/lib/client/component_verb_request.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"

static void print_value(const struct ctl *ctl, const char *name, const json_t *response,
                        bool value_only)
{
    const char *value = json_get_text(response, "value", "");

    if (ctl->json) {
        json_t *json = json_pack("{s:s}", "name", name);

        json_object_update(json, (json_t *)response);
        json_object_del(json, "type");
        ctl_print_json_new(json);
        return;
    }
    if (!value_only)
        printf("%s ", name);
    if (isatty(STDOUT_FILENO) == 1)
        ctl_print_text(value, strlen(value));
    else
        fputs(value, stdout); /* Not a terminal: scripts need the value unescaped. */
    putchar('\n');
}

static bool set_found(void *arg, const json_t *note)
{
    *(bool *)arg = note != NULL;
    return false;
}

/* Reports that the note does not exist. For recall this is an error and goes to standard
 * error; for forget it is not, since the note is gone either way. */
static void report_missing(struct ctl *ctl, enum verb verb,
                           const struct ctl_component_request *request)
{
    const char *of = request->given.option[VERB_OPTION_OF].at;
    char text[2 * NAME_MAX_BYTES + VOTER_KEY_MAX + 80];
    bool any = false;
    int len = snprintf(text, sizeof text, "nothing is stored as %s%s%.128s",
                       request->name, of != NULL ? " of " : "", of != NULL ? of : "");

    if (of == NULL)
        (void)listing_each(ctl, "notes", request->name, set_found, &any);
    if (any)
        snprintf(text + len, sizeof text - (size_t)len,
                 ", but there are notes with keys: tallyctl notes %s", request->name);
    if (verb == VERB_RECALL)
        ctl_complain("%s", text);
    else
        ctl_print_line("", text);
}

/* Reports on standard error if a key that has no note of its own matches a prefix key. */
static void report_prefix_match(struct ctl *ctl,
                                const struct ctl_component_request *request)
{
    const char *of = request->given.option[VERB_OPTION_OF].at;
    json_auto_t *response = NULL;

    if (of == NULL || !ctl->node.running ||
        ctl_node_try_request(&ctl->node,
                             json_pack("{s:s, s:s, s:o, s:s}", "do", "recall", "name",
                                       request->name, "of", ctl_key_to_json(of), "match",
                                       "prefix"),
                             CTL_TIMEOUT_MS, &response) != ERR_OK)
        return;
    if (json_is_string(json_object_get(response, "value")))
        ctl_complain(
            "a stored prefix matches %.128s, so recall with --match prefix finds it. "
            "To see the prefixes, run tallyctl notes %s",
            of, request->name);
}

static void report_forgotten(const struct ctl_component_request *request)
{
    const char *of = request->given.option[VERB_OPTION_OF].at;

    fputs(request->name, stdout);
    if (of != NULL) {
        fputs(" of ", stdout);
        ctl_print_text(of, strlen(of));
    }
    puts(" is forgotten");
}

static enum ctl_exit run_verb(struct ctl *ctl, enum verb verb, const char *arg,
                              bool value_only)
{
    /* forget reads the note first, so that it does not claim to have deleted one that
     * never existed. */
    const enum verb first = verb == VERB_FORGET ? VERB_RECALL : verb;
    struct ctl_component_request request;
    json_auto_t *response = NULL, *forgotten = NULL;
    enum ctl_exit code;
    bool missing, explained;

    ctl_component_parse(ctl, verb_specs[verb].name, arg, &request);
    code = ctl_component_submit(ctl, verb_specs[first].name, &request, &response);
    /* The note may exist at a peer even if it is missing here. */
    if (code == CTL_OK && verb == VERB_FORGET)
        code = ctl_component_submit(ctl, verb_specs[verb].name, &request, &forgotten);
    if (code != CTL_OK)
        return code;
    missing = first == VERB_RECALL && json_is_null(json_object_get(response, "value"));
    explained = missing && ctl_explain_unknown_country(ctl);
    if (ctl->json || (!missing && verb != VERB_FORGET))
        print_value(ctl, request.name,
                    forgotten != NULL && !missing ? forgotten : response, value_only);
    else if (missing && !explained)
        report_missing(ctl, verb, &request);
    else if (!missing)
        report_forgotten(&request);
    if (missing && !ctl->json)
        report_prefix_match(ctl, &request);
    return missing && verb == VERB_RECALL ? CTL_FAILED : CTL_OK;
}

static enum ctl_exit run_verb_on_args(struct ctl *ctl, enum verb verb)
{
    const struct ctl_cmdline *cmdline = ctl->cmdline;
    enum ctl_exit worst = CTL_OK;

    for (int i = 0; i < cmdline->arg_count && !ctl_out_broken(); i++) {
        const enum ctl_exit code =
            verb == VERB_FORGET && quotas_forget_applies(ctl, cmdline->arg[i])
                ? quotas_forget(ctl, cmdline->arg[i])
                : run_verb(ctl, verb, cmdline->arg[i], cmdline->arg_count == 1);

        if (code == CTL_UNREACHABLE)
            return code;
        /* Continue after any other failure, such as a missing note: the remaining notes
         * on the command line may exist. */
        if (code != CTL_OK)
            worst = code;
    }
    return worst;
}

static enum ctl_exit recall_run(struct ctl *ctl)
{
    return run_verb_on_args(ctl, VERB_RECALL);
}

static enum ctl_exit remember_run(struct ctl *ctl)
{
    return run_verb_on_args(ctl, VERB_REMEMBER);
}

static enum ctl_exit forget_run(struct ctl *ctl)
{
    const struct ctl_cmdline *cmdline = ctl->cmdline;
    const bool all = cmdline->option[CTL_OPT_ALL] != NULL;

    if (!all && cmdline->option[CTL_OPT_YES] != NULL)
        ctl_die(CTL_USAGE, "--yes requires --all");
    if (all && (cmdline->arg_count != 1 || cmdline->option[CTL_OPT_OF] != NULL))
        ctl_die(CTL_USAGE, "--all takes exactly one NOTE and no --of");
    if (all && quotas_forget_applies(ctl, cmdline->arg[0])) {
        ctl_check_names(cmdline->arg, 1);
        return notes_forget_all(ctl, cmdline->arg[0], true);
    }
    if (all && note_check_stored_name(cmdline->arg[0], strlen(cmdline->arg[0])) != NULL)
        ctl_die(CTL_USAGE, "%.80s: %s", cmdline->arg[0],
                note_check_stored_name(cmdline->arg[0], strlen(cmdline->arg[0])));
    if (all && ctl->node.running)
        return notes_forget_all(ctl, cmdline->arg[0], false);
    return run_verb_on_args(ctl, VERB_FORGET);
}

static const struct ctl_command recall_command = {
    .name = "recall",
    .has_verb_options = true,
    .args = "NOTE...",
    .min_args = 1,
    .max_args = CTL_MANY_ARGS,
    .summary = "print the values of notes",
    .description =
        "For one note, prints only the value; for several, one line each. Exits "
        "with 1 if\n"
        "a note is not set.\n\n"
        "Example:\n"
        "  tallyctl recall agent --of '+49 30 123456'\n",
    .allows_api_socket = true,
    .time_codes = CTL_TIME_CODES_ALL_ARGS,
    .run = recall_run,
};
static const struct ctl_command remember_command = {
    .name = "remember",
    .has_verb_options = true,
    .args = "NOTE=VALUE",
    .min_args = 1,
    .max_args = 1,
    .summary = "store a value that all nodes share",
    .description =
        "Dialplans read it with AGI(${TALLY}/recall,NOTE). It is synced to disk\n"
        "before the command exits.\n\n"
        "Example:\n"
        "  tallyctl remember agent=201 --of '+49 30 123456' --for 24h\n",
    .allows_api_socket = true,
    .run = remember_run,
};
static const struct ctl_command forget_command = {
    .name = "forget",
    .has_verb_options = true,
    .args = "NOTE...",
    .min_args = 1,
    .max_args = CTL_MANY_ARGS,
    .summary = "remove notes, or reset quotas",
    .description =
        "The log keeps their values until its files are deleted. With --all, nothing is\n"
        "forgotten without --yes.\n"
        "\n"
        "Example:\n"
        "  tallyctl forget agent --of '+49 30 123456'\n",
    .option = {{CTL_OPT_ALL, "remove the note, or reset the quota, for all keys"},
               {CTL_OPT_QUOTA, "reset the quota even if notes have the same name"},
               {CTL_OPT_YES, "apply the changes instead of only showing them"}},
    .allows_api_socket = true,
    .run = forget_run,
};

const struct ctl_command *const ctl_notes_commands[] = {
    &recall_command, &remember_command, &forget_command, &ctl_notes_command, NULL};
