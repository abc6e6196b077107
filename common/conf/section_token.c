#include "common/conf/section_token.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "common/conf/parse.h"
#include "common/text/lenient_conf_lexer.h"

const char *const conf_right_names[CONF_RIGHTS] = {"count", "read", "write", "history",
                                                   "correct"};

/* ---- parsing ---- */

static enum err begin_token(struct conf_parse *p, const char *name)
{
    struct conf_tokens *tokens = &p->conf->tokens;
    struct conf_token *token = &tokens->token[tokens->count];

    for (const struct conf_token *other = tokens->token; other < token; other++)
        if (strcmp(other->name, name) == 0)
            return conf_refuse_duplicate_section(p, name, other->line);
    if (tokens->count == CONF_TOKENS_MAX)
        return conf_refuse(p, p->line, ERR_TOO_LONG, "more than %d tokens",
                           CONF_TOKENS_MAX);
    tokens->count++;
    token->line = p->line;
    token->first = token->end = tokens->grant_count;
    snprintf(token->name, sizeof token->name, "%s", name);
    return ERR_OK;
}

/* The errors do not quote the value, which may be a secret that was pasted by mistake. */
static enum err parse_hash(struct conf_parse *p, struct conf_token *token,
                           const char *text)
{
    if (token->hash_line != 0)
        return conf_refuse_duplicate(p, "hash", token->hash_line);
    token->hash_line = p->line;
    if (strlen(text) != 2 * sizeof token->hash ||
        sodium_hex2bin(token->hash, sizeof token->hash, text, strlen(text), NULL, NULL,
                       NULL) != 0)
        return conf_refuse(p, p->line, ERR_MALFORMED,
                           "hash: expected the 64 hexadecimal digits that tallyctl token "
                           "prints, not the secret");
    for (const struct conf_token *other = p->conf->tokens.token; other < token; other++)
        if (memcmp(other->hash, token->hash, sizeof token->hash) == 0)
            return conf_refuse(p, p->line, ERR_EXISTS,
                               "hash: already used by token %s on line %u", other->name,
                               other->hash_line);
    return ERR_OK;
}

static enum err parse_grants(struct conf_parse *p, struct conf_token *token,
                             enum conf_right right, const char *text)
{
    struct conf_tokens *tokens = &p->conf->tokens;
    const char *word;
    size_t len;

    while ((word = conf_next_word(&text, &len)) != NULL) {
        struct conf_grant *grant = &tokens->grant[tokens->grant_count];

        if (!value_shown_valid(word, len))
            return conf_refuse(
                p, p->line, ERR_MALFORMED,
                "%s = %.*s: expected names, or prefixes followed by *, such as tickets-*",
                conf_right_names[right], (int)len, word);
        if (tokens->grant_count == CONF_GRANTS_MAX)
            return conf_refuse(p, p->line, ERR_TOO_LONG,
                               "more than %d names and patterns in all tokens",
                               CONF_GRANTS_MAX);
        *grant = (struct conf_grant){
            .is_prefix = word[len - 1] == '*', .right = right, .line = p->line};
        memcpy(grant->stem, word, len - grant->is_prefix);
        token->end = ++tokens->grant_count;
    }
    return ERR_OK;
}

static enum err parse_nodes(struct conf_parse *p, struct conf_token *token,
                            const char *text)
{
    if (token->nodes_line != 0)
        return conf_refuse_duplicate(p, "nodes", token->nodes_line);
    token->nodes_line = p->line;
    token->reads_nodes = strcmp(text, "read") == 0;
    if (!token->reads_nodes && strcmp(text, "no") != 0)
        return conf_refuse(p, p->line, ERR_MALFORMED, "nodes = %s: expected no or read",
                           text);
    return ERR_OK;
}

static enum err parse_line(struct conf_parse *p, const char *name, const char *text)
{
    struct conf_token *token = &p->conf->tokens.token[p->conf->tokens.count - 1];
    char value[CONF_LINE_MAX + 1];

