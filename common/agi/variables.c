#include "common/agi/variables.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/text/nearest.h"

/* Write what follows "agi_", in small letters. False if the value is no name of that kind. */
static bool read_name(const struct agi_text *value, char name[NEAREST_WORD_MAX + 1])
{
    size_t len = 0;

    if (value->len <= 4 || value->len > 4 + NEAREST_WORD_MAX ||
        strncasecmp(value->at, "agi_", 4) != 0)
        return false;
    for (size_t i = 4; i < value->len; i++) {
        char c = value->at[i];

        name[len++] = (char)(c >= 'A' && c <= 'Z' ? c | 0x20 : c);
    }
    name[len] = '\0';
    return name[0] >= 'a' && name[0] <= 'z' &&
           strspn(name, "abcdefghijklmnopqrstuvwxyz_0123456789") == len;
}

static bool read_argument(const char *name, uint16_t *index)
{
    int64_t number;

    if (strncmp(name, "arg_", 4) != 0 ||
        !agi_number(name + 4, strlen(name + 4), &number) || number < 1 ||
        number > AGI_ARGS_MAX)
        return false;
    *index = (uint16_t)(number - 1);
    return true;
}

/* The variable that was probably meant: a letter is wrong, or more follows, as in "callerid_num". NULL: none. */
static const char *meant_by(const char *name)
{
    struct nearest near = nearest_to(name);
    const char *meant = NULL;

    near.distance = 2;
    for (enum agi_name n = 0; n < AGI_NAME_COUNT; n++)
        nearest_try(&near, agi_name(n));
    if (near.best != NULL)
        return near.best;
    for (enum agi_name n = 0; n < AGI_NAME_COUNT; n++)
        if (strncmp(name, agi_name(n), strlen(agi_name(n))) == 0 &&
            (meant == NULL || strlen(agi_name(n)) > strlen(meant)))
            meant = agi_name(n);
    return meant;
}

/* True if dialplans may use such a text: "agi_order1042" as an id, and any as a tag. */
static bool may_be_text(const char *option, const char *name)
{
    if (strcasecmp(option, "id") == 0)
        return strpbrk(name, "0123456789") != NULL;
    return strcasecmp(option, "once") != 0 && strcasecmp(option, "vote") != 0;
}

/* True if callers with the same value of this option are one. */
static bool names_somebody(const char *option)
{
    return strcasecmp(option, "once") == 0 || strcasecmp(option, "id") == 0;
}

/* "once=callerid" lacks the agi_. Without this, all callers would be one. */
static const char *meant_without_agi(const char *option, const struct agi_text *value)
{
    if (!names_somebody(option) || value->len == 0)
        return NULL;
    for (enum agi_name n = 0; n < AGI_NAME_COUNT; n++)
        if (strlen(agi_name(n)) == value->len &&
            strncasecmp(value->at, agi_name(n), value->len) == 0)
            return agi_name(n);
    return NULL;
}

struct sent sent_find(const char *option, const struct agi_text *value)
{
    char name[NEAREST_WORD_MAX + 1];
    struct sent sent = {.meant = meant_without_agi(option, value),
                        .index = AGI_NAME_COUNT};
    enum agi_name line;

    if (sent.meant != NULL)
        sent.kind = strcasecmp(option, "once") == 0 ? SENT_MISTAKE : SENT_SAME;
    if (!read_name(value, name))
        return sent;
    line = agi_name_find(name, strlen(name));
    if (line != AGI_NAME_COUNT)
        return (struct sent){.kind = names_somebody(option) && !agi_name_differs(line)
                                         ? SENT_SAME
                                         : SENT_LINE,
                             .index = (uint16_t)line};
    if (read_argument(name, &sent.index)) {
        sent.kind = SENT_ARGUMENT;
        return sent;
    }
    sent.meant = meant_by(name);
    if (sent.meant != NULL || !may_be_text(option, name))
        sent.kind = SENT_MISTAKE;
    return sent;
}

void sent_explain(const struct sent *sent, const char *option,
                  const struct agi_text *value, char why[SENT_WHY_SIZE])
{
    snprintf(why, SENT_WHY_SIZE, "%s=%.*s: %s%s%s%s", option, (int)value->len, value->at,
             sent->kind == SENT_SAME ? "this is the same for all callers"
                                     : "Asterisk sends no such variable",
             sent->meant != NULL ? "; did you mean agi_" : "",
             sent->meant != NULL ? sent->meant : "", sent->meant != NULL ? "?" : "");
}
