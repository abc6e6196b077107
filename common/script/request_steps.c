#include "common/script/request_steps.h"

#include <string.h>

#include "common/request/note_validation.h"
#include "common/request/verb_name.h"
#include "common/script/rules.h"
#include "common/script/variable.h"

static enum err compile_counter_name(struct compiler *c, struct step_draft *s)
{
    static const struct script_piece counter = {.from = SCRIPT_COUNTER};

    c->numbered = true;
    if (s->place[0] != NULL)
        return rule_name(c, "a counter name", &s->place[0]->draft, &s->step->text);
    s->step->text = (struct script_text){&counter, 1};
    return ERR_OK;
}

static enum err refuse_option(struct compiler *c, enum verb_option option,
                              const struct draft *word, const char *expected)
{
    const struct voter_text value = {.at = word->bytes, .len = word->len};
    char error[VERB_ERROR_SIZE];

    verb_format_error(VERB_IN_CALL, option, &value, expected, error);
    return compiler_refuse(c, ERR_MALFORMED, "%s", error);
}

/* Checks the combination of those options of the step that are in the set `checked`. */
static enum err check_combination(struct compiler *c, const struct step_draft *s,
                                  unsigned checked)
{
    struct verb_conflict conflict;
    unsigned given = 0;

    for (enum verb_option o = 0; o < VERB_OPTIONS; o++)
        if (s->option[o] != NULL)
            given |= 1U << o;
    if (verb_check_combination((uint8_t)s->step->asks, given & checked, &conflict))
        return ERR_OK;
    return refuse_option(c, conflict.option, &s->option[conflict.option]->draft,
                         conflict.message);
}

/* Rejects a constant once= (the voter's identity), which would treat all callers as one
 * voter. */
static enum err check_once(struct compiler *c, const struct word *once)
{
    const char *text;
    size_t len;

    if (once == NULL || !word_fixed(once, &text, &len))
        return ERR_OK;
    return compiler_refuse(c, ERR_MALFORMED,
                           "once=%.*s is the same for all callers: expected a variable, "
                           "such as ${callerid}",
                           (int)len, text);
}

/* Validates a constant option value at compile time. Values with variables are skipped,
 * except that the literal parts of a vote's name are still checked. *request collects the
 * parsed values. */
static enum err check_option(struct compiler *c, enum verb_option option,
                             const struct word *word, struct msg_request *request)
{
    const char *text = word->draft.bytes, *expected;
    size_t len = word->draft.len;

    if (!word_fixed(word, &text, &len) && (option != VERB_OPTION_VOTE || len == 0))
        return ERR_OK;
    expected = verb_parse_option(option, text, len, request);
    return expected == NULL ? ERR_OK : refuse_option(c, option, &word->draft, expected);
}

static enum err check_options(struct compiler *c, struct step_draft *s)
{
    struct msg_request request = {.per = PER_NONE};
    enum err err = ERR_OK;
    const char *text;
    size_t len;

    /* Turn constant values of the form agi_NAME into references to that AGI variable. */
    for (enum verb_option o = 0; o < VERB_OPTIONS && err == ERR_OK; o++)
        if (s->option[o] != NULL && word_fixed(s->option[o], &text, &len))
            err = variable_sent(c, verb_options[o].name, &s->option[o]->draft);
    for (enum verb_option o = 0; o < VERB_OPTIONS && err == ERR_OK; o++)
        if (s->option[o] != NULL)
            err = check_option(c, o, s->option[o], &request);
    /* A period from a variable may be empty, so only constant periods conflict here. */
    if (err == ERR_OK)
        err = check_combination(c, s, verb_quota_options(&request) & ~VERB_HAS(ROLLING));
    if (err == ERR_OK && request.rolling && !c->partial)
        err = check_combination(c, s, VERB_HAS(ROLLING) | VERB_HAS(FOR));
    return err;
}

static enum err store_options(struct compiler *c, struct step_draft *s)
{
    enum err err = ERR_OK;

    for (enum verb_option o = 0; o < VERB_OPTIONS && err == ERR_OK; o++)
        if (s->option[o] != NULL)
            err = draft_keep(c, &s->option[o]->draft, &s->step->option[o]);
    return err;
}

enum err request_step_get(struct compiler *c, struct step_draft *s)
{
    enum err err = compile_counter_name(c, s);

    if (err == ERR_OK)
        err = check_options(c, s);
    return err == ERR_OK ? store_options(c, s) : err;
}

enum err request_step_count(struct compiler *c, struct step_draft *s)
{
    enum err err = compile_counter_name(c, s);

