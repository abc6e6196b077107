#include "server/call/agi_command.h"

#include <stdlib.h>
#include <string.h>

#include "server/call/interpolate.h"
#include "server/call/last_error_text.h"

static bool is_within(int64_t number, int64_t max)
{
    return number >= -max && number <= max;
}

static enum err fail_unsayable(struct call *call, const char *text, size_t len,
                               const char *expected)
{
    const struct agi_text quoted = {text, len};

    if (call_error_is_needed(call))
        call_error_set(call, "'%.*s' cannot be spoken: expected %s",
                       CALL_ERROR_QUOTE(&quoted), expected);
    return ERR_MALFORMED;
}

static enum err build_say(struct call *call, const struct script_step *step,
                          int64_t unix_s, struct agi_command *c)
{
    char text[AGI_COMMAND_OLD_MAX];
    bool has_empty = false;
    int64_t number;
    size_t len;

    if (!interpolate_text(call, &step->text, unix_s, text, sizeof text, &len,
                          &has_empty)) {
        /* The text is too long. Write the start of the command, so that the error message
         * has something to quote. */
        agi_puts(c, "SAY ");
        return ERR_TOO_LONG;
    }
    if (step->verb == SCRIPT_SAY_NUMBER) {
        if (!agi_number(text, len, &number))
            return fail_unsayable(call, text, len, "a whole number");
        call->saying_billions =
            !is_within(number, AGI_SAY_EVERYWHERE) && is_within(number, call->say_max);
        agi_say_number(c, number, step->gender, call->say_max);
        return agi_command_end(c);
    }
    if (!agi_digits_sayable(text, len))
        return fail_unsayable(call, text, len, "a digit followed by digits, * or #");
    agi_puts(c, "SAY DIGITS ");
    agi_put(c, text, len);
    agi_puts(c, " \"\"");
    return agi_command_end(c);
}

/* Returns how many bytes of the text fit into `capacity` bytes once escaped. */
static size_t escaped_fit(const struct agi_text *text, size_t capacity)
{
    size_t len = 0;

    for (; len < text->len; len++) {
        size_t size = text->at[len] == '"' || text->at[len] == '\\' ? 2 : 1;
        if (size > capacity)
            return text_cut(text->at, text->len, len);
        capacity -= size;
    }
    return len;
}

/* Truncates a variable's value in a VERBOSE command so that the literal text of the
 * `count` remaining pieces, starting at `piece`, still fits. */
static void truncate_verbose(const struct call *call, const struct agi_command *c,
                             const struct script_piece *piece, size_t count,
                             struct agi_text *text)
{
    size_t used = c->len;

    for (size_t i = 0; i < count; i++)
        used += piece[i].from == SCRIPT_TEXT ? piece[i].len : 0;
    text->len =
        escaped_fit(text, used < call->command_max ? call->command_max - used : 0);
}

static enum err build_command(struct call *call, const struct script_step *step,
                              int64_t unix_s, struct agi_command *c)
{
    if (step->command.count == 0)
        return build_say(call, step, unix_s, c);
    for (size_t i = 0; i < step->command.count; i++) {
        const struct script_piece *piece = &step->command.piece[i];
        char scratch[INTERPOLATE_BUF_SIZE];
        struct agi_text t = interpolate_piece(call, piece, unix_s, scratch);
        if (piece->from == SCRIPT_TEXT) {
            agi_put(c, t.at, t.len);
            continue;
        }
        if (step->verb == SCRIPT_VERBOSE)
            truncate_verbose(call, c, piece + 1, step->command.count - i - 1, &t);
        agi_put_escaped(c, t.at, t.len);
    }
    return c->err; /* The step's last piece already ends in the newline. */
}

void call_command_free(struct call *call)
{
    free(call->long_line);
    call->long_line = NULL;
}

/* Avoids allocation where it can: most commands contain no variable and are sent straight
 * from the compiled script, and nearly all others fit in call->out.line. */
enum err call_command_build(struct call *call, const struct script_step *step,
                            int64_t unix_s, struct agi_text *line)
{
    struct agi_command c = agi_command_of(call->out.line, sizeof call->out.line);
    enum err err;

    if (step->command.count == 1) {
        *line =
            (struct agi_text){step->command.piece[0].text, step->command.piece[0].len};
        return ERR_OK;
    }
    err = build_command(call, step, unix_s, &c);
    if (err == ERR_TOO_LONG) {
        call->long_line = malloc(call->command_max);
        if (call->long_line == NULL)
            return ERR_MEMORY;
        c = agi_command_of(call->long_line, call->command_max);
        err = build_command(call, step, unix_s, &c);
    }
    *line = (struct agi_text){c.buf, c.len};
    return err;
}

bool call_command_begin(struct call *call, struct agi_command *c)
{
    call_command_free(call);
    call->long_line = malloc(call->command_max);
    *c = agi_command_of(call->long_line, call->command_max);
    return call->long_line != NULL;
}

/* A call may hold its last command for hours, so copy the command to an allocation of its
 * exact size. Shrinking with realloc() would fragment the heap: each hole would be
 * slightly too small for the next command's buffer. */
bool call_command_finish(struct call *call, struct agi_command *c, struct agi_text *line)
{
    char *smaller;

    if (agi_command_end(c) != ERR_OK) {
        call_command_free(call);
        return false;
    }
    smaller = malloc(c->len);
    if (smaller != NULL) {
        memcpy(smaller, call->long_line, c->len);
        free(call->long_line);
        call->long_line = smaller;
    }
    *line = (struct agi_text){call->long_line, c->len};
    return true;
}

enum err call_command_build_error(struct call *call, struct agi_text *line)
{
    struct agi_command c;

    if (call->error == NULL || !call_command_begin(call, &c))
        return ERR_MEMORY;
    agi_puts(&c, "VERBOSE \"tally: script ");
    agi_put_escaped(&c, call->error_script, strlen(call->error_script));
    agi_puts(&c, ": ");
    agi_put_escaped(&c, call->error, strlen(call->error));
    agi_puts(&c, "\" 1");
    return call_command_finish(call, &c, line) ? ERR_OK : ERR_TOO_LONG;
}
