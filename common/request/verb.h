/* common/request/verb.h: what can be asked of the state, and which options a question takes. Steps of call scripts, the arguments of AGI(),
 * requests of programs and tallyctl read their options by these tables, and take their help and their errors from them. So an
 * option is a row here, and a case in verb_read_option(). No I/O. */
#ifndef COMMON_REQUEST_VERB_H
#define COMMON_REQUEST_VERB_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/request/msg.h"
#include "common/request/voter.h"

/* Where people write an option. */
enum verb_context {
    IN_CALL = 1,    /* step = count hits by=5, and AGI(agi://HOST/count,hits,by=5) */
    IN_REQUEST = 2, /* {"do": "count", "counter": "hits", "by": 5} */
    IN_CTL = 4,     /* tallyctl count hits --by 5 */
};
#define EVERYWHERE (IN_CALL | IN_REQUEST | IN_CTL)

enum verb_option {
    OPTION_BY,
    OPTION_ID,
    OPTION_TAG,
    OPTION_WAIT,
    OPTION_LATE,
    OPTION_ONCE,
    OPTION_VOTE,
    OPTION_MAX,
    OPTION_OF,
    OPTION_FOR,
    OPTION_IF,
    OPTION_DEFAULT,
    VERB_OPTIONS /* also: there is no such option */
};

struct verb_option_row {
    const char *name, *value; /* "by", and what usage shows behind it: "N" */
    const char *help;         /* one line */
    const char *expected;     /* "expected a number ...", for errors */
    bool is_number;           /* JSON has it without quotation marks */
};
extern const struct verb_option_row verb_options[VERB_OPTIONS];

/* A verb. Those that calls can ask are in verb_rows. A component may have more rows in its own file, for programs and tallyctl. */
struct verb_row {
    uint8_t number; /* in struct msg_request */
    const char *name;
    const char *subject; /* how JSON calls what is counted or read */
    const char *words;   /* what usage shows behind the verb: "[COUNTER]" */
    const char *noun;    /* what its name stands for, in errors: "note" */
    const char *example; /* of its argument, if it has a value: "agent=201" */
    bool for_calls;      /* only a call can ask it */
    bool writes;         /* it may change something; else it only looks */
    bool has_value;      /* it is written NAME=VALUE */
    bool counts;         /* its answer has a number; else a text */
    /* Returns NULL for a good name, or what was expected. NULL: name_valid() decides. */
    const char *(*refuse_name)(const char *name, size_t len);
    /* What STATUS_DENIED means, for programs and people. Counts have replica/control/count.c for that. */
    const char *denied;
    /* Where each option is offered: enum verb_context; 0: nowhere. */
    uint8_t contexts[VERB_OPTIONS];
};
extern const struct verb_row verb_rows[VERBS]; /* by enum verb */

/* True if the question may change something. If its answer is missing, that may have happened. */
static inline bool verb_writes(uint8_t verb)
{
    return verb < VERBS && verb_rows[verb].writes;
}

bool verb_takes(const struct verb_row *verb, enum verb_context context,
                enum verb_option option);

/* The option of this name, whatever letters are capital ones. VERB_OPTIONS: none. */
enum verb_option verb_option_named(const char *name, size_t len);
/* The one that people mean by another word: "amount" is by. */
enum verb_option verb_option_meant(const char *word);

enum { VERB_USAGE_SIZE = 256, VERB_ERROR_SIZE = 320 }; /* bytes, with the NUL */

/* "count [COUNTER] [by=N] ...", as a step has it. What is behind `remember` needs no brackets. */
void verb_usage(const struct verb_row *verb, char usage[VERB_USAGE_SIZE]);

/* Read what was given for an option into *ask. Returns NULL, or what was expected. Of `vote`, `of` and `default` the
 * form is only checked. `id`, `once` and `of` name somebody: verb_read() reads them, and for calls server/call/voter.h and
 * call/note.h. The text of `if` has to live on. */
const char *verb_read_option(enum verb_option option, const char *text, size_t len,
                             struct msg_request *request);

/* Read the MAX of `limit NAME=MAX`. Returns NULL, or what was expected. */
const char *verb_read_slots(const char *text, size_t len, int64_t *max);

/* A count with `of` or `for` is one of a quota. True if that takes the option; the text says what is wrong with others. */
bool verb_quota_takes(enum verb_option option);
extern const char verb_not_of_quotas[];

/* What is wrong with a vote without `once`. */
extern const char verb_lacks_once[];

/* "by=0: expected a number from 1 to 2147483647", as that place writes options. `text` is what was given. */
void verb_refuse(enum verb_context context, enum verb_option option,
                 const struct voter_text *text, const char *expected,
                 char error[VERB_ERROR_SIZE]);

/* What a program or a person gives in words. An option whose text is NULL is not given. */
struct verb_given {
    struct voter_text name, option[VERB_OPTIONS];
    struct voter_text value; /* what a note is to hold */
    char key[VOTER_KEY_MAX]; /* verb_read() writes it, and *ask points to it */
};

/* Read all of a question. *ask points into *given, and to its texts. False: error says what is wrong. */
bool verb_read(const struct verb_row *verb, enum verb_context context,
               struct verb_given *given, struct msg_request *request,
               char error[VERB_ERROR_SIZE]);

#endif
