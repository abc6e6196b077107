#include "common/script/step.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/agi/agi.h"
#include "common/script/agi_command_line.h"
#include "common/script/dtmf_steps.h"
#include "common/script/request_steps.h"
#include "common/script/rules.h"
#include "common/text/name.h"
#include "common/text/nearest.h"

/* ---- the verbs ---- */

static enum err compile_answer(struct compiler *c, struct step_draft *s)
{
    draft_puts(&s->line, "ANSWER");
    return agi_line_finish(c, s);
}

static enum err compile_hangup(struct compiler *c, struct step_draft *s)
{
    draft_puts(&s->line, "HANGUP");
    return agi_line_finish(c, s);
}

static enum err compile_places(struct compiler *c, struct step_draft *s)
{
    c->script->has_limits = c->numbered = true;
    return request_step_note_or_limit(c, s);
}

static enum err compile_dialplan(struct compiler *c, struct step_draft *s)
{
    (void)s;
    c->script->runs_dialplan = true;
    return c->script->has_limits
               ? ERR_OK
               : compiler_refuse(
                     c, ERR_MALFORMED,
                     "dialplan holds the slots of an earlier limit step; without "
                     "one, the dialplan continues when the script ends");
}

static enum err compile_wait(struct compiler *c, struct step_draft *s)
{
    return rule_duration(c, s->place[0], &s->step->ms);
}

static enum err compile_stream_file(struct compiler *c, struct step_draft *s)
{
    char keys[RULE_KEYS_SIZE] = "";
    enum err err = ERR_OK;

    c->sound = true;
    if (s->place[1] != NULL)
        err = rule_keys(c, s->place[1], "escape digits", keys);
    if (err != ERR_OK)
        return err;
    draft_puts(&s->line, "STREAM FILE");
    agi_line_add_word(&s->line, s->place[0]);
    draft_puts(&s->line, " \"");
    draft_puts(&s->line, keys);
    draft_puts(&s->line, "\"");
    return agi_line_finish(c, s);
}

/* What say-number and say-digits say: their word, or the last number. */
static enum err compile_said(struct compiler *c, struct step_draft *s,
                             const char *expected,
                             bool (*sayable)(const char *text, size_t len))
{
    static const struct script_piece number = {.from = SCRIPT_NUMBER};
    const char *text;
    size_t len;

    c->sound = true;
    if (s->place[0] == NULL) {
        if (!c->numbered)
            return compiler_refuse(
                c, ERR_MALFORMED, "there is no number to say before a count or get step");
        s->step->text = (struct script_text){&number, 1};
        return ERR_OK;
    }
    if (word_fixed(s->place[0], &text, &len) && !sayable(text, len))
        return compiler_refuse(c, ERR_MALFORMED, "\"%.*s\" cannot be spoken: expected %s",
                               (int)len, text, expected);
    return draft_keep(c, &s->place[0]->draft, &s->step->text);
}

static bool number_sayable(const char *text, size_t len)
{
    int64_t number;

    return agi_number(text, len, &number);
}

static enum err compile_say_number(struct compiler *c, struct step_draft *s)
{
    char gender[2] = "";
    enum err err = compile_said(c, s, "a whole number", number_sayable);

    if (err == ERR_OK && s->option[0] != NULL)
        err = rule_text(c, s->option[0], "gender=", gender, sizeof gender);
    if (err == ERR_OK && s->option[0] != NULL &&
        (gender[0] == '\0' || strchr("mfncp", gender[0]) == NULL))
        err = compiler_refuse(c, ERR_MALFORMED, "gender=%s: expected m, f, n, c or p",
                              gender);
    if (err != ERR_OK)
        return err;
    s->step->gender = script_keep_text(c->table, gender, strlen(gender));
    return s->step->gender != NULL ? ERR_OK : compiler_no_memory(c);
}

static enum err compile_say_digits(struct compiler *c, struct step_draft *s)
{
    return compile_said(c, s, "a digit followed by digits, * or #", agi_digits_sayable);
}

