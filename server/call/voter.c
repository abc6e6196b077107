#include "server/call/voter.h"

#include <string.h>

#include "common/request/voter.h"
#include "common/text/phone.h"
#include "server/call/error.h"
#include "server/call/interpolate.h"

enum { KEY_MAX = 8191 }; /* bytes of the text in id= and once= */

/* ---- what a text is made of ---- */

static const struct script_slot *slot_of(const struct call *call,
                                         const struct script_piece *piece)
{
    return piece->from == SCRIPT_SLOT ? &call->script->slot[piece->slot] : NULL;
}

/* True if the piece is the caller's number. */
static bool is_number(const struct call *call, const struct script_piece *piece)
{
    return piece->from == SCRIPT_SLOT && call->slots[piece->slot].number;
}

/* True if the piece may differ from call to call. */
static bool differs(const struct call *call, const struct script_piece *piece)
{
    const struct script_slot *slot = slot_of(call, piece);

    if (slot != NULL)
        return slot->kind != SCRIPT_SLOT_ENV ||
               agi_name_differs((enum agi_name)slot->index);
    return piece->from == SCRIPT_NUMBER || piece->from == SCRIPT_TOTAL;
}

/* True if ${uniqueid} is empty in it: other calls would have the same. */
static bool is_not_unique(const struct call *call, const struct script_text *text)
{
    for (size_t i = 0; i < text->count; i++) {
        const struct script_slot *slot = slot_of(call, &text->piece[i]);

        if (slot != NULL && slot->kind == SCRIPT_SLOT_ENV &&
            slot->index == AGI_UNIQUEID && call->slots[text->piece[i].slot].len == 0)
            return true;
    }
    return false;
}

/* True if the text names the call beside its caller, as ${callerid}-${uniqueid} does. */
static bool names_call(const struct call *call, const struct script_text *text)
{
    for (size_t i = 0; i < text->count; i++) {
        const struct script_slot *slot = slot_of(call, &text->piece[i]);

        if (slot != NULL && slot->kind == SCRIPT_SLOT_ENV &&
            (slot->index == AGI_UNIQUEID || slot->index == AGI_CHANNEL))
            return true;
    }
    return false;
}

/* ---- the ids ---- */

/* What a text is for: the counter's name with id=, and the vote's with once=. */
struct use {
    enum voter_use use;
    const char *option, *name;
    uint8_t name_len;
};

/* A key of several pieces, such as ${callerid}-${arg1}, with the caller's number in its one spelling. */
static enum voter_kind read_pieces(const struct call *call, const struct use *use,
                                   const struct script_text *text, int64_t unix_s,
                                   const struct agi_text *given,
                                   struct voter_names *names)
{
    char key[KEY_MAX + PHONE_SIZE];
    size_t len = 0;

    for (size_t i = 0; i < text->count; i++) {
        char scratch[SCRATCH_SIZE], number[PHONE_SIZE];
        struct agi_text value = text_of_piece(call, &text->piece[i], unix_s, scratch);
        const struct voter_text caller = {.at = value.at,
                                          .len = value.len,
                                          .from = VOTER_FROM_CALLER,
                                          .country = call->limits->country};

        if (is_number(call, &text->piece[i])) {
            if (voter_read(VOTER_ONCE, "", 0, &caller, names) == VOTER_NOBODY &&
                (use->use == VOTER_ONCE || !names_call(call, text)))
                return VOTER_NOBODY;
            if (phone_read(value.at, value.len, caller.country, number) == PHONE_NUMBER)
                value = (struct agi_text){number, strlen(number)};
        }
        if (value.len > sizeof key - len)
            value.len = sizeof key - len;
        if (value.len > 0)
            memcpy(key + len, value.at, value.len);
        len += value.len;
    }
    *names = voter_names_of(use->use, use->name, use->name_len,
                            &(struct voter_text){.at = key, .len = len},
                            &(struct voter_text){.at = given->at, .len = given->len});
    return VOTER_KNOWN;
}

static enum voter_kind read_key(const struct call *call, const struct use *use,
                                const struct script_text *text, int64_t unix_s,
                                const struct agi_text *given, struct voter_names *names)
{
    const struct script_piece *piece = text->piece;
    struct voter_text key = {.at = given->at,
                             .len = given->len,
                             .from = VOTER_GIVEN,
                             .country = call->limits->country};
    bool any = false;

    for (size_t i = 0; i < text->count; i++)
        any = any || differs(call, &piece[i]);
    if (!any)
        return VOTER_EVERYBODY;
    if (text->count > 1)
        return read_pieces(call, use, text, unix_s, given, names);
    if (piece->from == SCRIPT_SLOT && call->slots[piece->slot].callers)
        key.from = VOTER_FROM_CALLER;
    return voter_read(use->use, use->name, use->name_len, &key, names);
}

