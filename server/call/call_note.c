#include "server/call/call_note.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "common/note.h"
#include "server/call/arguments.h"
#include "server/call/call_command.h"
#include "server/call/call_question.h"
#include "server/call/call_text.h"
#include "server/call/call_why.h"
#include "server/call/sent.h"

struct text {
    uint8_t len;
    char at[TEXT_MAX_BYTES];
};

/* All that a step says, and how far it is. */
struct notes {
    enum verb verb;
    bool going;
    bool answered; /* the next one has an answer, which is `stored` */
    bool silent;   /* but nothing came, and its variable stays as it is */
    bool nobodys;  /* they are those of a hidden number, which has none */
    bool compares;
    uint64_t for_ms;
    struct text key, value, old, standard, stored;
    size_t count, next;
    struct {
        uint8_t len;
        char at[NAME_MAX_BYTES];
    } name[SCRIPT_NOTES_MAX];
};

/* ---- what a step says ---- */

/* The call's, with nothing in it. NULL without memory. */
static struct notes *notes_new(struct call *call, enum verb verb)
{
    free(call->notes);
    call->notes = calloc(1, sizeof *call->notes);
    if (call->notes != NULL)
        call->notes->verb = verb;
    return call->notes;
}

/* Whatever a caller is called, it can be a value. */
static bool set_text(struct call *call, const char *what, const struct agi_text *text,
                     struct text *to)
{
    if (text->len > sizeof to->at) {
        why_set(call, "%s has more than %d bytes", what, TEXT_MAX_BYTES);
        return false;
    }
    for (size_t i = 0; i < text->len; i++) {
        to->at[i] = text->at[i];
        if (!note_text_valid(text->at + i, 1))
            to->at[i] = ' ';
    }
    to->len = (uint8_t)text->len;
    return true;
}

static bool set_key(struct call *call, struct notes *notes, const struct agi_text *text,
                    bool callers)
{
    const struct voter_text given = {.at = text->at,
                                     .len = text->len,
                                     .from = callers ? VOTER_FROM_CALLER : VOTER_GIVEN,
                                     .country = call->limits->country};
    const char *expected = note_read_key(&given, notes->key.at, &notes->key.len);

    notes->nobodys = notes->key.len == 0;
    if (expected != NULL)
        why_refuse(call, OPTION_OF, text->at, text->len, expected);
    return expected == NULL;
}

static bool set_period(struct call *call, struct notes *notes,
                       const struct agi_text *text)
{
    struct msg_ask ask = {.for_ms = 0};
    const char *expected = verb_read_option(OPTION_FOR, text->at, text->len, &ask);

    notes->for_ms = ask.for_ms;
    if (expected != NULL)
        why_refuse(call, OPTION_FOR, text->at, text->len, expected);
    return expected == NULL;
}

/* callers: the text is the caller's number, or something else that Asterisk says of him. */
static bool set_option(struct call *call, struct notes *notes, enum verb_option option,
                       const struct agi_text *text, bool callers)
{
    switch (option) {
    case OPTION_OF:
        return set_key(call, notes, text, callers);
    case OPTION_FOR:
        return set_period(call, notes, text);
    case OPTION_IF:
        notes->compares = true;
        return set_text(call, "if=", text, &notes->old);
    case OPTION_DEFAULT:
        return set_text(call, "default=", text, &notes->standard);
    default:
        return true;
    }
}

/* ---- the arguments of AGI() ---- */

/* The name may have %Y and the like, so it is checked when the step runs. */
static bool add_name(struct call *call, struct notes *notes, const struct agi_text *name)
{
    if (notes->count == SCRIPT_NOTES_MAX) {
        why_set(call, "at most %d notes can be named at once", SCRIPT_NOTES_MAX);
        return false;
    }
    if (name->len == 0 || name->len > NAME_MAX_BYTES) {
        why_set(call, "'%.*s' is no note's name: expected 1 to %d bytes", CITED(name),
                NAME_MAX_BYTES);
        return false;
    }
    notes->name[notes->count].len = (uint8_t)name->len;
    memcpy(notes->name[notes->count++].at, name->at, name->len);
    return true;
}

static bool refuse_argument(struct call *call, const struct notes *notes,
                            const struct agi_text *argument)
{
    char usage[VERB_USAGE_SIZE];

    verb_usage(&verb_rows[notes->verb], usage);
    why_set(call, "'%.*s' is no argument here: expected %s", CITED(argument), usage);
    return false;
}

/* NAME=VALUE: an option, or what is to be remembered. */
static bool read_pair(struct call *call, struct notes *notes, const struct agi_env *env,
                      const struct agi_text *argument, const struct agi_text *name,
                      struct agi_text *value)
{
    const enum verb_option option = verb_option_named(name->at, name->len);
    const bool is_option =
        option != VERB_OPTIONS && verb_takes(&verb_rows[notes->verb], IN_CALL, option);
    const char *named = is_option ? verb_options[option].name : "value";
    const char *given = value->at;
    enum err err;