static enum script_sets classify_variable(const char *name, const struct draft *value)
{
    if (strncmp(name, "TALLY_", strlen("TALLY_")) != 0)
        return SCRIPT_SETS_NONE;
    if (strcmp(name, "TALLY_STATUS") != 0)
        return SCRIPT_SETS_RESULT;
    return value->count == 1 && value->piece[0].from == SCRIPT_STATUS ? SCRIPT_SETS_STATUS
                                                                      : SCRIPT_SETS_NONE;
}

static enum err compile_set_variable(struct compiler *c, struct step_draft *s)
{
    char name[SCRIPT_LINE_MAX + 1];
    enum err err = rule_text(c, s->place[0], "the variable's name", name, sizeof name);

    if (err != ERR_OK)
        return err;
    if (name[0] == '\0' || name[strcspn(name, " \t\"\\")] != '\0')
        return compiler_refuse(
            c, ERR_MALFORMED,
            "a channel variable name cannot be empty or contain spaces, quotes or \\");
    s->step->sets = classify_variable(name, &s->place[1]->draft);
    draft_puts(&s->line, "SET VARIABLE");
    agi_line_add_word(&s->line, s->place[0]);
    agi_line_add_word(&s->line, s->place[1]);
    return agi_line_finish(c, s);
}

static enum err compile_verbose(struct compiler *c, struct step_draft *s)
{
    int64_t level = 1;
    char text[8];
    enum err err = ERR_OK;

    if (s->place[1] != NULL)
        err = rule_number(c, s->place[1], "the level", 1, 4, &level);
    if (err != ERR_OK)
        return err;
    draft_puts(&s->line, "VERBOSE");
    agi_line_add_word(&s->line, s->place[0]);
    snprintf(text, sizeof text, " %d", (int)level);
    draft_puts(&s->line, text);
    return agi_line_finish(c, s);
}

static enum err compile_exec(struct compiler *c, struct step_draft *s)
{
    char name[SCRIPT_LINE_MAX + 1];
    enum err err = rule_text(c, s->place[0], "the application", name, sizeof name);

    if (err != ERR_OK)
        return err;
    if (!name_valid(name, strlen(name)))
        return compiler_refuse(c, ERR_MALFORMED, "\"%s\" is not a valid application name",
                               name);
    s->step->ms = UINT_MAX; /* A call that Dial connects lasts as long as people talk. */
    s->step->dials = strcasecmp(name, "Dial") == 0;
    draft_puts(&s->line, "EXEC");
    agi_line_add_word(&s->line, s->place[0]);
    if (s->place[1] != NULL)
        agi_line_add_word(&s->line, s->place[1]);
    return agi_line_finish(c, s);
}

