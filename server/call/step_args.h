/* server/call/step_args.h: what a step about notes or limits says: names, a value and options. They come from the step's line in the
 * script, or from the arguments of AGI(). No I/O. */
#ifndef SERVER_CALL_STEP_ARGS_H
#define SERVER_CALL_STEP_ARGS_H
#include "server/call/state.h"

struct text {
    uint8_t len;
    char at[TEXT_MAX_BYTES];
};

struct note_texts {
    struct text old, standard, stored;
};

/* All that a step says, and how far it is. */
struct step_args {
    const struct verb_row *verb;
    bool going;
    bool nobodys; /* its key is a hidden number, which has neither notes nor places */
    bool compares;
    uint64_t for_ms;
    struct text key, value;
    size_t count, next; /* names; the one that is asked next */
    struct {
        uint8_t len;
        char at[NAME_MAX_BYTES];
    } name[SCRIPT_NOTES_MAX];

    /* ---- for note.c ---- */
    bool answered; /* the next one has an answer, which is `stored` */
    bool silent;   /* but nothing came, and its variable stays as it is */
    /* One with a verb of notes, else none: thousands of calls may wait for their places at once. */
    struct note_texts note[];
};

/* Read the arguments of AGI(), if a step of the script wants them. Such a call is refused if one of them makes no sense: "fro=24h" must
 * not become a note. Errors: ERR_MALFORMED, and ${error} says why; ERR_MEMORY */
enum err step_args_read_arguments(struct call *call, const struct agi_env *env);

/* Begin the step, if it is not under way: then call->said has its words. False if it makes no sense: then ${error} says why. */
bool step_args_begin(struct call *call, const struct script_step *step, int64_t unix_s);
/* The question about the next name. It points into *said. */
void step_args_ask(const struct step_args *step_args, struct msg_request *request);
/* Keep the status of an answer. Of several names, the step tells of the one that went worst. Returns true if that is this one, and
 * it has failed. */
bool step_args_answered(struct call *call, enum status status);
/* End the step. Returns true if it went well. */
bool step_args_end(struct call *call);

/* What such a step does next. */
enum step_next {
    NEXT_ASK,  /* ask the state process call->out.ask */
    NEXT_TELL, /* send a line to Asterisk; command_free() frees it */
    NEXT_DONE, /* the step is over, and call->status says how it went */
    NEXT_FAILED,
};

#endif
