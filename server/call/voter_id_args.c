#include "server/call/voter_id_args.h"

#include <string.h>

#include "common/agi/variable_references.h"
#include "common/request/key.h"
#include "common/text/phone.h"
#include "server/call/interpolate.h"
#include "server/call/last_error_text.h"

enum { KEY_MAX = 8191 }; /* longest expanded value of id= or once=, in bytes */

/* ---- classifying the pieces of a key ---- */

static const struct script_slot *slot_of(const struct call *call,
                                         const struct script_piece *piece)
{
    return piece->from == SCRIPT_SLOT ? &call->script->slot[piece->slot] : NULL;
}

static bool is_caller_number(const struct call *call, const struct script_piece *piece)
{
    return piece->from == SCRIPT_SLOT &&
           (call->variables[piece->slot].source == ARGUMENT_IS_NUMBER ||
            call->variables[piece->slot].source == ARGUMENT_COPIES_NUMBER);
}

/* Returns true if this piece of a script string can expand differently from one call to
 * the next. */
static bool varies_by_call(const struct call *call, const struct script_piece *piece)
{
    const struct script_slot *slot = slot_of(call, piece);

    if (slot != NULL)
        return slot->kind != SCRIPT_SLOT_ENV ||
               agi_name_differs((enum agi_name)slot->index);
    return piece->from == SCRIPT_NUMBER || piece->from == SCRIPT_TOTAL;
}

/* Returns true if the text contains an empty ${uniqueid}, so that other calls could
 * produce the same text. */
static bool has_empty_uniqueid(const struct call *call, const struct script_text *text)
{
    for (size_t i = 0; i < text->count; i++) {
        const struct script_slot *slot = slot_of(call, &text->piece[i]);

        if (slot != NULL && slot->kind == SCRIPT_SLOT_ENV &&
            slot->index == AGI_UNIQUEID && call->variables[text->piece[i].slot].len == 0)
            return true;
    }
    return false;
}

/* Returns true if the text identifies the call and not just the caller, as
 * ${callerid}-${uniqueid} does. */
static bool identifies_call(const struct call *call, const struct script_text *text)
{
    for (size_t i = 0; i < text->count; i++) {
        const struct script_slot *slot = slot_of(call, &text->piece[i]);

        if (slot != NULL && slot->kind == SCRIPT_SLOT_ENV &&
            (slot->index == AGI_UNIQUEID || slot->index == AGI_CHANNEL))
            return true;
    }
    return false;
}

/* ---- deriving ids ---- */

/* The scope of a deduplication key: the option that supplied the key, and the name within
 * which it is unique. That is the counter's name for id= (count a request once), and the
 * vote's for once= (count a voter once). */
struct key_scope {
    enum voter_use use;
    const char *option, *name;
    uint8_t name_len;
};

/* Derives the deduplication ids for an id= or once= value of several pieces, such as
 * ${callerid}-${arg1}, with the caller's number in canonical form. */
static enum voter_kind join_pieces(const struct call *call, const struct key_scope *scope,
                                   const struct script_text *text, int64_t unix_s,
                                   const struct agi_text *given, bool regular_only,
                                   struct voter_ids *names)
{
    char key[KEY_MAX + PHONE_SIZE];
    size_t len = 0;

    for (size_t i = 0; i < text->count; i++) {
        char scratch[INTERPOLATE_BUF_SIZE], number[PHONE_SIZE];
        struct agi_text value = interpolate_piece(call, &text->piece[i], unix_s, scratch);
        const struct voter_text caller = {.at = value.at,
                                          .len = value.len,
                                          .from = VOTER_FROM_CALLER,
                                          .country = call->limits->country};

        if (is_caller_number(call, &text->piece[i])) {
            if (voter_parse(VOTER_ONCE, "", 0, &caller, names) == VOTER_ANONYMOUS &&
                (scope->use == VOTER_ONCE || !identifies_call(call, text)))
                return VOTER_ANONYMOUS;
            if ((regular_only ? phone_parse_regular : phone_parse)(
                    value.at, value.len, caller.country, number) == PHONE_NUMBER)
                value = (struct agi_text){number, strlen(number)};
        }
        if (value.len > sizeof key - len)
            value.len = sizeof key - len;
        if (value.len > 0)
            memcpy(key + len, value.at, value.len);
        len += value.len;
    }
    *names = voter_make_ids(scope->use, scope->name, scope->name_len,
                            &(struct voter_text){.at = key, .len = len},
                            &(struct voter_text){.at = given->at, .len = given->len});
    return VOTER_KNOWN;
}

