/* replica/ctl/main.c: tallyctl's main(): reads the command line and runs one command, which is in the file named for it. */
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/std_fds.h"
#include "replica/ctl/cmd/commands.h"

/* Enter the node's state directory. A program of the group that may count cannot: if the command is for the group, it asks at the
 * group's socket. */
static enum ctl_exit open_node(struct ctl *ctl, bool for_group)
{
    static struct ctl_where where;
    enum ctl_exit code = ctl_find(ctl, &where);

    if (code != CTL_FINE)
        return code;
    snprintf(ctl->archive, sizeof ctl->archive, "%s", where.archive);
    if (for_group && where.socket[0] != '\0' && access(where.state_dir, X_OK) != 0 &&
        errno == EACCES) {
        ctl_node_open_socket(&ctl->node, where.socket);
        return CTL_FINE;
    }
    return ctl_node_open(&ctl->node, where.state_dir, where.node_name) == ERR_OK
               ? CTL_FINE
               : CTL_NOT_FINE;
}

/* Run a command that takes these words. */
static enum ctl_exit run(const struct ctl_words *words, const struct ctl_command *command)
{
    static struct ctl ctl;
    enum ctl_exit code = CTL_FINE;

    ctl.words = words;
    ctl.json = words->option[CTL_OPT_JSON] != NULL;
    if (getcwd(ctl.here, sizeof ctl.here) == NULL)
        ctl.here[0] = '\0';
    if (!command->without_node)
        code = open_node(&ctl, command->for_group);
    if (code != CTL_FINE)
        return code;
    code = command->run(&ctl);
    ctl_node_close(&ctl.node);
    return code;
}

/* Find the command, check that it takes what was given, and run it. */
static enum ctl_exit run_command(const struct ctl_words *words)
{
    const struct ctl_command *command;

    if (words->command == NULL)
        return ctl_usage("a command is missing");
    command = ctl_command_find(words->command);
    if (command == NULL)
        return CTL_USAGE;
    for (int i = 0; i < CTL_OPTIONS; i++)
        if (words->option[i] != NULL && !ctl_command_takes(command, (enum ctl_option)i))
            return ctl_usage("%s does not take --%s", command->name,
                             ctl_option_rows[i].name);
    if (words->option[CTL_OPT_HELP] != NULL) {
        ctl_help(command);
        return CTL_FINE;
    }
    if (words->args < command->least)
        return ctl_usage("%s needs more words: tallyctl %s %s", command->name,
                         command->name, command->args);
    if (words->args > command->most)
        return ctl_usage("%.64s is one word too many", words->arg[command->most]);
    return run(words, command);
}

/* Print the version or the usage if an option asks for it. Else run the command. */
static enum ctl_exit run_words(const struct ctl_words *words)
{
    if (words->option[CTL_OPT_VERSION] != NULL) {
        puts("tallyctl " TALLY_VERSION);
        return CTL_FINE;
    }
    if (words->option[CTL_OPT_HELP] != NULL && words->command == NULL) {
        ctl_help(NULL);
        return CTL_FINE;
    }
    if (words->option[CTL_OPT_CONF] != NULL && words->option[CTL_OPT_DIR] != NULL)
        return ctl_usage("-c and -d are two ways to say the same: give one");
    if (sodium_init() < 0) {
        ctl_complain("cannot set up libsodium");
        return CTL_NOT_FINE;
    }
    return run_command(words);
}

int main(int argc, char **argv)
{
    struct ctl_words words;
    enum ctl_exit code;
    char error[256];

    standard_fill();
    ctl_out_open(NULL, false);
    log_init("tallyctl", LOG_LEVEL_WARN);
    if (!ctl_words_read(argc, argv, &words, error, sizeof error))
        return (int)ctl_usage("%s", error);
    ctl_out_open(words.option[CTL_OPT_COLOR], words.option[CTL_OPT_UTC] != NULL);
    code = run_words(&words);
    if (!ctl_out_close() && code == CTL_FINE)
        code = CTL_NOT_FINE;
    return (int)code;
}