    if (err == ERR_OK)
        err = check_options(c, s);
    if (err == ERR_OK && !c->partial)
        err = check_combination(c, s, VERB_HAS(VOTE) | VERB_HAS(ONCE));
    if (err == ERR_OK)
        err = check_once(c, s->option[VERB_OPTION_ONCE]);
    return err == ERR_OK ? store_options(c, s) : err;
}

/* ---- Notes and limits ---- */

/* Splits NAME=VALUE at the first literal "=", ignoring any that a variable may expand to.
 * Returns false if there is none. */
static bool split_assignment(const struct draft *word, struct draft *name,
                             struct draft *value)
{
    struct draft *to = name;

    name->count = name->len = value->count = value->len = 0;
    for (size_t i = 0; i < word->count; i++) {
        const struct script_piece *piece = &word->piece[i];
        const char *text = piece->text, *equals = to == name && piece->from == SCRIPT_TEXT
                                                      ? memchr(text, '=', piece->len)
                                                      : NULL;
        size_t len = piece->len;

        if (piece->from != SCRIPT_TEXT) {
            draft_piece(to, piece);
            continue;
        }
        if (equals != NULL) {
            if (equals > text)
                draft_text(name, text, (size_t)(equals - text));
            len -= (size_t)(equals - text) + 1;
            text = equals + 1;
            to = value;
        }
        if (len > 0)
            draft_text(to, text, len);
    }
    return to == value;
}

/* Validates and stores the name of a note or limit. For a note with a constant name, also
 * defines ${note.NAME} for later steps. */
static enum err store_name(struct compiler *c, const struct verb_spec *verb,
                           const struct word *word, struct script_text *out)
{
    struct script_slot slot = {.kind = SCRIPT_SLOT_NOTE, .max = TEXT_MAX_BYTES};
    char name[NAME_MAX_BYTES + 1];
    const char *text, *expected;
    uint16_t index;
    size_t len;
    enum err err = rule_name(c, verb->calls_only ? "a limit name" : "a note name",
                             &word->draft, out);

    if (err != ERR_OK || !word_fixed(word, &text, &len) || memchr(text, '%', len) != NULL)
        return err;
    expected = verb_name_check(verb, text, len);
    if (expected != NULL)
        return compiler_refuse(c, ERR_MALFORMED, "%.*s: %s", (int)len, text, expected);
    if (verb->calls_only)
        return ERR_OK;
    memcpy(name, text, len);
    name[len] = '\0';
    slot.name = name;
    return variable_slot(c, &slot, &index);
}

static enum err store_value(struct compiler *c, struct step_draft *s, struct word *value)
{
    enum err err = ERR_OK;
    const char *text;
    const char *expected;
    int64_t max;
    size_t len;

    if (s->step->asks == VERB_LIMIT && word_fixed(value, &text, &len) &&
        (expected = verb_parse_slots(text, len, &max)) != NULL)
        return compiler_refuse(c, ERR_MALFORMED, "\"%.*s\": %s", (int)len, text,
                               expected);
    if (word_fixed(value, &text, &len))
        err = variable_sent(c, "value", &value->draft);
    if (err == ERR_OK && word_fixed(value, &text, &len) && !note_text_valid(text, len))
        err = compiler_refuse(c, ERR_TOO_LONG, "note value: %s", NOTE_EXPECTED_TEXT);
    return err == ERR_OK ? draft_keep(c, &value->draft, &s->step->text) : err;
}

/* Splits the NAME=VALUE operand of `remember` or `limit`. The name stays as the operand,
 * and the value is stored in the step. */
static enum err compile_value(struct compiler *c, struct step_draft *s)
{
    struct word *operand = s->place[0], *value = &s->words.word[s->words.count];
    struct draft *name = &s->line;

    if (operand == NULL)
        return ERR_OK;
    if (!split_assignment(&operand->draft, name, &value->draft))
        return compiler_refuse(c, ERR_MALFORMED, "expected NAME=VALUE, such as %s",
                               verb_specs[s->step->asks].example);
    operand->draft = *name;
    s->line.count = s->line.len = 0;
    return store_value(c, s, value);
}

enum err request_step_note_or_limit(struct compiler *c, struct step_draft *s)
{
    struct script_text *note =
        script_keep(c->table, (s->places + 1) * sizeof *s->step->note);
    enum err err = note != NULL ? check_options(c, s) : compiler_no_memory(c);

    if (err == ERR_OK && verb_specs[s->step->asks].has_value)
        err = compile_value(c, s);
    for (size_t i = 0; i < s->places && err == ERR_OK; i++)
        err = store_name(c, &verb_specs[s->step->asks], s->place[i], &note[i]);
    if (err != ERR_OK)
        return err;
    s->step->note = note;
    s->step->notes = s->places;
    return store_options(c, s);
}