/* Derives the ids of join_pieces(), including the one that releases up to 0.2.0 have stored. */
static enum voter_kind read_pieces(const struct call *call, const struct key_scope *scope,
                                   const struct script_text *text, int64_t unix_s,
                                   const struct agi_text *given, struct voter_ids *names)
{
    const enum voter_kind kind =
        join_pieces(call, scope, text, unix_s, given, true, names);
    struct voter_ids current;

    if (kind == VOTER_KNOWN && call->limits->country != 0 &&
        join_pieces(call, scope, text, unix_s, given, false, &current) == VOTER_KNOWN)
        voter_supersede_id(names, current.id);
    return kind;
}

static enum voter_kind read_key(const struct call *call, const struct key_scope *scope,
                                const struct script_text *text, int64_t unix_s,
                                const struct agi_text *given, struct voter_ids *names)
{
    const struct script_piece *piece = text->piece;
    struct voter_text key = {.at = given->at,
                             .len = given->len,
                             .from = VOTER_FROM_USER,
                             .country = call->limits->country};
    bool varies = false;

    for (size_t i = 0; i < text->count; i++)
        varies = varies || varies_by_call(call, &piece[i]);
    if (!varies)
        return VOTER_CONSTANT;
    if (text->count > 1)
        return read_pieces(call, scope, text, unix_s, given, names);
    if (piece->from == SCRIPT_SLOT && call->variables[piece->slot].from_caller)
        key.from = VOTER_FROM_CALLER;
    return voter_parse(scope->use, scope->name, scope->name_len, &key, names);
}

/* Expands the value of id= or once=, and derives from it the ids that identify a repeated
 * request or voter. Returns false, with ${error} set, if the value is unusable. */
static bool expand_key(struct call *call, const struct key_scope *scope,
                       const struct script_text *text, int64_t unix_s,
                       enum voter_kind *kind, struct voter_ids *names)
{
    char key[KEY_MAX];
    struct agi_text quoted = {key, 0};
    bool has_empty = false;

    if (!interpolate_text(call, text, unix_s, key, sizeof key, &quoted.len, &has_empty)) {
        call_error_set(call, "%s= is longer than %d bytes", scope->option, KEY_MAX);
        return false;
    }
    *kind = has_empty && scope->use == VOTER_ONCE
                ? VOTER_ANONYMOUS
                : read_key(call, scope, text, unix_s, &quoted, names);
    if (*kind == VOTER_CONSTANT) {
        call_error_set(call, "%s=%.*s: this is the same for all callers; %s",
                       scope->option, CALL_ERROR_QUOTE(&quoted),
                       scope->use == VOTER_ONCE
                           ? "expected a variable, such as once=agi_callerid"
                           : AGI_VAR_ID_ADVICE);
        return false;
    }
    if (*kind == VOTER_ANONYMOUS && quoted.len == 0 && text->count == 1 &&
        !call->variables[text->piece->slot].from_caller) {
        call_error_set(call, "%s= has no value: is its variable set in the dialplan?",
                       scope->option);
        return false;
    }
    if (*kind == VOTER_ANONYMOUS && scope->use == VOTER_ONCE) {
        call_error_set(call, "%s=%.*s: cannot identify a caller without a number",
                       scope->option, CALL_ERROR_QUOTE(&quoted));
        /* An empty part of a longer value may be a variable that the dialplan never sets. */
        call->error_spares_line =
            call->caller_is_anonymous || !has_empty || text->count == 1;
        return false;
    }
    return true;
}

/* With id=agi_callerid, all anonymous callers would share one id, so their requests are
 * treated as having no id=. */
bool call_voter_apply_id(struct call *call, const struct script_text *id, int64_t unix_s,
                         struct msg_request *request)
{
    const struct key_scope scope = {VOTER_ID, "id", request->name, request->name_len};
    struct voter_ids names;
    enum voter_kind kind;

    if (id->count == 0 || !interpolate_is_given(call, id) || has_empty_uniqueid(call, id))
        return true;
    if (!expand_key(call, &scope, id, unix_s, &kind, &names))
        return false;
    if (kind != VOTER_KNOWN)
        return true;
    msg_set_request_ids(request, VOTER_ID, &names);
    request->shared = true;
    return true;
}

