/* replica/ctl/lib/ctl.h: Defines a tallyctl command, and the helpers that all commands
 * share. Every function here prints its own errors to standard error. */
#ifndef REPLICA_CTL_LIB_CTL_H
#define REPLICA_CTL_LIB_CTL_H
#include <jansson.h>
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/conf/conf.h"
#include "common/request/verb.h"
#include "replica/ctl/lib/cmdline.h"
#include "replica/ctl/lib/exit.h"
#include "replica/ctl/lib/node_client.h"
#include "replica/output/json_get.h"
#include "replica/output/out.h"
#include "replica/output/table.h"

struct ctl {
    const struct ctl_cmdline *cmdline;
    const struct ctl_cmdline *typed; /* the same, before time codes were expanded */
    bool json;                       /* the format is TABLE_JSON: one object per line */
    enum table_format format; /* from --json, --format, or whether output is a terminal */
    /* The directory that tallyctl was started in, saved before it changes into the state
     * directory. "" if unknown. */
    char cwd[PATH_MAX];
    /* The archive directory from tally.conf. "" if none is configured or no tally.conf
     * was read. */
    char archive[PATH_MAX];
    /* The country calling code from tally.conf. 0 if it is not set or no tally.conf was
     * read. */
    unsigned country;
    uint64_t keep_ms; /* keep-time from tally.conf. 0 if no tally.conf was read. */
    struct ctl_node node;
};

/* ---- commands ---- */

/* An option that a command accepts, with its help text. */
struct ctl_option_help {
    enum ctl_option option;
    const char *help; /* a single line */
};

/* Ends the help of an option that must be given. */
#define CTL_REQUIRED    " (required)"
#define CTL_FORMAT_HELP "csv, excel or json"

/* The max_args of a command that accepts a list of arguments. */
enum { CTL_MANY_ARGS = 1000 };

/* A command's definition. Each one is at the end of the command's source file and is
 * registered in replica/ctl/cmd/commands.h. */
struct ctl_command {
    /* `args` is the argument synopsis for the usage line; NULL if there are no
     * arguments */
    const char *name, *args;
    int min_args, max_args;
    const char *summary;     /* one line for the list of commands */
    const char *description; /* the body of the command's help, including an example */
    /* True if the command submits the node operation (verb) of the same name, such as
     * "remember", and so also accepts that verb's options (common/request/verb.h) and
     * lists them in its help. */
    bool has_verb_options;
    /* The options specific to this command, besides those of all commands and those
     * selected by has_verb_options. Terminated by an empty entry. */
    struct ctl_option_help option[20];
    /* Per-option placeholder for the value in the help. NULL selects the default from
     * ctl_option_rows. */
    const char *value_name[CTL_OPTIONS];
    /* True if the command needs no node. All other commands run inside the node's state
     * directory. */
    bool without_node;
    /* True if the command takes no time, and must start while the node does not respond. */
    bool starts_without_response;
    /* True if members of the Unix group set under [programs] in tally.conf, who cannot
     * enter the state directory, can run the command through the node's API socket. */
    bool allows_api_socket;
    /* Where time codes such as %Y are expanded, as in a dialplan. Only commands that read
     * do so. Each value but the first includes --counter, --name and --notes. */
    enum {
        CTL_TIME_CODES_NONE,
        CTL_TIME_CODES_FIRST_ARG,
        CTL_TIME_CODES_ALL_ARGS
    } time_codes;
    /* Runs the command. The argument count and the set of options have already been
     * validated. */
    enum ctl_exit (*run)(struct ctl *ctl);
};

/* ---- command line ---- */

extern const char ctl_default_conf[];
/* Returns the configuration file that the user chose with -c or TALLY_CONF. Returns NULL if
 * there is none, or if -d overrides the variable. */
const char *ctl_chosen_conf(const struct ctl *ctl);

/* The node's paths and identity, from -d, -c or the default tally.conf. Members that are
 * not specified there are "". */
struct ctl_location {
    char state_dir[PATH_MAX];
    char archive[PATH_MAX];
    char node_name[NODE_NAME_MAX + 1];
    char user[33];
    bool erase_history;
    uint64_t keep_ms; /* keep-time; 0 if not specified */
    unsigned country; /* 0 if not specified */
    bool peers_gone;  /* there are [peer] sections, and no other node has an address */
    /* path of the API socket for local programs ([programs] in tally.conf); "" if none */
    char socket[CONF_SOCKET_MAX + 1];
};
/* Fills in *location. Returns CTL_OK, or CTL_USAGE after printing an error. */
enum ctl_exit ctl_locate_node(const struct ctl *ctl, struct ctl_location *location);

/* Resolves the argument `arg` against the directory that tallyctl was started in. Prints
 * an error and returns false if the path is empty or too long. */
bool ctl_resolve_path(const struct ctl *ctl, const char *arg, char path[PATH_MAX]);

/* Returns the value of --limit, or UINT64_MAX if it is absent. Exits unless it is a positive number. */
uint64_t ctl_parse_limit(const struct ctl *ctl);

/* These exit if a counter's name is invalid, or a --reason for the log, which may be NULL. */
void ctl_check_names(char *const *names, int count);
void ctl_check_reason(const char *reason);
/* Exits if the node is stopped. `prefix` starts the message, as in "cannot count". */
void ctl_require_running(const struct ctl *ctl, const char *prefix);

/* Returns true if the item's "name" matches the shell glob, or if that is NULL. */
bool ctl_name_matches(const char *pattern, const json_t *item);

/* ---- requests and output ---- */

/* Like ctl_node_request(), but returns an exit code: CTL_UNREACHABLE if the node is
 * running but does not respond, CTL_FAILED for any other error. */
enum ctl_exit ctl_request(struct ctl *ctl, json_t *request, json_t **response);
/* As ctl_request() for "status", but reuses the latest response. A command that polls needs ctl_request(). */
enum ctl_exit ctl_status(struct ctl *ctl, json_t **status);
/* These two return the response, which the caller owns, and exit after an error. */
json_t *ctl_must_request(struct ctl *ctl, json_t *request);
json_t *ctl_must_status(struct ctl *ctl);

/* Prints one problem that the health check verdict_of() found on the node. In the
 * suggested fix (JSON member "do") only the first line is word-wrapped; the remaining
 * lines are shell commands. */
void ctl_print_problem(const json_t *problem);

/* The table of counters, and a function that adds a row to it. */
extern const struct table_layout ctl_totals_layout;
void ctl_print_total(struct table *table, const char *name, int64_t total, bool retired);

#endif
