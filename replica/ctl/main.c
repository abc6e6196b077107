/* replica/ctl/main.c: The entry point of tallyctl. Parses the command line and runs one
 * of the commands in replica/ctl/cmd/. */
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/std_fds.h"
#include "replica/control/settings_shm.h"
#include "replica/ctl/cmd/commands.h"
#include "replica/ctl/lib/client/command_warnings.h"
#include "replica/ctl/lib/suggest.h"
#include "replica/ctl/lib/time_codes.h"

/* Changes into the node's state directory. If access is denied and the command allows it,
 * uses the node's API socket for local programs ([programs] in tally.conf) instead. */
static void open_node(struct ctl *ctl, bool allows_api_socket)
{
    static struct ctl_location location;
    bool denied;

    ctl_must(ctl_locate_node(ctl, &location));
    snprintf(ctl->archive, sizeof ctl->archive, "%s", location.archive);
    ctl->country = location.country;
    ctl->keep_ms = location.keep_ms;
    /* Requests to a stopped node run in this process, which then has to supply the country. */
    if (location.country != 0 && control_settings_map() == ERR_OK)
        control_settings_publish(&(struct control_settings){.country = location.country});
    denied = access(location.state_dir, X_OK) != 0 && errno == EACCES;
    if (denied && allows_api_socket && location.socket[0] != '\0') {
        ctl_node_open_socket(&ctl->node, location.socket);
        return;
    }
    if (ctl_node_open(&ctl->node, location.state_dir, location.node_name) == ERR_OK)
        return;
    if (denied && allows_api_socket && ctl->cmdline->option[CTL_OPT_DIR] == NULL)
        ctl_complain(
            "run it as root. To let the members of a group run it, set group in [programs] of tally.conf");
    else if (denied)
        ctl_complain("run it as root or as the node's user");
    ctl_must(CTL_FAILED);
}

/* The API socket offers neither bulk writes nor resets of quotas. */
static bool can_use_api_socket(const struct ctl_cmdline *cmdline,
                               const struct ctl_command *command)
{
    return command->allows_api_socket && cmdline->option[CTL_OPT_IMPORT] == NULL &&
           cmdline->option[CTL_OPT_QUOTA] == NULL && cmdline->option[CTL_OPT_YES] == NULL;
}

static void choose_format(struct ctl *ctl)
{
    const char *format = ctl->cmdline->option[CTL_OPT_FORMAT];
    const bool json = ctl->cmdline->option[CTL_OPT_JSON] != NULL;
    const bool terminal = isatty(STDOUT_FILENO) == 1;

    ctl->json = format != NULL ? strcmp(format, "json") == 0 : json;
    if (ctl->json)
        ctl->format = TABLE_JSON;
    else if (format == NULL)
        ctl->format = terminal ? TABLE_ALIGNED : TABLE_PLAIN;
    else if (json)
        ctl_die(CTL_USAGE, "--json and --format %s are mutually exclusive", format);
    else
        ctl->format = strcmp(format, "csv") == 0 ? TABLE_CSV : TABLE_EXCEL;
    if (ctl->format == TABLE_EXCEL && terminal)
        ctl_die(
            CTL_USAGE,
            "--format excel must be redirected to a file: add >votes.csv, for example");
}

/* Opens the node, if the command needs one, and runs the command. */
static enum ctl_exit execute(const struct ctl_cmdline *cmdline,
                             const struct ctl_command *command)
{
    static struct ctl_cmdline expanded;
    static struct ctl ctl;
    enum ctl_exit code;

    ctl.cmdline = ctl.typed = cmdline;
    choose_format(&ctl);
    if (getcwd(ctl.cwd, sizeof ctl.cwd) == NULL)
        ctl.cwd[0] = '\0';
    if (!command->without_node)
        open_node(&ctl, can_use_api_socket(cmdline, command));
    if (!command->starts_without_response)
        ctl_node_greet(&ctl.node);
    if (command->time_codes != CTL_TIME_CODES_NONE) {
        expanded = *cmdline;
        time_codes_expand(&expanded, command);
        ctl.cmdline = &expanded;
    }
    command_warnings_check(&ctl, command);
    code = command->run(&ctl);
    ctl_node_close(&ctl.node);
    return code;
}

/* Returns the only option of the command whose name begins with `start`, or NULL. */
static const char *complete_option(const struct ctl_command *command, const char *start)
{
    const char *found = NULL;

    for (int i = 0; ctl_option_row(i) != NULL; i++) {
        if (!ctl_command_accepts(command, (enum ctl_option)i) ||
            strncmp(ctl_option_row(i)->name, start, strlen(start)) != 0)
            continue;
        if (found != NULL)
            return NULL;
        found = ctl_option_row(i)->name;
    }
    return found;
}