    if (!is_option && (notes->verb != VERB_REMEMBER || notes->count > 0))
        return refuse_argument(call, notes, argument);
    err = argument_read_sent(env, named, value);
    if (err != ERR_OK) {
        text_blame_argument(call, named, value, err);
        return false;
    }
    if (is_option)
        return set_option(call, notes, option, value,
                          value->at != given || argument_is_callers(env, value));
    return add_name(call, notes, name) &&
           set_text(call, "the note's value", value, &notes->value);
}

static bool read_argument(struct call *call, struct notes *notes,
                          const struct agi_env *env, const struct agi_text *raw)
{
    const struct agi_text argument = argument_trim(*raw);
    struct agi_text name, value;

    if (argument.len == 0)
        return true;
    if (argument_is_part(env, raw)) {
        why_set(call,
                "'%.*s' stands behind a comma in the caller's number or name: write "
                "agi_callerid or agi_calleridname, without ${}",
                CITED(&argument));
        return false;
    }
    if (argument_split(&argument, &name, &value))
        return read_pair(call, notes, env, &argument, &name, &value);
    if (notes->verb == VERB_REMEMBER)
        return refuse_argument(call, notes, &argument);
    return add_name(call, notes, &argument);
}

static bool read_all(struct call *call, struct notes *notes, const struct agi_env *env)
{
    const struct agi_text in_url = {call->counter, call->counter_len};

    if (in_url.len > 0 && notes->verb == VERB_REMEMBER)
        return refuse_argument(call, notes, &in_url);
    if (in_url.len > 0 && !add_name(call, notes, &in_url))
        return false;
    for (size_t i = 0; i < env->args; i++)
        if (!read_argument(call, notes, env, &env->arg[i]))
            return false;
    if (notes->count > 0)
        return true;
    why_set(call, notes->verb == VERB_REMEMBER ? "expected NAME=VALUE, such as agent=201"
                                               : "no note is named");
    return false;
}

/* NULL: each step names its notes itself. */
static const struct script_step *find_reader(const struct script_steps *steps)
{
    for (size_t i = 0; i < steps->count; i++)
        if (steps->step[i].verb == SCRIPT_NOTES && steps->step[i].notes == 0)
            return &steps->step[i];
    return NULL;
}

enum err notes_read_arguments(struct call *call, const struct agi_env *env)
{
    const struct script_step *step = find_reader(&call->script->steps);

    if (step == NULL)
        step = find_reader(&call->script->on_error);
    if (step == NULL)
        return ERR_OK;
    if (notes_new(call, step->asks) == NULL)
        return ERR_MEMORY;
    return read_all(call, call->notes, env) ? ERR_OK : ERR_MALFORMED;
}

/* ---- the words of a step ---- */

/* A text of one piece may be all of what Asterisk says of the caller. */
static bool is_callers(const struct call *call, const struct script_text *text)
{
    return text->count == 1 && text->piece->from == SCRIPT_SLOT &&
           call->slots[text->piece->slot].callers;
}

static bool expand(struct call *call, const char *what, const struct script_text *text,
                   int64_t unix_s, char buffer[TEXT_MAX_BYTES], struct agi_text *out)
{
    bool gap = false;

    out->at = buffer;
    if (text_expand(call, text, unix_s, buffer, TEXT_MAX_BYTES, &out->len, &gap))
        return true;
    why_set(call, "%s has more than %d bytes", what, TEXT_MAX_BYTES);
    return false;
}

static bool read_step(struct call *call, struct notes *notes,
                      const struct script_step *step, int64_t unix_s)
{
    char buffer[TEXT_MAX_BYTES];
    struct agi_text text;

    for (size_t i = 0; i < step->notes; i++)
        if (!question_name(call, "note", &step->note[i], unix_s, notes->name[i].at,
                           &notes->name[i].len))
            return false;
    notes->count = step->notes;
    if (notes->verb == VERB_REMEMBER &&
        (!expand(call, "the note's value", &step->text, unix_s, buffer, &text) ||
         !set_text(call, "the note's value", &text, &notes->value)))
        return false;
    for (enum verb_option o = 0; o < VERB_OPTIONS; o++)
        if (step->option[o].piece != NULL &&
            (!expand(call, verb_options[o].name, &step->option[o], unix_s, buffer,
                     &text) ||
             !set_option(call, notes, o, &text, is_callers(call, &step->option[o]))))
            return false;
    return true;
}

/* ---- the step ---- */

/* Put in the time, which names of AGI() may have, too. */
static bool finish_names(struct call *call, struct notes *notes, int64_t unix_s)
{
    for (size_t i = 0; i < notes->count; i++) {
        struct agi_text name = {notes->name[i].at, notes->name[i].len};
        const char *expected =
            text_put_time(call, unix_s, notes->name[i].at, NAME_MAX_BYTES, &name.len)
                ? note_refuse_name(name.at, name.len)
                : "the name has more than 64 bytes";

        notes->name[i].len = (uint8_t)name.len;
        if (expected == NULL)
            continue;
        why_set(call, "%.*s: %s", CITED(&name), expected);
        return false;
    }
    return true;
}

static void notes_end(struct call *call)
{
    free(call->notes);
    call->notes = NULL;
}

