#include "replica/ctl/cmd/commands.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "common/text/nearest.h"

#define ADDRESS(name) &ctl_##name##_command,
static const struct ctl_command *const first_commands[] = {CTL_FIRST_COMMANDS(ADDRESS)
                                                               NULL};
const struct ctl_command *const ctl_counters_commands[] = {CTL_COUNTERS_COMMANDS(ADDRESS)
                                                               NULL};
const struct ctl_command *const ctl_voting_commands[] = {&ctl_close_command, NULL};
static const struct ctl_command *const last_commands[] = {CTL_LAST_COMMANDS(ADDRESS)
                                                              NULL};

#define LIST(upper, number, name) ctl_##name##_commands,
static const struct ctl_command *const *const lists[] = {first_commands,
                                                         COMPONENTS(LIST) last_commands};

/* Returns the command at `index`, in the order of the help, or NULL past the last one. */
static const struct ctl_command *command_at(size_t index)
{
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        for (const struct ctl_command *const *command = lists[i]; *command != NULL;
             command++)
            if (index-- == 0)
                return *command;
    return NULL;
}

const struct ctl_option_help ctl_common_options[] = {
    {CTL_OPT_CONF, "the node's configuration"},
    {CTL_OPT_DIR, "the node's state directory"},
    {CTL_OPT_JSON, "one JSON object a line, for programs"},
    {CTL_OPT_UTC, "times in UTC, not in local time"},
    {CTL_OPT_COLOR, "auto (on a terminal), always or never"},
    {CTL_OPT_HELP, "tell the usage and exit"},
    {CTL_OPT_VERSION, "print the version and exit"},
    {0, NULL},
};

const struct ctl_command *ctl_command_find(const char *name)
{
    struct nearest near = nearest_to(name);

    for (size_t i = 0; command_at(i) != NULL; i++) {
        if (strcmp(command_at(i)->name, name) == 0)
            return command_at(i);
        nearest_try(&near, command_at(i)->name);
    }
    if (near.best != NULL)
        ctl_complain("%s is no command: did you mean %s?", name, near.best);
    else
        ctl_usage_error("%.64s is no command", name);
    return NULL;
}

static bool is_listed(const struct ctl_option_help *list, enum ctl_option option)
{
    while (list->help != NULL && list->option != option)
        list++;
    return list->help != NULL;
}

bool ctl_command_accepts(const struct ctl_command *command, enum ctl_option option)
{
    const char *name = ctl_option_rows[option].name;
    enum verb_option verb_option = verb_find_option(name, strlen(name));

    return is_listed(ctl_common_options, option) || is_listed(command->option, option) ||
           (command->has_verb_options && verb_option != VERB_OPTIONS &&
            verb_accepts(component_verb_by_name(command->name), VERB_IN_CTL,
                         verb_option));
}

/* ---- help ---- */

/* Prints an option's line of help. `letter` is 0 if it has no short form, and `value` is
 * NULL if it takes no value. */
static void print_option(char letter, const char *name, const char *value,
                         const char *help)
{
    char left[32], short_form[8] = "    ";

    if (letter != 0)
        snprintf(short_form, sizeof short_form, "-%c, ", letter);
    snprintf(left, sizeof left, "%s--%s%s%s", short_form, name, value != NULL ? " " : "",
             value != NULL ? value : "");
    printf("  %-24s %s\n", left, help);
}

/* Prints the help for a list of options. `value_names`, if not NULL, overrides the value
 * placeholders of ctl_option_rows. */
static void print_options(const struct ctl_option_help *list,
                          const char *const *value_names)
{
    for (const struct ctl_option_help *o = list; o->help != NULL; o++) {
        const struct ctl_option_row *row = &ctl_option_rows[o->option];
        const char *value = value_names != NULL ? value_names[o->option] : NULL;

        print_option(row->letter, row->name, value != NULL ? value : row->value_name,
                     o->help);
    }
}

static void print_verb_options(const struct verb_spec *verb)
{
    for (enum verb_option o = 0; o < VERB_OPTIONS; o++)
        if (verb_accepts(verb, VERB_IN_CTL, o))
            print_option(0, verb_options[o].name, verb_options[o].placeholder,
                         verb_options[o].help);
}

static void print_usage(void)
{
    puts("usage: tallyctl [OPTION]... COMMAND [ARGUMENT]...\n"
         "Ask a node, or read its files where it does not run; they are never written.\n"
         "\nCommands:");
    for (size_t i = 0; command_at(i) != NULL; i++) {
        const struct ctl_command *c = command_at(i);
        char left[32];

        snprintf(left, sizeof left, "%s %s", c->name, c->args != NULL ? c->args : "");
        printf("  %-24s %s\n", left, c->summary);
    }
    puts("\nOptions of every command:");
    print_options(ctl_common_options, NULL);
    printf("\nWithout -c and -d the node is that of %s.\n"
           "tallyctl COMMAND --help tells more, with an example.\n"
           "Exit codes: 0 fine, 1 not fine, 2 usage, 3 the node does not run or answer,\n"
           "            4 the log no longer has all that was asked for\n",
           ctl_default_conf);
}

void ctl_help(const struct ctl_command *command)
{
    if (command == NULL) {
        print_usage();
        return;
    }
    printf("usage: tallyctl [OPTION]... %s%s%s\n", command->name,
           command->args != NULL ? " " : "", command->args != NULL ? command->args : "");
    printf("%c%s.\n\n", toupper(command->summary[0]), command->summary + 1);
    if (command->has_verb_options)
        print_verb_options(component_verb_by_name(command->name));
    print_options(command->option, command->value_name);
    if (command->has_verb_options || command->option[0].help != NULL)
        puts("and those of every command, which tallyctl --help tells.\n");
    fputs(command->description, stdout);
}

static enum ctl_exit help_run(struct ctl *ctl)
{
    const struct ctl_command *command = NULL;

    if (ctl->cmdline->arg_count > 0) {
        command = ctl_command_find(ctl->cmdline->arg[0]);
        if (command == NULL)
            return CTL_USAGE;
    }
    ctl_help(command);
    return CTL_OK;
}

const struct ctl_command ctl_help_command = {
    .name = "help",
    .args = "[COMMAND]",
    .max_args = 1,
    .summary = "this, or all about a command",
    .description = "Example:\n"
                   "  tallyctl help counters\n",
    .without_node = true,
    .run = help_run,
};
