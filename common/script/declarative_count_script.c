#include "common/script/declarative_count_script.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/request/verb.h"
#include "common/script/ready.h"

bool declarative_is_option(const char *name)
{
    for (enum verb_option o = 0; o < VERB_OPTIONS; o++)
        if (verb_accepts(&verb_specs[VERB_COUNT], VERB_IN_CALL, o) &&
            strcmp(name, verb_options[o].name) == 0)
            return true;
    return false;
}

/* Sets *found to the script's line for the option `name`, or to NULL if there is none.
 * Returns ERR_EXISTS if the option is set twice. */
static enum err find_line(struct compiler *c, const struct conf_script *source,
                          const char *name, const struct conf_line **found)
{
    *found = NULL;
    for (size_t i = 0; i < source->count; i++) {
        if (strcmp(source->lines[i].name, name) != 0)
            continue;
        c->line = source->lines[i].line;
        if (*found != NULL)
            return compiler_refuse(c, ERR_EXISTS, "%s is given twice", name);
        *found = &source->lines[i];
    }
    return ERR_OK;
}

/* Validates one option line, such as "by = 1", by compiling a count step with only that
 * option, so that an error is reported with the option's own line number. */
static enum err check_line(struct compiler *c, const struct conf_line *line,
                           struct step_draft *draft)
{
    char text[SCRIPT_LINE_MAX + 16];
    struct script_step step = {0};
    enum err err;

    snprintf(text, sizeof text, "count %s=%s", line->name, line->value);
    c->line = line->line;
    draft->step = &step;
    c->partial = true;
    err = step_compile(c, text, draft);
    c->partial = false;
    if (err == ERR_OK && draft->places > 0)
        err = compiler_refuse(
            c, ERR_MALFORMED,
            "expected %s = VALUE, one word: quote a value that has spaces", line->name);
    return err;
}

/* Builds the text of the count step, such as "count by=1 id=${arg.id} ...". Options that
 * the script does not set are taken from the AGI() arguments. */
static enum err build_count_step(struct compiler *c, const struct conf_script *source,
                                 struct step_draft *draft, char text[SCRIPT_LINE_MAX + 1])
{
    int len = snprintf(text, SCRIPT_LINE_MAX + 1, "count");
    enum err err = ERR_OK;

    for (enum verb_option o = 0; o < VERB_OPTIONS && err == ERR_OK; o++) {
        const char *name = verb_options[o].name;
        const size_t capacity = SCRIPT_LINE_MAX + 1 - (size_t)len;
        const struct conf_line *line;

        if (!verb_accepts(&verb_specs[VERB_COUNT], VERB_IN_CALL, o))
            continue;
        err = find_line(c, source, name, &line);
        if (err == ERR_OK && line != NULL)
            err = check_line(c, line, draft);
        if (err != ERR_OK)
            break;
        len += line != NULL ? snprintf(text + len, capacity, " %s=%s", name, line->value)
                            : snprintf(text + len, capacity, " %s=${arg.%s}", name, name);
        if (len > SCRIPT_LINE_MAX)
            err = compiler_refuse(c, ERR_TOO_LONG,
                                  "the combined options of this count are too long");
    }
    return err;
}

static const struct conf_script *find_builtin_count(const struct script_ready *ready)
{
    for (size_t i = 0; i < ready->count; i++)
        if (strcmp(ready->script[i].name, "count") == 0)
            return &ready->script[i];
    return NULL;
}

/* Copies the steps of the built-in `count` script, replacing its count step with the text
 * in `count`. */
static enum err build_steps(struct compiler *c, const struct conf_script *source,
                            const char *count, struct conf_script *steps)
{
    const struct conf_script *builtin;
    struct script_ready ready;

    if (script_ready(c->table, &ready) != ERR_OK)
        return compiler_no_memory(c);
    builtin = find_builtin_count(&ready);
    assert(builtin != NULL);
    *steps = *builtin;
    for (size_t i = 0; i < steps->count; i++) {
        struct conf_line *line = &steps->lines[i];

        line->line = source->line;
        if (strncmp(line->value, "count ", strlen("count ")) != 0)
            continue;
        line->value = script_keep_text(c->table, count, strlen(count));
        if (line->value == NULL)
            return compiler_no_memory(c);
    }
    return ERR_OK;
}

enum err declarative_expand(struct compiler *c, const struct conf_script *source,
                            struct step_draft *draft, struct conf_script *steps)
{
    const struct conf_line *first_option = NULL;
    char count[SCRIPT_LINE_MAX + 1];
    bool has_steps = false, has_counter = false;
    enum err err;

    *steps = *source;
    for (size_t i = 0; i < source->count; i++) {
        if (first_option == NULL && declarative_is_option(source->lines[i].name))
            first_option = &source->lines[i];
        has_steps |= strcmp(source->lines[i].name, "step") == 0;
        has_counter |= strcmp(source->lines[i].name, "counter") == 0;
    }
    if (first_option == NULL && (has_steps || !has_counter))
        return ERR_OK;
    if (first_option != NULL)
        c->line = first_option->line;
    if (has_steps)
        return compiler_refuse(
            c, ERR_MALFORMED,
            "%s = cannot be mixed with steps: move it into the step, as in step = "
            "count %s=%s",
            first_option->name, first_option->name, first_option->value);
    err = build_count_step(c, source, draft, count);
    return err == ERR_OK ? build_steps(c, source, count, steps) : err;
}