/* ---- votes ---- */

/* Expands the vote's name, which defaults to the counter's name. */
static bool expand_vote(struct call *call, const struct script_text *text, int64_t unix_s,
                        const struct msg_request *request, char name[NAME_MAX_BYTES],
                        uint8_t *len)
{
    struct agi_text quoted = {name, 0};
    bool has_empty = false;

    if (!interpolate_is_given(call, text)) {
        memcpy(name, request->name, request->name_len);
        *len = request->name_len;
        return true;
    }
    if (interpolate_text(call, text, unix_s, name, NAME_MAX_BYTES, &quoted.len,
                         &has_empty) &&
        !has_empty && name_valid(name, quoted.len)) {
        *len = (uint8_t)quoted.len;
        return true;
    }
    call_error_set_option(call, VERB_OPTION_VOTE, quoted.at, quoted.len,
                          verb_options[VERB_OPTION_VOTE].expected);
    return false;
}

/* Anonymous callers cannot vote. They cannot be told apart, so they would either vote
 * without limit or all share one vote. */
bool call_voter_apply_once(struct call *call, const struct script_step *step,
                           int64_t unix_s, struct msg_request *request)
{
    char vote[NAME_MAX_BYTES];
    struct key_scope scope = {VOTER_ONCE, "once", vote, 0};
    struct voter_ids names;
    enum voter_kind kind;

    if (!interpolate_is_given(call, &step->option[VERB_OPTION_ONCE]))
        return true;
    if (!expand_vote(call, &step->option[VERB_OPTION_VOTE], unix_s, request, vote,
                     &scope.name_len) ||
        !expand_key(call, &scope, &step->option[VERB_OPTION_ONCE], unix_s, &kind, &names))
        return false;
    msg_set_request_ids(request, VOTER_ONCE, &names);
    request->votes = true;
    return true;
}

/* ---- of= ---- */

bool call_set_request_key(struct call *call, const struct agi_text *text,
                          enum argument_source source, struct msg_request *request,
                          char buffer[OF_MAX_BYTES])
{
    const bool is_limit = request->verb == VERB_LIMIT || request->verb == VERB_FREE ||
                          request->verb == VERB_COUNT || request->verb == VERB_GET;
    /* A literal such as of=0 must keep its limit when a caller sends the number 0. For
     * notes, the greater risk is that all anonymous callers share one. */
    const bool is_number =
        source == ARGUMENT_IS_NUMBER || (source == ARGUMENT_COPIES_NUMBER && !is_limit);
    /* Asterisk sends "unknown" for an absent value. A caller can also choose that name,
     * which must not lift a limit. */
    const bool is_absent =
        source == ARGUMENT_IS_ABSENT ||
        (source == ARGUMENT_IS_TYPED && !is_limit && argument_equals(text, "unknown"));
    const struct voter_text given = {
        .at = text->at,
        .len = text->len,
        .from = source == ARGUMENT_FROM_DIALPLAN ? VOTER_FROM_USER : VOTER_FROM_CALLER,
        .country = call->limits->country};
    const char *expected = key_set(request, &given, KEY_FROM_CALL, buffer);

    if (expected == NULL && request->of.len == 0 && source == ARGUMENT_IS_TYPED &&
        is_limit)
        expected = "the key is empty";
    call->caller_at_fault =
        expected != NULL && (request->verb == VERB_LIMIT || request->verb == VERB_COUNT);
    if (expected == NULL && (is_absent || (is_number && voter_is_withheld(&given))))
        request->of.len = 0;
    else if (expected == NULL && voter_is_mistyped_key(&given))
        expected = verb_error_constant_key;
    else if (expected == NULL && is_number &&
             (request->verb == VERB_REMEMBER || request->verb == VERB_FORGET) &&
             request->of.len > 0 && buffer[request->of.len - 1] == '*')
        expected = "a caller's number cannot be used as a prefix";
    /* For an anonymous caller, of=${CALLERID(num)} looks like a variable that is not set. */
    call->key_is_callers_fault = source != ARGUMENT_FROM_DIALPLAN ||
                                 (expected == NULL && call->caller_is_anonymous);
    if (expected == NULL)
        return true;
    call_error_set_option(call, VERB_OPTION_OF, text->at, text->len, expected);
    call->error_spares_line = call->key_is_callers_fault;
    return false;
}
