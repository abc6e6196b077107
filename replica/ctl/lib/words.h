/* replica/ctl/lib/words.h: tallyctl's command line: options, a command, and its arguments. Pure. */
#ifndef REPLICA_CTL_LIB_WORDS_H
#define REPLICA_CTL_LIB_WORDS_H
#include <stdbool.h>
#include <stddef.h>

/* An option, as it is read before the command is known. The file of each command that takes it has its help. */
struct ctl_option_row {
    const char *name;   /* "limit" */
    char letter;        /* 'c'; 0: none */
    const char *value;  /* its value's name in the help, such as "N"; NULL: takes none */
    const char *values; /* its only values, with blanks between; NULL: any */
};

/* All options. The first word follows CTL_OPT_, the others are a row. */
#define CTL_OPTION_ROWS(X)                             \
    X(CONF, "conf", 'c', "FILE", NULL)                 \
    X(DIR, "dir", 'd', "DIR", NULL)                    \
    X(JSON, "json", 0, NULL, NULL)                     \
    X(UTC, "utc", 0, NULL, NULL)                       \
    X(COLOR, "color", 0, "WHEN", "auto always never")  \
    X(HELP, "help", 'h', NULL, NULL)                   \
    X(VERSION, "version", 'V', NULL, NULL)             \
    X(SORT, "sort", 0, "BY", "name total")             \
    X(REVERSE, "reverse", 0, NULL, NULL)               \
    X(LIMIT, "limit", 0, "N", NULL)                    \
    X(FINGERPRINT, "fingerprint", 0, NULL, NULL)       \
    X(COUNTER, "counter", 0, "PATTERN", NULL)          \
    X(NODE, "node", 0, "PATTERN", NULL)                \
    X(TAG, "tag", 0, "TEXT", NULL)                     \
    X(SINCE, "since", 0, "TIME", NULL)                 \
    X(UNTIL, "until", 0, "TIME", NULL)                 \
    X(FOLLOW, "follow", 'f', NULL, NULL)               \
    X(FROM, "from", 0, "POSITION", NULL)               \
    X(FORMAT, "format", 0, "FORMAT", "csv excel json") \
    X(REASON, "reason", 0, "TEXT", NULL)               \
    X(ID, "id", 0, "ID", NULL)                         \
    X(EVENTS, "events", 0, NULL, NULL)                 \
    X(WITH_KEY, "with-key", 0, NULL, NULL)             \
    X(KEY, "key", 0, "FILE", NULL)                     \
    X(NEW_KEY, "new-key", 0, NULL, NULL)               \
    X(SKIP, "skip", 0, "N", NULL)                      \
    X(ALL, "all", 0, NULL, NULL)                       \
    X(FORGET, "forget", 0, NULL, NULL)                 \
    X(UNDO, "undo", 0, NULL, NULL)                     \
    X(BY, "by", 0, "N", NULL)                          \
    X(MAX, "max", 0, "N", NULL)                        \
    X(ONCE, "once", 0, "KEY", NULL)                    \
    X(VOTE, "vote", 0, "NAME", NULL)                   \
    X(OF, "of", 0, "KEY", NULL)                        \
    X(FOR, "for", 0, "DURATION", NULL)                 \
    X(IF, "if", 0, "OLD", NULL)                        \
    X(IMPORT, "import", 0, "FILE", NULL)               \
    X(NOTES, "notes", 0, "NOTE", NULL)                 \
    X(RUN, "run", 0, "COMMAND", NULL)                  \
    X(YES, "yes", 0, NULL, NULL)                       \
    X(ADDRESS, "address", 0, "HOST", NULL)             \
    X(ADD, "add", 0, NULL, NULL)                       \
    X(DROP, "drop", 0, NULL, NULL)                     \
    X(NO_INSTALL, "no-install", 0, NULL, NULL)
#define CTL_OPTION_NUMBER(number, name, letter, value, values) CTL_OPT_##number,
enum ctl_option { CTL_OPTION_ROWS(CTL_OPTION_NUMBER) CTL_OPTIONS };

extern const struct ctl_option_row ctl_option_rows[CTL_OPTIONS];

/* All strings are the command line's. */
struct ctl_words {
    /* The options' values, or "" for one that takes none. NULL: not given. */
    const char *option[CTL_OPTIONS];
    const char *command; /* NULL: none */
    char **arg;          /* the command's arguments */
    int args;            /* their number */
};

enum { CTL_WORD_MAX = 4096 }; /* bytes of a word, at most */

/* Take argv apart; its order may change. A word such as -3 is no option but the command's last argument.
 * Returns false if something is wrong, and writes what to error, which has room for size bytes. */
bool ctl_words_read(int argc, char **argv, struct ctl_words *words, char *error,
                    size_t size);
/* What was given for the option of this name. NULL: nothing, or there is no such option. */
const char *ctl_words_named(const struct ctl_words *words, const char *name);
/* Read a number as options take it: only digits, from 1 to below 10^15. Returns false if it is none. */
bool ctl_words_number(const char *text, unsigned long long *number);

#endif
