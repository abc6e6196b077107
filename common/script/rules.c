#include "common/script/rules.h"

#include <string.h>

#include "common/agi/agi.h"
#include "common/text/name.h"

enum err rule_text(struct compiler *c, const struct word *w, const char *what, char *out,
                   size_t size)
{
    const char *text;
    size_t len;

    if (!word_fixed(w, &text, &len))
        return compiler_refuse(c, ERR_MALFORMED, "%s must be a literal, without ${...}",
                               what);
    if (len >= size)
        return compiler_refuse(c, ERR_TOO_LONG, "%s must be at most %zu bytes", what,
                               size - 1);
    memcpy(out, text, len);
    out[len] = '\0';
    return ERR_OK;
}

enum err rule_number(struct compiler *c, const struct word *w, const char *what,
                     int64_t least, int64_t most, int64_t *number)
{
    char text[32];
    enum err err = rule_text(c, w, what, text, sizeof text);

    if (err != ERR_OK)
        return err;
    if (!agi_number(text, strlen(text), number) || *number < least || *number > most)
        return compiler_refuse(c, ERR_RANGE,
                               "%s is \"%s\": expected a number from %lld to %lld", what,
                               text, (long long)least, (long long)most);
    return ERR_OK;
}

enum err rule_duration(struct compiler *c, const struct word *w, unsigned *ms)
{
    char text[32];
    enum err err = rule_text(c, w, "the duration", text, sizeof text);

    if (err != ERR_OK)
        return err;
    err = conf_duration(text, ms);
    if (err == ERR_RANGE)
        return compiler_refuse(c, err, "%s is too long: expected at most %s", text,
                               CONF_DURATION_MOST);
    if (err != ERR_OK)
        return compiler_refuse(
            c, ERR_MALFORMED,
            "\"%s\" is not a duration: expected a number and ms, s, m or h, such as "
            "500ms or 3s",
            text);
    return ERR_OK;
}

static bool is_key(char k)
{
    return k != '\0' && strchr("0123456789*#ABCD", k) != NULL;
}

enum err rule_keys(struct compiler *c, const struct word *w, const char *what,
                   char out[RULE_KEYS_SIZE])
{
    char text[32];
    size_t len = 0;
    enum err err = rule_text(c, w, what, text, sizeof text);

    if (err != ERR_OK)
        return err;
    for (const char *at = text; *at != '\0';) {
        char first = *at++, last = first;
        if (*at == '-' && at[1] != '\0') {
            last = at[1];
            at += 2;
        }
        if (!is_key(first) || !is_key(last) || first > last || last - first > 9)
            return compiler_refuse(
                c, ERR_MALFORMED,
                "%s \"%s\": expected keys from 0123456789*#ABCD, or a range such as 1-9",
                what, text);
        for (char k = first; k <= last; k++) {
            if (is_key(k) && memchr(out, k, len) == NULL)
                out[len++] = k;
        }
    }
    out[len] = '\0';
    return ERR_OK;
}

/* A text piece of a name: what of it is time becomes pieces of its own. */
static enum err name_text(struct compiler *c, const char *what,
                          const struct script_piece *text, struct draft *out)
{
    for (size_t i = 0; i < text->len; i++) {
        char byte = text->text[i], code = i + 1 < text->len ? text->text[i + 1] : '\0';
        if (byte == '%' && script_time_code(code)) {
            draft_piece(out, &(struct script_piece){.from = SCRIPT_TIME, .code = code});
            i++;
        } else if (byte == '%') {
            return compiler_refuse(c, ERR_MALFORMED,
                                   "%% in %s: expected %%Y, %%m, %%d, %%H or %%M", what);
        } else if (!name_valid(&byte, 1)) {
            return compiler_refuse(
                c, ERR_MALFORMED,
                "%s may contain only letters, digits and ._- (and %%Y %%m %%d %%H "
                "%%M, ${...})",
                what);
        } else {
            draft_text(out, &byte, 1);
        }
    }
    return ERR_OK;
}

enum err rule_name(struct compiler *c, const char *what, const struct draft *word,
                   struct script_text *out)
{
    struct draft name;

    name.count = name.len = 0;
    for (size_t i = 0; i < word->count; i++) {
        enum err err = ERR_OK;
        if (word->piece[i].from == SCRIPT_TEXT)
            err = name_text(c, what, &word->piece[i], &name);
        else
            draft_piece(&name, &word->piece[i]);
        if (err != ERR_OK)
            return err;
    }
    if (name.count == 0)
        return compiler_refuse(c, ERR_MALFORMED, "%s cannot be empty", what);
    if (name.len > NAME_MAX_BYTES)
        return compiler_refuse(c, ERR_TOO_LONG, "%s must be at most %d bytes", what,
                               NAME_MAX_BYTES);
    return draft_keep(c, &name, out);
}