/* Put the text together, and read it. False if it cannot be used. */
static bool expand_key(struct call *call, const struct use *use,
                       const struct script_text *text, int64_t unix_s,
                       enum voter_kind *kind, struct voter_names *names)
{
    char key[KEY_MAX];
    struct agi_text cited = {key, 0};
    bool gap = false;

    if (!text_expand(call, text, unix_s, key, sizeof key, &cited.len, &gap)) {
        why_set(call, "%s= has more than %d bytes", use->option, KEY_MAX);
        return false;
    }
    *kind = gap && use->use == VOTER_ONCE
                ? VOTER_NOBODY
                : read_key(call, use, text, unix_s, &cited, names);
    if (*kind == VOTER_EVERYBODY) {
        why_set(call,
                "%s=%.*s: this is the same for all callers; expected a variable, such as "
                "%s=%s",
                use->option, CITED(&cited), use->option,
                use->use == VOTER_ONCE ? "agi_callerid" : "agi_uniqueid");
        return false;
    }
    if (*kind == VOTER_NOBODY && cited.len == 0 && text->count == 1 &&
        !call->slots[text->piece->slot].callers) {
        why_set(call, "%s= has no value: is its variable set in the dialplan?",
                use->option);
        return false;
    }
    if (*kind == VOTER_NOBODY && use->use == VOTER_ONCE) {
        why_set(call, "%s=%.*s: a caller without a number cannot be counted once",
                use->option, CITED(&cited));
        return false;
    }
    return true;
}

/* Callers without a number would all have the same id=agi_callerid, so they have none. */
bool call_name_request(struct call *call, const struct script_text *id, int64_t unix_s,
                       struct msg_request *request)
{
    const struct use use = {VOTER_ID, "id", request->name, request->name_len};
    struct voter_names names;
    enum voter_kind kind;

    if (id->count == 0 || !text_is_given(call, id) || is_not_unique(call, id))
        return true;
    if (!expand_key(call, &use, id, unix_s, &kind, &names))
        return false;
    if (kind != VOTER_KNOWN)
        return true;
    msg_set_request_ids(request, VOTER_ID, &names);
    request->shared = true;
    return true;
}

/* ---- votes ---- */

/* A vote is named, but nobody who votes: then every call would count. */
static bool lacks_voter(struct call *call, const struct script_text *vote, int64_t unix_s)
{
    char name[NAME_MAX_BYTES];
    struct agi_text cited = {name, 0};
    bool gap = false;

    if (!text_is_given(call, vote))
        return false;
    text_expand(call, vote, unix_s, name, sizeof name, &cited.len, &gap);
    why_refuse(call, OPTION_VOTE, cited.at, cited.len, verb_lacks_once);
    return true;
}

/* Which vote it is: one for each counter, unless the script names another. */
static bool expand_vote(struct call *call, const struct script_text *text, int64_t unix_s,
                        const struct msg_request *request, char name[NAME_MAX_BYTES],
                        uint8_t *len)
{
    struct agi_text cited = {name, 0};
    bool gap = false;

    if (!text_is_given(call, text)) {
        memcpy(name, request->name, request->name_len);
        *len = request->name_len;
        return true;
    }
    if (text_expand(call, text, unix_s, name, NAME_MAX_BYTES, &cited.len, &gap) && !gap &&
        name_valid(name, cited.len)) {
        *len = (uint8_t)cited.len;
        return true;
    }
    why_refuse(call, OPTION_VOTE, cited.at, cited.len,
               verb_options[OPTION_VOTE].expected);
    return false;
}

/* A caller without a number is nobody in particular: he must not vote as often as he likes, nor for all others of his kind. */
bool call_name_voter(struct call *call, const struct script_step *step, int64_t unix_s,
                     struct msg_request *request)
{
    char vote[NAME_MAX_BYTES];
    struct use use = {VOTER_ONCE, "once", vote, 0};
    struct voter_names names;
    enum voter_kind kind;

    if (!text_is_given(call, &step->option[OPTION_ONCE]))
        return !lacks_voter(call, &step->option[OPTION_VOTE], unix_s);
    if (!expand_vote(call, &step->option[OPTION_VOTE], unix_s, request, vote,
                     &use.name_len) ||
        !expand_key(call, &use, &step->option[OPTION_ONCE], unix_s, &kind, &names))
        return false;
    msg_set_request_ids(request, VOTER_ONCE, &names);
    request->votes = true;
    return true;
}
