/* common/request/verb.h: The operations (verbs) that clients can request from the state
 * process, and their options. No I/O.
 *
 * In the request "count hits by=5", `count` is the verb, `hits` names the counter (or,
 * for other verbs, the note or limit), and `by` is an option. Call scripts, AGI()
 * arguments, the JSON API and tallyctl all take their options, help text and error
 * messages from the tables declared here.
 *
 * To add an option, add it to enum verb_option and verb_options[], enable it for its
 * verbs in verb_specs[], and handle it in verb_parse_option(). If it requires or excludes
 * another option, add a row to combination_rules[]. Every interface then accepts and
 * checks it, except that replica/ctl/cmd/get.c names the options that tallyctl get sends.
 * If the value is stored in the request, msg.c must encode it, and for the verbs of notes
 * and limits, server/call/step_args.c must copy it. */
#ifndef COMMON_REQUEST_VERB_H
#define COMMON_REQUEST_VERB_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/request/msg.h"
#include "common/request/voter_identity.h"

/* The interface through which a request arrives. The values are bit flags. */
enum verb_context {
    VERB_IN_CALL = 1, /* call script or AGI() argument: count hits by=5 */
    VERB_IN_API = 2,  /* JSON API: {"do": "count", "counter": "hits", "by": 5} */
    VERB_IN_CTL = 4,  /* command line: tallyctl count hits --by 5 */
};
#define VERB_ANYWHERE (VERB_IN_CALL | VERB_IN_API | VERB_IN_CTL)

/* The options of all verbs. verb_options[] in verb.c has a line of help for each. */
enum verb_option {
    VERB_OPTION_BY,
    VERB_OPTION_ID,
    VERB_OPTION_TAG,
    VERB_OPTION_WAIT,
    VERB_OPTION_LATE,
    VERB_OPTION_ONCE,
    VERB_OPTION_VOTE,
    VERB_OPTION_MAX,
    VERB_OPTION_OF,
    VERB_OPTION_FOR,
    VERB_OPTION_PER,
    VERB_OPTION_ROLLING,
    VERB_OPTION_SOFT_MAX,
    VERB_OPTION_CALL_DETAILS,
    VERB_OPTION_IF,
    VERB_OPTION_DEFAULT,
    VERB_OPTION_MATCH,
    VERB_OPTIONS /* number of options; lookups return it for "no such option" */
};

struct verb_option_spec {
    const char *name, *placeholder; /* name, and placeholder in usage text: "by", "N" */
    const char *help;               /* one-line help text */
    const char *expected;           /* error text for an invalid value: "expected ..." */
    bool is_number;                 /* the JSON value is a number, not a string */
};
extern const struct verb_option_spec verb_options[VERB_OPTIONS];

/* Describes one verb. verb_specs[] holds the verbs available to calls. A component may
 * define further verbs in its own file, for the JSON API and tallyctl. */
struct verb_spec {
    uint8_t number; /* wire value, as in msg_request.verb */
    const char *name;
    const char *name_member; /* JSON member that holds the name: "counter" */
    const char *operands;    /* synopsis for usage text: "[COUNTER]" */
    const char *noun;        /* kind of object, for error messages: "note" */
    const char *example;     /* sample NAME=VALUE for errors: "agent=201" */
    bool calls_only;         /* not available to the JSON API or tallyctl */
    bool writes;             /* may modify state; false if read-only */
    bool has_value;          /* the operand has the form NAME=VALUE */
    bool returns_number;     /* the result is a number, not a text */
    /* Validates the name of the counter, note or limit. Returns NULL if it is valid, or
     * else an error message. If this pointer is NULL, name_valid() is used. */
    const char *(*check_name)(const char *name, size_t len);
    /* Explains STATUS_DENIED to API clients and tallyctl users. If NULL,
     * refusal_format() explains it. */
    const char *denied_message;
    /* For each option, a bit mask of the contexts (enum verb_context) in which this verb
     * accepts it; 0 if the verb never does. */
    uint8_t contexts[VERB_OPTIONS];
};
extern const struct verb_spec verb_specs[VERBS]; /* indexed by enum verb */

/* Returns true if the verb may modify state. If the response to such a request is lost,
 * the change may or may not have been applied. */
static inline bool verb_writes(uint8_t verb)
{
    return verb < VERBS && verb_specs[verb].writes;
}

/* Returns true if the verb accepts the option in `context`. */
bool verb_accepts(const struct verb_spec *verb, enum verb_context context,
                  enum verb_option option);

