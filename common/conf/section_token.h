/* common/conf/section_token.h: The [token NAME] sections of tally.conf: the hashes of the
 * HTTP API's tokens, and the names that each token may use. No I/O. */
#ifndef COMMON_CONF_SECTION_TOKEN_H
#define COMMON_CONF_SECTION_TOKEN_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/text/name.h"

enum {
    CONF_TOKENS_MAX = 64,
    CONF_GRANTS_MAX = 512,      /* names and patterns of all tokens together */
    CONF_TOKEN_NAME_MAX = 32,   /* bytes */
    CONF_TOKEN_HASH_BYTES = 32, /* SHA-256 */
};

/* No right implies another. */
enum conf_right {
    CONF_RIGHT_COUNT,
    CONF_RIGHT_READ,
    CONF_RIGHT_WRITE,
    CONF_RIGHT_HISTORY, /* takes effect only together with CONF_RIGHT_READ */
    CONF_RIGHT_CORRECT,
    CONF_RIGHTS
};
extern const char *const conf_right_names[CONF_RIGHTS];

/* One right on one name, or on all names with a prefix. */
struct conf_grant {
    char stem[NAME_MAX_BYTES + 1]; /* the name, or the prefix without its '*' */
    bool is_prefix;
    enum conf_right right;
    unsigned line;
};

struct conf_token {
    char name[CONF_TOKEN_NAME_MAX + 1];
    uint8_t hash[CONF_TOKEN_HASH_BYTES];
    bool reads_nodes; /* nodes = read: it may see the details of the nodes */
    unsigned line, hash_line, nodes_line;
    size_t first, end; /* its range in conf_tokens.grant */
};

/* This has no pointers, because the master sends it to the state process. */
struct conf_tokens {
    size_t count, grant_count;
    struct conf_token token[CONF_TOKENS_MAX];
    struct conf_grant grant[CONF_GRANTS_MAX];
};

/* Secrets are random and long, so the hash needs neither salt nor stretching. */
void conf_token_hash(const char *secret, uint8_t hash[CONF_TOKEN_HASH_BYTES]);
/* Returns the token with this secret, or NULL. */
const struct conf_token *conf_token_find(const struct conf_tokens *tokens,
                                         const char *secret);
bool conf_token_allows(const struct conf_tokens *tokens, const struct conf_token *token,
                       enum conf_right right, const char *name, size_t len);
/* Returns the start of the next range of readable names after `name`, in byte order, or
 * NULL if there is none. */
const char *conf_token_next_readable(const struct conf_tokens *tokens,
                                     const struct conf_token *token, const char *name,
                                     size_t len);

#endif