static const struct step_row {
    const char *name;
    enum script_verb verb;
    size_t least, most; /* words behind it, options not counted */
    const char *options[OPTIONS_MAX];
    const char *usage; /* NULL: options and usage are those of common/request/verb.h */
    enum err (*compile)(struct compiler *c, struct step_draft *s);
    enum verb asks; /* the state process; 0: nothing */
} rows[] = {
    {.name = "answer",
     .verb = SCRIPT_COMMAND,
     .usage = "answer",
     .compile = compile_answer},
    {.name = "wait",
     .verb = SCRIPT_WAIT,
     .least = 1,
     .most = 1,
     .usage = "wait DURATION",
     .compile = compile_wait},
    {.name = "count",
     .verb = SCRIPT_COUNT,
     .most = 1,
     .asks = VERB_COUNT,
     .compile = request_step_count},
    {.name = "get",
     .verb = SCRIPT_GET,
     .most = 1,
     .asks = VERB_GET,
     .compile = request_step_get},
    {.name = "recall",
     .verb = SCRIPT_NOTES,
     .most = SCRIPT_NOTES_MAX,
     .asks = VERB_RECALL,
     .compile = request_step_note_or_limit},
    {.name = "remember",
     .verb = SCRIPT_NOTES,
     .most = 1,
     .asks = VERB_REMEMBER,
     .compile = request_step_note_or_limit},
    {.name = "forget",
     .verb = SCRIPT_NOTES,
     .most = SCRIPT_NOTES_MAX,
     .asks = VERB_FORGET,
     .compile = request_step_note_or_limit},
    {.name = "limit",
     .verb = SCRIPT_LIMITS,
     .most = 1,
     .asks = VERB_LIMIT,
     .compile = compile_places},
    {.name = "free",
     .verb = SCRIPT_LIMITS,
     .most = SCRIPT_NOTES_MAX,
     .asks = VERB_FREE,
     .compile = compile_places},
    {.name = "dialplan",
     .verb = SCRIPT_DIALPLAN,
     .usage = "dialplan",
     .compile = compile_dialplan},
    {.name = "stream-file",
     .verb = SCRIPT_STREAM_FILE,
     .least = 1,
     .most = 2,
     .usage = "stream-file FILE [ESCAPE-DIGITS]",
     .compile = compile_stream_file},
    {.name = "say-number",
     .verb = SCRIPT_SAY_NUMBER,
     .most = 1,
     .options = {"gender"},
     .usage = "say-number [NUMBER] [gender=f]",
     .compile = compile_say_number},
    {.name = "say-digits",
     .verb = SCRIPT_SAY_DIGITS,
     .most = 1,
     .usage = "say-digits [DIGITS]",
     .compile = compile_say_digits},
    {.name = "set-variable",
     .verb = SCRIPT_COMMAND,
     .least = 2,
     .most = 2,
     .usage = "set-variable NAME VALUE",
     .compile = compile_set_variable},
    {.name = "get-data",
     .verb = SCRIPT_GET_DATA,
     .least = 1,
     .most = 3,
     .options = {"into", "digits", "tries", "range"},
     .usage =
         "get-data FILE [TIMEOUT] [MAX-DIGITS] into=NAME [digits=1-9] [range=1-12] [tries=N]",
     .compile = dtmf_step_get_data},
    {.name = "wait-for-digit",
     .verb = SCRIPT_WAIT_FOR_DIGIT,
     .least = 1,
     .most = 1,
     .options = {"into", "digits", "tries"},
     .usage = "wait-for-digit TIMEOUT into=NAME [digits=1-9] [tries=N]",
     .compile = dtmf_step_wait_for_digit},
    {.name = "verbose",
     .verb = SCRIPT_VERBOSE,
     .least = 1,
     .most = 2,
     .usage = "verbose TEXT [LEVEL]",
     .compile = compile_verbose},
    {.name = "exec",
     .verb = SCRIPT_COMMAND,
     .least = 1,
     .most = 2,
     .usage = "exec APPLICATION [ARGUMENTS]",
     .compile = compile_exec},
    {.name = "hangup",
     .verb = SCRIPT_HANGUP,
     .usage = "hangup",
     .compile = compile_hangup},
};
enum { ROWS = sizeof rows / sizeof *rows };

/* ---- steps ---- */

static const struct step_row *row_find(const char *name, size_t len)
{
    for (size_t i = 0; i < ROWS; i++)
        if (strlen(rows[i].name) == len && memcmp(rows[i].name, name, len) == 0)
            return &rows[i];
    return NULL;
}

static enum err unknown_verb(struct compiler *c, const char *name, size_t len)
{
    char word[NEAREST_WORD_MAX + 1];
    struct nearest near;

    snprintf(word, sizeof word, "%.*s", (int)len, name);
    near = nearest_to(word);
    for (size_t i = 0; i < ROWS; i++)
        nearest_try(&near, rows[i].name);
    if (near.best != NULL)
        return compiler_refuse(c, ERR_MALFORMED,
                               "there is no step \"%s\"; did you mean %s?", word,
                               near.best);
    return compiler_refuse(
        c, ERR_MALFORMED,
        "there is no step \"%s\": expected answer, wait, count, get, recall, "
        "remember, forget, limit, free, dialplan, stream-file, say-number, "
        "say-digits, set-variable, get-data, wait-for-digit, verbose, exec or hangup",
        word);
}