/* Looks up an option by name, ignoring case. Returns VERB_OPTIONS if there is none. */
enum verb_option verb_find_option(const char *name, size_t len);
/* Maps a common wrong name to the option that the user probably meant, such as "amount"
 * to `by`. Returns VERB_OPTIONS if there is no suggestion. */
enum verb_option verb_suggest_option(const char *word);

enum { VERB_USAGE_SIZE = 256, VERB_ERROR_SIZE = 320 }; /* buffer sizes, including NUL */

/* Formats the verb's synopsis as a call script step: "count [COUNTER] [by=N] ...". */
void verb_format_usage(const struct verb_spec *verb, char usage[VERB_USAGE_SIZE]);

/* Returns a request with the defaults that apply if the user gives no option. */
struct msg_request verb_new_request(uint8_t verb);

/* Parses the value of one option into *request. Returns NULL on success, or a static
 * error message. For `if`, *request points into `text`, which must outlive it.
 *
 * `vote`, `of` and `default` are validated but not stored, and `call-details`, `id` and `once` are
 * ignored. To derive ids and keys from `id`, `once` and `of`, use verb_parse_request()
 * or, in a call, server/call/voter_id_args.h and server/call/note_step.h. */
const char *verb_parse_option(enum verb_option option, const char *text, size_t len,
                              struct msg_request *request);

/* Parses MAX, the number of slots, in "limit NAME=MAX". Returns NULL on success, or a
 * static error message. */
const char *verb_parse_slots(const char *text, size_t len, int64_t *max);

/* A set of options has the bit 1U << option for each member. For late=fail, it has
 * VERB_HAS_LATE_FAIL in addition to VERB_HAS(LATE). For per=none, which does not make a counter a quota, it has VERB_HAS_PER_NONE instead of VERB_HAS(PER). */
#define VERB_HAS(name)     (1U << VERB_OPTION_##name)
#define VERB_HAS_LATE_FAIL (1U << VERB_OPTIONS)
#define VERB_HAS_PER_NONE  (2U << VERB_OPTIONS)

/* Returns the set of those options among of, for, per and rolling that are in effect in
 * *request. */
static inline unsigned verb_quota_options(const struct msg_request *request)
{
    return (request->of.len > 0 ? VERB_HAS(OF) : 0) |
           (request->for_ms > 0 ? VERB_HAS(FOR) : 0) |
           (request->per != PER_NONE && request->per != PER_LATEST ? VERB_HAS(PER) : 0) |
           (request->rolling ? VERB_HAS(ROLLING) : 0);
}

/* An option that does not combine with the others of its request. */
struct verb_conflict {
    enum verb_option option;
    bool hides_value; /* The value may identify a caller, so a call must not log it. */
    const char *message;
};

/* Returns true if the set of options `given` may be used together. Otherwise fills in
 * *conflict. */
bool verb_check_combination(uint8_t verb, unsigned given, struct verb_conflict *conflict);

/* Error message for a key that looks like a mistyped variable reference. */
extern const char verb_error_constant_key[];

/* The values of per=, indexed by enum calendar_unit. */
extern const char *const verb_calendar_units[];
/* Returns true if a duration, such as "1M", looks like months although it means minutes.
 * verb_warning_months says so. */
bool verb_looks_like_months(const char *text, size_t len);
extern const char verb_warning_months[];

/* Formats the error for an invalid option value, in the syntax of `context`. `text` is
 * the rejected value and `expected` the reason:
 * "by=0: expected a number from 1 to 2147483647". */
void verb_format_error(enum verb_context context, enum verb_option option,
                       const struct voter_text *text, const char *expected,
                       char error[VERB_ERROR_SIZE]);

/* The unparsed arguments of a request from the JSON API or tallyctl. An option is absent
 * if its `at` pointer is NULL. */
struct verb_args {
    struct voter_text name, option[VERB_OPTIONS];
    struct voter_text value; /* the value to store in a note */
    char key[VOTER_KEY_MAX]; /* output: storage for the request's key */
};

/* Validates *args and builds *request from them. Returns false, with a message in
 * `error`, if an argument is invalid. *request points into *args and into the strings
 * that *args refers to, so both must outlive it. */
bool verb_parse_request(const struct verb_spec *verb, enum verb_context context,
                        struct verb_args *args, struct msg_request *request,
                        char error[VERB_ERROR_SIZE]);

#endif