bool notes_begin(struct call *call, const struct script_step *step, int64_t unix_s)
{
    if (call->notes != NULL && call->notes->going)
        return true;
    if (step->notes > 0 && notes_new(call, step->asks) == NULL) {
        why_set(call, "there is no memory left for this step");
        return false;
    }
    if (call->notes == NULL) {
        why_set(call,
                "no note is named here, and an earlier step has used the arguments of "
                "AGI()");
        return false;
    }
    if ((step->notes > 0 && !read_step(call, call->notes, step, unix_s)) ||
        !finish_names(call, call->notes, unix_s)) {
        notes_end(call);
        return false;
    }
    call->notes->going = true;
    call->status = 0;
    return true;
}

static struct msg_text text_of(const struct text *text)
{
    return (struct msg_text){text->at, text->len};
}

static void ask(const struct notes *notes, struct msg_ask *ask)
{
    *ask = (struct msg_ask){.verb = (uint8_t)notes->verb,
                            .compares = notes->compares,
                            .for_ms = notes->for_ms,
                            .of = text_of(&notes->key),
                            .text = text_of(&notes->value),
                            .old = text_of(&notes->old),
                            .name_len = notes->name[notes->next].len};
    memcpy(ask->name, notes->name[notes->next].at, ask->name_len);
}

/* For ${note.NAME}. */
static void set_slot(struct call *call, const struct notes *notes,
                     const struct agi_text *value)
{
    const char *name = notes->name[notes->next].at;
    const size_t len = notes->name[notes->next].len;

    for (uint16_t i = 0; i < call->script->slots; i++) {
        const struct script_slot *slot = &call->script->slot[i];

        if (slot->kind == SCRIPT_SLOT_NOTE && strlen(slot->name) == len &&
            memcmp(slot->name, name, len) == 0)
            text_set_variable(call, i, value);
    }
}

/* The command that sets the variable of the next note, which is thereby done. */
static bool tell(struct call *call, struct notes *notes, struct agi_text *line)
{
    const struct text *text = notes->verb == VERB_RECALL && notes->stored.len == 0
                                  ? &notes->standard
                                  : &notes->stored;
    const struct agi_text value = {text->at, text->len};
    struct agi_command c;

    call->long_line = malloc(call->command_max);
    if (call->long_line == NULL)
        return false;
    c = agi_command_of(call->long_line, call->command_max);
    agi_puts(&c, "SET VARIABLE ");
    agi_put(&c, notes->name[notes->next].at, notes->name[notes->next].len);
    agi_puts(&c, " \"");
    agi_put_escaped(&c, value.at, value.len);
    agi_puts(&c, "\"");
    if (agi_command_end(&c) != ERR_OK) {
        command_free(call);
        return false;
    }
    set_slot(call, notes, &value);
    *line = (struct agi_text){c.buf, c.len};
    return true;
}

static enum notes_next end_step(struct call *call)
{
    const bool nobodys_write = call->notes->nobodys && call->notes->verb != VERB_RECALL;

    notes_end(call);
    if (nobodys_write) {
        call->status = STATUS_ERROR;
        why_set(call, "of=: a caller without a number has no notes");
    } else if (call->status == 0) { /* Nobody was asked. */
        call->status = STATUS_FINAL;
    }
    if (!status_has_number(call->status))
        return NOTES_FAILED;
    why_clear(call);
    return NOTES_DONE;
}

enum notes_next notes_next(struct call *call, struct agi_text *line)
{
    struct notes *notes = call->notes;

    while (notes->next < notes->count) {
        const bool silent = notes->silent;

        if (!notes->answered && !notes->nobodys) {
            ask(notes, &call->out.ask);
            return NOTES_ASK;
        }
        notes->answered = notes->silent = false;
        if (!silent && tell(call, notes, line)) {
            notes->next++;
            return NOTES_TELL;
        }
        notes->next++;
    }
    return end_step(call);
}

static void blame(struct call *call, enum status status)
{
    switch (status) {
    case STATUS_DENIED:
        why_set(call, "something else is stored, so if= does not fit");
        break;
    case STATUS_UNAVAILABLE:
        why_set(call,
                "this node cannot do this now: its disk is full, it is not ready, or "
                "another node is too old");
        break;
    case STATUS_UNKNOWN:
        why_set(call, "it is not known whether this was written");
        break;
    default:
        why_set(call, "the node does not know this request");
        break;
    }
}

void notes_answered(struct call *call, const struct msg_answer *answer)
{
    struct notes *notes = call->notes;
    const bool good = status_has_number(answer->status);

    assert(notes != NULL && notes->next < notes->count);
    notes->answered = true;
    notes->silent = id_is_zero(&answer->id) && notes->verb != VERB_RECALL;
    notes->stored.len = answer->text.len;
    if (answer->text.len > 0)
        memcpy(notes->stored.at, answer->text.bytes, answer->text.len);
    /* Of several, the step tells of the one that went worst. */
    if (call->status != 0 && !status_has_number(call->status))
        return;
    if (!good || call->status != STATUS_PROVISIONAL)
        call->status = answer->status;
    if (!good)
        blame(call, answer->status);
}