    lenient_value(text, value);
    if (strcmp(name, "hash") == 0)
        return parse_hash(p, token, value);
    if (strcmp(name, "nodes") == 0)
        return parse_nodes(p, token, value);
    for (enum conf_right right = 0; right < CONF_RIGHTS; right++)
        if (strcmp(name, conf_right_names[right]) == 0)
            return parse_grants(p, token, right, value);
    return conf_refuse(p, p->line, ERR_MALFORMED,
                       "[%s] has no setting named '%s': expected hash, count, read, "
                       "write, history, correct or nodes",
                       p->section, name);
}

static void each_token(const struct conf *conf, conf_found *found, void *user)
{
    char section[sizeof "token " + CONF_TOKEN_NAME_MAX], text[NAME_MAX_BYTES + 2];

    for (size_t i = 0; i < conf->tokens.count; i++) {
        const struct conf_token *token = &conf->tokens.token[i];

        snprintf(section, sizeof section, "token %s", token->name);
        sodium_bin2hex(text, sizeof text, token->hash, sizeof token->hash);
        found(user, &(struct conf_value){section, "hash", text, token->hash_line});
        if (token->nodes_line != 0)
            found(user, &(struct conf_value){section, "nodes",
                                             token->reads_nodes ? "read" : "no",
                                             token->nodes_line});
        for (size_t g = token->first; g < token->end; g++) {
            const struct conf_grant *grant = &conf->tokens.grant[g];

            snprintf(text, sizeof text, "%s%s", grant->stem, grant->is_prefix ? "*" : "");
            found(user, &(struct conf_value){section, conf_right_names[grant->right],
                                             text, grant->line});
        }
    }
}

const struct conf_named_section conf_named_token = {"token", " and ._-", begin_token,
                                                    parse_line, each_token};

enum err conf_check_tokens(struct conf_parse *p)
{
    for (size_t i = 0; i < p->conf->tokens.count; i++) {
        const struct conf_token *token = &p->conf->tokens.token[i];

        if (token->hash_line == 0)
            return conf_refuse(p, token->line, ERR_MALFORMED,
                               "[token %s] has no hash: tallyctl token %s prints one",
                               token->name, token->name);
        if (token->first == token->end && !token->reads_nodes)
            conf_warn(p, token->line,
                      "[token %s] has no rights: list names after count, read or write",
                      token->name);
    }
    return ERR_OK;
}

/* ---- lookups ---- */

void conf_token_hash(const char *secret, uint8_t hash[CONF_TOKEN_HASH_BYTES])
{
    crypto_hash_sha256(hash, (const unsigned char *)secret, strlen(secret));
}

const struct conf_token *conf_token_find(const struct conf_tokens *tokens,
                                         const char *secret)
{
    uint8_t hash[CONF_TOKEN_HASH_BYTES];

    conf_token_hash(secret, hash);
    for (size_t i = 0; i < tokens->count && *secret != '\0'; i++)
        if (crypto_verify_32(hash, tokens->token[i].hash) == 0)
            return &tokens->token[i];
    return NULL;
}

bool conf_token_allows(const struct conf_tokens *tokens, const struct conf_token *token,
                       enum conf_right right, const char *name, size_t len)
{
    for (size_t i = token->first; i < token->end; i++) {
        const struct conf_grant *grant = &tokens->grant[i];
        const size_t stem_len = strlen(grant->stem);

        if (grant->right == right &&
            (grant->is_prefix ? len >= stem_len : len == stem_len) &&
            memcmp(name, grant->stem, stem_len) == 0)
            return true;
    }
    return false;
}

const char *conf_token_next_readable(const struct conf_tokens *tokens,
                                     const struct conf_token *token, const char *name,
                                     size_t len)
{
    const char *next = NULL;

    for (size_t i = token->first; i < token->end; i++) {
        const char *stem = tokens->grant[i].stem;
        const int order = strncmp(stem, name, len);

        if (tokens->grant[i].right == CONF_RIGHT_READ &&
            (order > 0 || (order == 0 && strlen(stem) > len)) &&
            (next == NULL || strcmp(stem, next) < 0))
            next = stem;
    }
    return next;
}
