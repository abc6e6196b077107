/* common/conf/section_script.c: The [script NAME] sections of tally.conf. Their lines are
 * only collected here; common/script/script.h compiles them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/conf/parse.h"
#include "common/text/lenient_conf_lexer.h"
#include "common/text/utf8.h"

static enum err begin_script(struct conf_parse *p, const char *name)
{
    struct conf *conf = p->conf;
    struct conf_script *script;

    for (size_t i = 0; i < conf->script_count; i++)
        if (strcmp(conf->scripts[i].name, name) == 0)
            return conf_refuse_duplicate_section(p, name, conf->scripts[i].line);
    if (conf->script_count == CONF_SCRIPTS_MAX)
        return conf_refuse(p, p->line, ERR_TOO_LONG, "more than %d scripts",
                           CONF_SCRIPTS_MAX);
    script = conf_grow(p, conf->scripts, conf->script_count, sizeof *script);
    if (script == NULL)
        return p->err;
    conf->scripts = script;
    script += conf->script_count++;
    script->line = p->line;
    memcpy(script->name, name, strlen(name));
    return ERR_OK;
}

/* Appends a line to the current script. A value that is not UTF-8 causes a warning, and
 * reaches Asterisk byte for byte. */
static enum err parse_line(struct conf_parse *p, const char *name, const char *text)
{
    struct conf_script *script = &p->conf->scripts[p->conf->script_count - 1];
    char value[CONF_LINE_MAX + 1];
    struct conf_line *line;

    lenient_literal(text, value);
    if (utf8_valid(value))
        lenient_script(text, value);
    else
        conf_warn(p, p->line, "%s", lenient_not_utf8);
    if (script->count == CONF_SCRIPT_LINES_MAX)
        return conf_refuse(p, p->line, ERR_TOO_LONG, "more than %d lines in one script",
                           CONF_SCRIPT_LINES_MAX);
    line = conf_grow(p, script->lines, script->count, sizeof *line);
    if (line == NULL)
        return p->err;
    script->lines = line;
    line += script->count++;
    *line =
        (struct conf_line){.name = strdup(name), .value = strdup(value), .line = p->line};
    return line->name != NULL && line->value != NULL
               ? ERR_OK
               : conf_refuse(p, p->line, ERR_MEMORY, "out of memory");
}

static void each_script(const struct conf *conf, conf_found *found, void *user)
{
    char section[sizeof "script " + CONF_SCRIPT_NAME_MAX];

    for (size_t i = 0; i < conf->script_count; i++) {
        const struct conf_script *script = &conf->scripts[i];

        snprintf(section, sizeof section, "script %s", script->name);
        for (size_t j = 0; j < script->count; j++)
            found(user,
                  &(struct conf_value){section, script->lines[j].name,
                                       script->lines[j].value, script->lines[j].line});
    }
}

const struct conf_named_section conf_named_script = {"script", " and ._-", begin_script,
                                                     parse_line, each_script};

void conf_scripts_free(struct conf *conf)
{
    for (size_t i = 0; i < conf->script_count; i++) {
        struct conf_script *script = &conf->scripts[i];

        for (size_t j = 0; j < script->count; j++) {
            free(script->lines[j].name);
            free(script->lines[j].value);
        }
        free(script->lines);
    }
    free(conf->scripts);
}
