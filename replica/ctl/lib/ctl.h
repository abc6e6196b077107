/* replica/ctl/lib/ctl.h: what a command of tallyctl is, and what the commands share. All functions
 * write to standard error what is wrong. */
#ifndef REPLICA_CTL_LIB_CTL_H
#define REPLICA_CTL_LIB_CTL_H
#include <jansson.h>
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/conf/conf.h"
#include "common/request/verb.h"
#include "replica/ctl/lib/ask.h"
#include "replica/ctl/lib/words.h"
#include "replica/output/json_get.h"
#include "replica/output/out.h"

enum ctl_exit {
    CTL_FINE = 0,
    CTL_NOT_FINE = 1,
    CTL_USAGE = 2,
    CTL_UNREACHABLE = 3,
    CTL_INCOMPLETE = 4, /* some of what was asked for is no longer in the log */
};

struct ctl {
    const struct ctl_words *words;
    bool json; /* print one JSON object a line */
    /* The folder in which tallyctl was called, since it enters the state directory later.
     * "": not known. */
    char here[PATH_MAX];
    /* The archive that tally.conf names. "": none, or there is no tally.conf. */
    char archive[PATH_MAX];
    struct ctl_node node;
};

/* ---- a command ---- */

/* An option that a command takes. */
struct ctl_option_help {
    enum ctl_option option;
    const char *help; /* one line */
};

enum { CTL_MANY = 1000 }; /* for a command that takes as many arguments as there are */

/* All about a command. Its file ends with this, and replica/ctl/cmd/commands.h says where it is listed. */
struct ctl_command {
    const char *name, *args; /* args: as the usage shows them; NULL: none */
    int least, most;         /* number of arguments */
    const char *line;        /* one line of help */
    const char *text;        /* the rest of the help, with an example */
    /* True if a verb has the same name, and it takes that verb's options, with their help. */
    bool asks;
    /* The options that it takes beside these and the common ones. Ends with an empty row. */
    struct ctl_option_help option[12];
    /* The names of options' values in the help, if they are not those of ctl_option_rows. */
    const char *value[CTL_OPTIONS];
    /* True if it needs no node. Else it runs in a node's state directory. */
    bool without_node;
    /* True if the node answers it at the socket for programs of a group, too. */
    bool for_group;
    /* The caller has checked the number of arguments, and that the command takes the
     * options given. */
    enum ctl_exit (*run)(struct ctl *ctl);
};

/* ---- the command line ---- */

extern const char ctl_default_conf[];

/* Complain that the command line is wrong. Returns CTL_USAGE. */
enum ctl_exit ctl_usage(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* What -d, -c or the usual configuration says about the node. "": it does not say. */
struct ctl_where {
    char state_dir[PATH_MAX];
    char archive[PATH_MAX];
    char node_name[NODE_NAME_MAX + 1];
    char user[33];
    char socket[CONF_SOCKET_MAX + 1]; /* for programs of a group; "": none */
};
/* Returns CTL_FINE, or CTL_USAGE after writing what is wrong. */
enum ctl_exit ctl_find(const struct ctl *ctl, struct ctl_where *where);

/* Make a path of an argument, relative to the folder in which tallyctl was called.
 * Returns false if it is too long, and writes so. */
bool ctl_path(const struct ctl *ctl, const char *word, char path[PATH_MAX]);

/* Read --limit: UINT64_MAX if it is not given. Returns false if it is no such number, and
 * writes so. */
bool ctl_limit(const struct ctl *ctl, uint64_t *limit);

/* Check that all of these are names of counters, and that a --reason can stand in the
 * log. Return false if not, and write so. */
bool ctl_check_names(char *const *names, int count);
bool ctl_check_reason(const char *reason);

/* ---- asking the node ---- */

/* As ctl_ask(), but returns an exit code: CTL_UNREACHABLE if the node runs and does not
 * answer, CTL_NOT_FINE for other errors. */
enum ctl_exit ctl_request(struct ctl *ctl, json_t *request, json_t **reply);

/* Print one of verdict_of()'s problems. Further lines of its "do" are commands, and are not broken. */
void ctl_print_problem(const json_t *problem);

/* Print a counter's total on a line. */
void ctl_print_total(const struct ctl *ctl, const char *name, int64_t total,
                     bool retired);

#endif
