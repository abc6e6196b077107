/* server/agi_relay/greeting_from_agi_env.h: Converts the AGI environment that Asterisk writes to a local
 * program into the greeting that a FastAGI server expects. No I/O.
 * A local program gets `agi_request: tally-agi`, with the script name as its first
 * argument. A FastAGI server gets `agi_network: yes`, the script name as the URL path,
 * and only the remaining arguments. */
#ifndef SERVER_AGI_RELAY_GREETING_FROM_AGI_ENV_H
#define SERVER_AGI_RELAY_GREETING_FROM_AGI_ENV_H
#include <stdbool.h>
#include <stddef.h>

/* The AGI() arguments after "tally-agi": the script name, then the script's arguments.
 * `count` may be 0. */
struct greeting_args {
    char *const *words;
    size_t count;
    const char *host; /* for the URL: the node's HOST:PORT, or "localhost" */
};

/* Returns the length of the AGI environment in `text`, including the empty line that ends
 * it, or 0 if that line has not arrived yet. */
size_t greeting_end(const char *text, size_t len);

/* Returns the buffer size that greeting_write() needs for an environment of `len`
 * bytes. */
size_t greeting_size(size_t len, const struct greeting_args *args);

/* Writes the FastAGI greeting to `out` and returns its length. `text` is Asterisk's
 * environment and `len` its length from greeting_end(). The request and argument lines
 * are rebuilt from `args` instead of being copied, because a caller ID name could inject
 * forged ones. */
size_t greeting_write(const char *text, size_t len, const struct greeting_args *args,
                      char *out);

#endif
