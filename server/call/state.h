/* server/call/state.h: what a call remembers, for the files beside this one. */
#ifndef SERVER_CALL_STATE_H
#define SERVER_CALL_STATE_H
#include <assert.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/agi/agi.h"
#include "common/request/msg.h"
#include "common/script/script.h"
#include "server/call/call.h"

enum state {
    GREETING,  /* the environment is not complete */
    ANSWERING, /* a command is under way */
    WAITING,   /* a wait step */
    ASKING,    /* the state process */
    OVER,
};

/* A variable's bytes, behind the slots. */
struct slot {
    uint32_t at, len;
    bool given; /* it is no argument that AGI() lacks */
    bool
        callers; /* it is what Asterisk says of the caller, even nothing, or what he pressed */
    bool number; /* it is the caller's number */
};

struct call {
    const struct script_table *scripts;
    const struct call_limits *limits;
    const struct script *script; /* NULL until the environment is complete */
    struct slot *slots; /* the script's variables and their bytes; NULL: it has none */
    char *pending;      /* what came and is not complete; NULL most of the time */
    size_t pending_len, pending_size;
    size_t scanned;  /* agi_env_parse()'s */
    char *long_line; /* a command that does not fit out.line, until it is answered */
    char *why; /* what failed last, in WHY_MAX bytes; NULL: nothing has failed yet */
    const char *blamed;       /* the script in which that was */
    struct step_args *said;   /* step_args.h; NULL most of the time */
    struct limit_step *limit; /* limit.h; NULL if the script has no step about them */
    char *key; /* the `of` of a count or get, in OF_MAX_BYTES; NULL: there was none */
    int64_t number, total; /* of the last count or get; if has_number */
    int64_t say_most;      /* the largest number that Asterisk can say to this caller */
    struct agi_parser parser;
    enum status status; /* of the last question; 0 before the first */
    enum state state;
    uint16_t step;        /* which one of steps or on_error */
    uint16_t command_max; /* bytes of a command: agi_command_max() */
    bool on_error;        /* the on-error steps run */
    bool failed; /* a step failed and on-error steps ran, or the call was refused */
    bool refused;
    bool has_number; /* the last count or get has one */
    bool at_max;     /* the last count was refused for its max: its number is the total */
    bool counted_before; /* as the last count's answer says */
    bool untold;         /* Asterisk's console is to get `why` before the next step */
    bool telling; /* the command under way does that, or tells of a note: it is no step */
    bool listens; /* and the step under way wants its response */
    bool hangs_up; /* the command under way is the last one */
    bool unlogged; /* the next todo has to report `why` */
    bool doubtful; /* `why` holds only if the caller is still there */
    bool cleared;  /* a count or get went well since: ${error} is empty */
    bool forged;   /* an environment line came after the environment */
    bool
        saying_billions; /* the command under way is a SAY NUMBER above AGI_SAY_EVERYWHERE */
    uint8_t tries;       /* of the step under way that asks for keys, beside the first */
    uint8_t counter_len; /* 0: the URL names no counter */
    char counter[NAME_MAX_BYTES];
    /* What todo points to; never more than one of them at a time. */
    union {
        struct msg_request request;
        char line[sizeof(struct msg_request)];
    } out;
};
static_assert(sizeof(struct call) <= 608, "10,000 calls wait at once");

#endif
