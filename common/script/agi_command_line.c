#include "common/script/agi_command_line.h"

#include <assert.h>

#include "common/agi/agi.h"

static void add_quoted(struct draft *line, const struct draft *word)
{
    draft_puts(line, "\"");
    for (size_t i = 0; i < word->count; i++) {
        const struct script_piece *p = &word->piece[i];
        char escaped[2 * SCRIPT_LINE_MAX];
        struct agi_command command = agi_command_of(escaped, sizeof escaped);
        if (p->from != SCRIPT_TEXT) {
            draft_piece(line, p);
            continue;
        }
        agi_put_escaped(&command, p->text, p->len);
        draft_text(line, escaped, command.len);
    }
    draft_puts(line, "\"");
}

void agi_line_add_word(struct draft *line, const struct word *word)
{
    char text[2 * SCRIPT_LINE_MAX + 2];
    struct agi_command command = agi_command_of(text, sizeof text);
    const char *fixed;
    size_t len;

    draft_puts(line, " ");
    if (!word_fixed(word, &fixed, &len)) {
        add_quoted(line, &word->draft);
        return;
    }
    agi_put_word(&command, fixed, len);
    assert(command.err == ERR_OK); /* A tally.conf line has no newline or NUL. */
    draft_text(line, text, command.len);
}

enum err agi_line_finish(struct compiler *c, struct step_draft *s)
{
    draft_puts(&s->line, "\n");
    return draft_keep(c, &s->line, &s->step->command);
}