/* Reports a long option such as "--limt=3". `command` is NULL if it is unknown. */
static void reject_unknown_option(const struct ctl_command *command, const char *word)
{
    const char *meant;
    char name[64];

    snprintf(name, sizeof name, "%.*s", (int)strcspn(word + 2, "="), word + 2);
    meant = complete_option(command, name);
    for (int i = 0; meant == NULL && ctl_option_row(i) != NULL; i++)
        if (ctl_command_accepts(command, (enum ctl_option)i) &&
            suggest_is_typo(name, ctl_option_row(i)->name))
            meant = ctl_option_row(i)->name;
    if (meant != NULL)
        ctl_die(CTL_USAGE, "unknown option --%s: did you mean --%s?", name, meant);
    ctl_die(CTL_USAGE, "unknown option --%s", name);
}

/* Rejects the options of other commands. */
static void check_options(const struct ctl_cmdline *cmdline,
                          const struct ctl_command *command)
{
    for (int i = 0; ctl_option_row(i) != NULL; i++) {
        const char *name = ctl_option_row(i)->name, *meant;

        if (cmdline->option[i] == NULL ||
            ctl_command_accepts(command, (enum ctl_option)i))
            continue;
        meant = complete_option(command, name);
        if (meant != NULL)
            ctl_die(CTL_USAGE, "%s does not take --%s: did you mean --%s?", command->name,
                    name, meant);
        ctl_die(CTL_USAGE, "%s does not take --%s%s", command->name, name,
                i == CTL_OPT_FORMAT ? ": for JSON, use --json" : "");
    }
}

/* Parses the command line, and reports any syntax error with the command's usage. */
static void parse_cmdline(int argc, char **argv, struct ctl_cmdline *cmdline)
{
    char error[256];
    const bool valid = ctl_cmdline_parse(argc, argv, cmdline, error, sizeof error);
    const struct ctl_command *command =
        cmdline->command != NULL ? ctl_command_named(cmdline->command) : NULL;

    if (command != NULL)
        ctl_command_set_usage(command);
    if (valid)
        return;
    if (cmdline->unknown_option != NULL)
        reject_unknown_option(command, cmdline->unknown_option);
    if (command != NULL)
        check_options(cmdline, command);
    ctl_die(CTL_USAGE, "%s", error);
}

/* Looks up the command, validates its options and argument count, and runs it. */
static enum ctl_exit run_command(const struct ctl_cmdline *cmdline)
{
    const struct ctl_command *command;

    if (cmdline->command == NULL && cmdline->option[CTL_OPT_JSON] != NULL)
        ctl_die(CTL_USAGE, "a command is missing");
    if (cmdline->command == NULL) {
        ctl_help(NULL);
        /* Fail despite printing the help, so that a script that runs `tallyctl $cmd` with
         * $cmd empty notices. */
        return CTL_USAGE;
    }
    command = ctl_command_find(cmdline->command);
    if (command == NULL)
        return CTL_USAGE;
    check_options(cmdline, command);
    if (cmdline->option[CTL_OPT_HELP] != NULL) {
        ctl_help(command);
        return CTL_OK;
    }
    if (cmdline->arg_count < command->min_args)
        ctl_die(CTL_USAGE, "%s: missing argument", command->name);
    if (cmdline->arg_count > command->max_args)
        ctl_die(CTL_USAGE, "unexpected argument \"%.64s\"",
                cmdline->arg[command->max_args]);
    return execute(cmdline, command);
}

/* Handles --version and a bare --help; otherwise runs the command. */
static enum ctl_exit handle_cmdline(const struct ctl_cmdline *cmdline)
{
    if (cmdline->option[CTL_OPT_VERSION] != NULL) {
        puts("tallyctl " TALLY_VERSION);
        return CTL_OK;
    }
    if (cmdline->option[CTL_OPT_HELP] != NULL && cmdline->command == NULL) {
        ctl_help(NULL);
        return CTL_OK;
    }
    if (cmdline->option[CTL_OPT_CONF] != NULL && cmdline->option[CTL_OPT_DIR] != NULL)
        ctl_die(CTL_USAGE, "-c and -d cannot be used together");
    if (sodium_init() < 0)
        ctl_die(CTL_FAILED, "cannot set up libsodium");
    return run_command(cmdline);
}

int main(int argc, char **argv)
{
    struct ctl_cmdline cmdline;
    enum ctl_exit code;

    std_fds_ensure_open();
    ctl_out_open(NULL, false);
    log_init("tallyctl", LOG_LEVEL_WARN);
    parse_cmdline(argc, argv, &cmdline);
    ctl_out_open(cmdline.option[CTL_OPT_COLOR], cmdline.option[CTL_OPT_UTC] != NULL);
    code = handle_cmdline(&cmdline);
    if (!ctl_out_close() && code == CTL_OK)
        code = CTL_FAILED;
    return (int)code;
}
