/* common/conf/lines.c: Splits tally.conf into lines, and passes section headers and
 * settings on to sections.c. */
#include <string.h>

#include "common/conf/parse.h"
#include "common/text/lenient_conf_lexer.h"

/* Parses a section header, that is, a line that starts with '['. */
static enum err begin_section(struct conf_parse *p, const char *line)
{
    char section[CONF_LINE_MAX + 1];
    const char *close = strchr(line, ']'), *rest;

    if (close == NULL)
        return conf_refuse(p, p->line, ERR_MALFORMED, "missing ']' in section header");
    rest = lenient_skip_spaces(close + 1);
    if (*rest != '\0' && *rest != ';' && *rest != '#')
        return conf_refuse(p, p->line, ERR_MALFORMED,
                           "unexpected text after the section's ']'");
    lenient_name(line + 1, (size_t)(close - line - 1), section);
    return conf_begin_section(p, section);
}

/* Notes in *p that the invalid setting `name` was skipped, if it gives the state
 * directory or a node's address. Falling back to a default for those could select another
 * node's counters. */
static void record_skipped_setting(struct conf_parse *p, const char *name)
{
    p->bad_state_dir |= strcmp(name, "state") == 0;
    p->bad_node_address |=
        strcmp(p->section, "tally-agi") == 0 || strcmp(name, "node") == 0 ||
        (strcmp(p->section, "fastagi") == 0 && strcmp(name, "listen") == 0);
}

/* Parses "name = value", "name: value" or, as in Asterisk's files, "name => value". */
static enum err read_setting(struct conf_parse *p, const char *line)
{
    char normalized[CONF_LINE_MAX + 1], name[CONF_LINE_MAX + 1];
    size_t len = strcspn(line, "=:;#");
    const char *value = line + len + 1;

    if (line[len] != '=' && line[len] != ':')
        return conf_refuse(p, p->line, ERR_MALFORMED,
                           "expected [section], name = value, or # and a comment");
    lenient_name(line, len, normalized);
    lenient_lower(normalized, name);
    if (p->section == NULL)
        return conf_refuse(p, p->line, ERR_MALFORMED,
                           "%s appears before the first [section]", name);
    if (*p->section == '\0') {
        p->bad_node_address |= strcmp(name, "node") == 0;
        return ERR_OK;
    }
    if (conf_parse_setting(p, name, value) != ERR_OK && p->named == NULL)
        record_skipped_setting(p, name);
    return p->err;
}

/* Trims spaces and tabs at both ends, and the '\r' of a CRLF line ending. */
static void trim(const char **line, size_t *len)
{
    while (*len > 0 && (**line == ' ' || **line == '\t')) {
        ++*line;
        --*len;
    }
    while (*len > 0 && strchr(" \t\r", (*line)[*len - 1]) != NULL &&
           (*line)[*len - 1] != '\0')
        --*len;
}

static enum err check_bytes(struct conf_parse *p, const char *line, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        unsigned char byte = (unsigned char)line[i];

        if (byte == '\r')
            return conf_refuse(
                p, p->line, ERR_MALFORMED,
                "carriage return inside the line: save the file with Unix line endings");
        if ((byte < 0x20 && byte != '\t') || byte == 0x7f)
            return conf_refuse(p, p->line, ERR_MALFORMED,
                               "invalid control character 0x%02x", byte);
    }
    if (len > CONF_LINE_MAX)
        return conf_refuse(p, p->line, ERR_TOO_LONG,
                           "line is %zu bytes long: expected at most %d", len,
                           CONF_LINE_MAX);
    return ERR_OK;
}

static enum err read_line(struct conf_parse *p, const char *from, size_t len)
{
    char text[CONF_LINE_MAX + 1];
    const char *line;

    trim(&from, &len);
    if (check_bytes(p, from, len) != ERR_OK) {
        if (*from == '[')
            p->section = "";
        return p->err;
    }
    memcpy(text, from, len);
    text[len] = '\0';
    line = lenient_skip_spaces(text);
    if (*line == '\0' || *line == '#' || *line == ';')
        return ERR_OK;
    if (*line != '[')
        return read_setting(p, line);
    if (begin_section(p, line) != ERR_OK)
        p->section = "";
    return p->err;
}

enum err conf_read_lines(struct conf_parse *p, const char *text, size_t len)
{
    const char *end = text + len;

    if (lenient_is_utf16(text, len))
        return conf_refuse(p, 1, ERR_MALFORMED,
                           "the file is UTF-16: save it as UTF-8, with the same name");
    while (conf_can_continue(p) && text < end) {
        const char *line = text, *newline = memchr(line, '\n', (size_t)(end - line));

        p->line++;
        text = newline != NULL ? newline + 1 : end;
        read_line(p, line, (size_t)((newline != NULL ? newline : end) - line));
    }
    return p->err;
}
