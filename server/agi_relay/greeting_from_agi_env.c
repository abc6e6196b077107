#include "server/agi_relay/greeting_from_agi_env.h"

#include <stdio.h>
#include <string.h>

#include "common/agi/agi.h"

static const char network[] = "agi_network: yes\n",
                  script[] = "agi_network_script: ", request[] = "agi_request: agi://",
                  argument[] = "agi_arg_";

enum { ARGUMENT_MAX = sizeof "agi_arg_18446744073709551615: \n" };

size_t greeting_end(const char *text, size_t len)
{
    size_t scanned = 0;
    const char *end = agi_env_end(text, len, &scanned);

    return end != NULL ? (size_t)(end - text) : 0;
}

size_t greeting_size(size_t len, const struct greeting_args *args)
{
    size_t size =
        len + sizeof network + sizeof script + sizeof request + strlen(args->host) + 3;

    for (size_t i = 0; i < args->count; i++)
        size += 2 * strlen(args->words[i]) + ARGUMENT_MAX;
    return size;
}

static char *put(char *out, const char *text)
{
    return stpcpy(out, text);
}

/* Appends `word` and a newline. Newlines inside the word become spaces, so that it cannot
 * inject a line. */
static char *put_word(char *out, const char *word)
{
    char *at = stpcpy(out, word);

    for (char *end = strchr(out, '\n'); end != NULL; end = strchr(end, '\n'))
        *end = ' ';
    *at++ = '\n';
    return at;
}

static bool starts_with(const char *line, size_t len, const char *prefix)
{
    return len >= strlen(prefix) && memcmp(line, prefix, strlen(prefix)) == 0;
}

static bool is_replaced(const char *line, size_t len)
{
    return starts_with(line, len, "agi_network") ||
           starts_with(line, len, "agi_request:") || starts_with(line, len, argument);
}

static char *put_request(char *out, const struct greeting_args *args)
{
    const char *path = args->count > 0 ? args->words[0] : "";

    path += *path == '/';
    out = put(out, network);
    if (*path != '\0')
        out = put_word(put(out, script), path);
    out = put(put(put(out, request), args->host), "/");
    return put_word(out, path);
}

size_t greeting_write(const char *text, size_t len, const struct greeting_args *args,
                      char *out)
{
    char *at = put_request(out, args);

    while (len > 1) { /* Stop at the final empty line. */
        size_t line = (size_t)((const char *)memchr(text, '\n', len) - text) + 1;

        if (!is_replaced(text, line)) {
            memcpy(at, text, line);
            at += line;
        }
        text += line;
        len -= line;
    }
    for (size_t i = 1; i < args->count; i++) {
        at += sprintf(at, "%s%zu: ", argument, i);
        at = put_word(at, args->words[i]);
    }
    *at++ = '\n';
    return (size_t)(at - out);
}
