/* common/conf/section_peer.c: The [peer NAME] sections of tally.conf. */
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/conf/parse.h"
#include "common/text/lenient_conf_lexer.h"

static enum err begin_peer(struct conf_parse *p, const char *name)
{
    struct conf *conf = p->conf;
    struct conf_peer *peer;

    for (size_t i = 0; i < conf->peer_count; i++)
        if (strcmp(conf->peers[i].name, name) == 0)
            return conf_refuse_duplicate_section(p, name, conf->peers[i].line);
    if (conf->peer_count == CONF_MEMBERS_MAX)
        return conf_refuse(p, p->line, ERR_TOO_LONG,
                           "more than %d peers, including those with address = none",
                           CONF_MEMBERS_MAX);
    peer = &conf->peers[conf->peer_count++];
    peer->line = p->line;
    memcpy(peer->name, name, strlen(name));
    return ERR_OK;
}

static enum err parse_key(struct conf_parse *p, struct conf_peer *peer, const char *text)
{
    size_t bytes;

    if (p->keyless)
        return ERR_OK;
    if (strlen(text) != (size_t)2 * CONF_KEY_BYTES ||
        sodium_hex2bin(peer->key, sizeof peer->key, text, (size_t)2 * CONF_KEY_BYTES,
                       NULL, &bytes, NULL) != 0 ||
        bytes != CONF_KEY_BYTES)
        return conf_refuse(
            p, p->line, ERR_MALFORMED,
            "key = %s: expected the 64 hexadecimal digits that tallyd -k prints on "
            "that node",
            text);
    if (crypto_core_ed25519_is_valid_point(peer->key) == 0)
        return conf_refuse(p, p->line, ERR_MALFORMED,
                           "key = %s: not a valid public key: a digit is wrong", text);
    for (const struct conf_peer *other = p->conf->peers; other < peer; other++)
        if (memcmp(other->key, peer->key, sizeof peer->key) == 0)
            return conf_refuse(p, p->line, ERR_EXISTS,
                               "key = %s: already used by peer %s on line %u", text,
                               other->name, other->key_line);
    return ERR_OK;
}

static enum err parse_address(struct conf_parse *p, struct conf_peer *peer,
                              const char *text)
{
    enum err err;

    peer->gone = strcasecmp(text, "none") == 0;
    if (peer->gone) {
        strcpy(peer->address, "none");
        return ERR_OK;
    }
    err = value_endpoint_check(text);
    if (err != ERR_OK)
        return conf_refuse_address(
            p, err, "address", text,
            "a host and a port from 1 to 65535, such as 192.0.2.7:4574, "
            "[2001:db8::7]:4574 or node-b.example.net:4574, or none for a removed node");
    if (strncmp(text, "0.0.0.0:", 8) == 0 || strncmp(text, "[::]:", 5) == 0)
        return conf_refuse(
            p, p->line, ERR_MALFORMED,
            "address = %s: this is a wildcard address: expected the address at "
            "which other nodes reach peer %s",
            text, peer->name);
    for (const struct conf_peer *other = p->conf->peers; other < peer; other++)
        if (strcmp(other->address, text) == 0)
            return conf_refuse(p, p->line, ERR_EXISTS,
                               "address = %s: already used by peer %s on line %u", text,
                               other->name, other->address_line);
    memcpy(peer->address, text, strlen(text) + 1);
    return ERR_OK;
}

static enum err parse_line(struct conf_parse *p, const char *name, const char *text)
{
    struct conf_peer *peer = &p->conf->peers[p->conf->peer_count - 1];
    bool is_key = strcmp(name, "key") == 0;
    unsigned *line = is_key ? &peer->key_line : &peer->address_line;
    char value[CONF_LINE_MAX + 1];

    if (!is_key && strcmp(name, "address") != 0)
        return conf_refuse(p, p->line, ERR_MALFORMED,
                           "[%s] has no setting named '%s': expected address or key",
                           p->section, name);
    if (*line != 0)
        return conf_refuse_duplicate(p, name, *line);
    *line = p->line;
    lenient_value(text, value);
    return is_key ? parse_key(p, peer, value) : parse_address(p, peer, value);
}

static void each_peer(const struct conf *conf, conf_found *found, void *user)
{
    char section[sizeof "peer " + CONF_PEER_NAME_MAX], key[2 * CONF_KEY_BYTES + 1];

    for (size_t i = 0; i < conf->peer_count; i++) {
        const struct conf_peer *peer = &conf->peers[i];

        snprintf(section, sizeof section, "peer %s", peer->name);
        sodium_bin2hex(key, sizeof key, peer->key, sizeof peer->key);
        found(user, &(struct conf_value){section, "address", peer->address,
                                         peer->address_line});
        found(user, &(struct conf_value){section, "key", key, peer->key_line});
    }
}

const struct conf_named_section conf_named_peer = {"peer", " and ._-", begin_peer,
                                                   parse_line, each_peer};

static enum err check_peer_count(struct conf_parse *p)
{
    const struct conf *conf = p->conf;
    size_t count = 0;

    for (size_t i = 0; i < conf->peer_count; i++) {
        count += !conf->peers[i].gone;
        if (count > CONF_PEERS_MAX)
            return conf_refuse(p, conf->peers[i].line, ERR_TOO_LONG, "more than %d peers",
                               CONF_PEERS_MAX);
    }
    return ERR_OK;
}

enum err conf_check_peers(struct conf_parse *p)
{
    const struct conf *conf = p->conf;

    if (check_peer_count(p) != ERR_OK)
        return p->err;
    for (size_t i = 0; i < conf->peer_count; i++) {
        const struct conf_peer *peer = &conf->peers[i];

        if (peer->address_line == 0)
            return conf_refuse(p, peer->line, ERR_MALFORMED,
                               "[peer %s] has no address = HOST:PORT", peer->name);
        if (peer->key_line == 0 && !p->keyless)
            return conf_refuse(p, peer->line, ERR_MALFORMED,
                               "[peer %s] has no key: tallyd -k prints it on that node",
                               peer->name);
    }
    if (conf->peer_count > 0 && conf->peer_listen[0] == '\0')
        return conf_refuse(
            p, conf->peers[0].line, ERR_MALFORMED,
            "[peer %s]: a node with peers needs peer-listen = ADDRESS:PORT in "
            "[node], for them to connect to",
            conf->peers[0].name);
    return ERR_OK;
}
