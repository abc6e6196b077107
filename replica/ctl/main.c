/* replica/ctl/main.c: The entry point of tallyctl. Parses the command line and runs one
 * of the commands in replica/ctl/cmd/. */
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/std_fds.h"
#include "replica/ctl/cmd/commands.h"
#include "replica/ctl/lib/client/command_warnings.h"

/* Changes into the node's state directory. If access is denied and the command allows it,
 * uses the node's API socket for local programs ([programs] in tally.conf) instead. */
static enum ctl_exit open_node(struct ctl *ctl, bool allows_api_socket)
{
    static struct ctl_location location;
    enum ctl_exit code = ctl_locate_node(ctl, &location);

    if (code != CTL_OK)
        return code;
    snprintf(ctl->archive, sizeof ctl->archive, "%s", location.archive);
    ctl->country = location.country;
    if (allows_api_socket && location.socket[0] != '\0' &&
        access(location.state_dir, X_OK) != 0 && errno == EACCES) {
        ctl_node_open_socket(&ctl->node, location.socket);
        return CTL_OK;
    }
    return ctl_node_open(&ctl->node, location.state_dir, location.node_name) == ERR_OK
               ? CTL_OK
               : CTL_FAILED;
}

/* Opens the node, if the command needs one, and runs the command. */
static enum ctl_exit execute(const struct ctl_cmdline *cmdline,
                             const struct ctl_command *command)
{
    static struct ctl ctl;
    enum ctl_exit code = CTL_OK;

    ctl.cmdline = cmdline;
    ctl.json = cmdline->option[CTL_OPT_JSON] != NULL;
    if (getcwd(ctl.cwd, sizeof ctl.cwd) == NULL)
        ctl.cwd[0] = '\0';
    if (!command->without_node)
        code = open_node(&ctl, command->allows_api_socket);
    if (code != CTL_OK)
        return code;
    command_warnings_check(&ctl, command);
    code = command->run(&ctl);
    ctl_node_close(&ctl.node);
    return code;
}

/* Looks up the command, validates its options and argument count, and runs it. */
static enum ctl_exit run_command(const struct ctl_cmdline *cmdline)
{
    const struct ctl_command *command;

    if (cmdline->command == NULL && cmdline->option[CTL_OPT_JSON] != NULL)
        return ctl_usage_error("a command is missing");
    if (cmdline->command == NULL) {
        ctl_help(NULL);
        /* Fail despite printing the help, so that a script that runs `tallyctl $cmd` with
         * $cmd empty notices. */
        return CTL_USAGE;
    }
    command = ctl_command_find(cmdline->command);
    if (command == NULL)
        return CTL_USAGE;
    for (int i = 0; ctl_option_row(i) != NULL; i++)
        if (cmdline->option[i] != NULL &&
            !ctl_command_accepts(command, (enum ctl_option)i))
            return ctl_usage_error("%s does not take --%s", command->name,
                                   ctl_option_row(i)->name);
    if (cmdline->option[CTL_OPT_HELP] != NULL) {
        ctl_help(command);
        return CTL_OK;
    }
    if (cmdline->arg_count < command->min_args)
        return ctl_usage_error("%s: missing argument: tallyctl %s %s", command->name,
                               command->name, command->args);
    if (cmdline->arg_count > command->max_args)
        return ctl_usage_error("unexpected argument %.64s",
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
        return ctl_usage_error("-c and -d cannot be used together");
    if (sodium_init() < 0) {
        ctl_complain("cannot set up libsodium");
        return CTL_FAILED;
    }
    return run_command(cmdline);
}

int main(int argc, char **argv)
{
    struct ctl_cmdline cmdline;
    enum ctl_exit code;
    char error[256];

    std_fds_ensure_open();
    ctl_out_open(NULL, false);
    log_init("tallyctl", LOG_LEVEL_WARN);
    if (!ctl_cmdline_parse(argc, argv, &cmdline, error, sizeof error))
        return (int)ctl_usage_error("%s", error);
    ctl_out_open(cmdline.option[CTL_OPT_COLOR], cmdline.option[CTL_OPT_UTC] != NULL);
    code = handle_cmdline(&cmdline);
    if (!ctl_out_close() && code == CTL_OK)
        code = CTL_FAILED;
    return (int)code;
}