/* In tally.conf '#' begins a comment behind a setting, but not behind a step, where it can be a key of the phone. */
static bool has_comment(const struct step_draft *s)
{
    const char *text;
    size_t len;

    for (size_t i = 0; i < s->places; i++)
        if (word_fixed(s->place[i], &text, &len) && len > 0 && text[0] == '#')
            return true;
    return false;
}

/* The names of the options that may stand in the line; those of a question by enum verb_option. */
static void list_options(const struct step_row *row, const char *options[OPTIONS_MAX])
{
    for (size_t i = 0; i < OPTIONS_MAX; i++)
        options[i] =
            row->asks == 0 ? row->options[i]
            : verb_accepts(&verb_specs[row->asks], VERB_IN_CALL, (enum verb_option)i)
                ? verb_options[i].name
                : NULL;
}

static enum err refuse_words(struct compiler *c, const struct step_row *row,
                             const struct step_draft *s)
{
    char usage[VERB_USAGE_SIZE] = "";

    if (row->asks != 0)
        verb_format_usage(&verb_specs[row->asks], usage);
    return compiler_refuse(
        c, ERR_MALFORMED, "too %s words: expected %s%s",
        s->places < row->least ? "few" : "many", row->asks != 0 ? usage : row->usage,
        has_comment(s) ? "; a comment after a step begins with ;" : "");
}

/* Sort the words behind the verb by place and option. */
static enum err place_words(struct compiler *c, const struct step_row *row,
                            const char *const options[OPTIONS_MAX], struct step_draft *s)
{
    s->places = 0;
    memset(s->place, 0, sizeof s->place);
    memset(s->option, 0, sizeof s->option);
    for (size_t i = 0; i < s->words.count; i++) {
        struct word *w = &s->words.word[i];
        if (w->option < 0) {
            s->place[s->places++] = w;
            continue;
        }
        if (s->option[w->option] != NULL)
            return compiler_refuse(c, ERR_EXISTS, "%s= is given twice",
                                   options[w->option]);
        s->option[w->option] = w;
    }
    return s->places < row->least || s->places > row->most ? refuse_words(c, row, s)
                                                           : ERR_OK;
}

/* A note may be named "late", so late= is an option of remember only beside another note. */
static enum err lex_words(struct compiler *c, const struct step_row *row,
                          const char *text, const char *options[OPTIONS_MAX],
                          struct words *words)
{
    if (row->asks == VERB_REMEMBER) {
        size_t notes = 0;
        enum err err;

        options[VERB_OPTION_LATE] = NULL;
        err = words_lex(c, text, options, words);
        for (size_t i = 0; err == ERR_OK && i < words->count; i++)
            notes += words->word[i].option < 0;
        if (notes <= 1)
            return err;
        options[VERB_OPTION_LATE] = verb_options[VERB_OPTION_LATE].name;
    }
    return words_lex(c, text, options, words);
}

enum err step_compile(struct compiler *c, const char *text, struct step_draft *s)
{
    size_t len = strcspn(text, " \t");
    const struct step_row *row = row_find(text, len);
    const char *options[OPTIONS_MAX];
    enum err err;

    if (strlen(text) > SCRIPT_LINE_MAX)
        return compiler_refuse(c, ERR_TOO_LONG, "a step must be at most %d bytes",
                               SCRIPT_LINE_MAX);
    if (strchr(text, '\n') != NULL)
        return compiler_refuse(c, ERR_MALFORMED, "a step must be one line");
    if (row == NULL)
        return unknown_verb(c, text, len);
    list_options(row, options);
    err = lex_words(c, row, text + len, options, &s->words);
    if (err == ERR_OK)
        err = place_words(c, row, options, s);
    if (err != ERR_OK)
        return err;
    s->step->verb = row->verb;
    s->step->asks = row->asks;
    s->line.count = s->line.len = 0;
    return row->compile(c, s);
}
