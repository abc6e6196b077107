#include "common/conf/value.h"

#include <arpa/inet.h>
#include <assert.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/un.h>

#include "common/text/decimal.h"
#include "common/text/name.h"

const struct value_unit value_plain[1] = {{"", 1, NULL}};
const struct value_unit value_time_units[6] = {
    {"w", 604800000, " week weeks "},
    {"d", 86400000, " day days "},
    {"h", 3600000, " hr hrs hour hours "},
    {"m", 60000, " min mins minute minutes "},
    {"s", 1000, " sec secs second seconds "},
    {"ms", 1, " msec msecs millisecond milliseconds "}};
const struct value_unit value_size[4] = {{"g", 1 << 30, " gb gib "},
                                         {"m", 1 << 20, " mb mib "},
                                         {"k", 1 << 10, " kb kib "},
                                         {"", 1, " b byte bytes "}};

static bool unit_has_name(const struct value_unit *unit, const char *name)
{
    char word[16];

    if (strcasecmp(name, unit->name) == 0)
        return true;
    if (unit->also == NULL || strchr(name, ' ') != NULL ||
        snprintf(word, sizeof word, " %s ", name) >= (int)sizeof word)
        return false;
    return strcasestr(unit->also, word) != NULL;
}

enum err value_number_parse(const char *text, const struct value_unit *units, uint64_t *v)
{
    const size_t digits = strspn(text, "0123456789");

    if (!decimal_parse(text, digits, UINT64_MAX, v))
        return digits == 0 ? ERR_MALFORMED : ERR_RANGE;
    text += digits;
    if (*text == ' ' && text[1] != '\0')
        text++;
    for (;; units++) {
        if (unit_has_name(units, text))
            return __builtin_mul_overflow(*v, units->factor, v) ? ERR_RANGE : ERR_OK;
        if (units->factor == 1)
            return ERR_MALFORMED;
    }
}

enum err value_duration_parse(const char *text, uint64_t *ms)
{
    return value_number_parse(text, value_time_units, ms);
}

void value_number_format(uint64_t v, const struct value_unit *units,
                         char out[VALUE_NUMBER_SIZE])
{
    while (v < units->factor || v % units->factor != 0) {
        if (units->factor == 1)
            break;
        units++;
    }
    snprintf(out, VALUE_NUMBER_SIZE, "%llu%s", (unsigned long long)(v / units->factor),
             units->name);
}

static enum err port_parse(const char *text, in_port_t *port)
{
    uint64_t v;
    enum err err = value_number_parse(text, value_plain, &v);

    if (err != ERR_OK)
        return err;
    if (v < 1 || v > UINT16_MAX)
        return ERR_RANGE;
    *port = htons((uint16_t)v);
    return ERR_OK;
}

static enum err listen_parse_4(const char *host, in_port_t port,
                               struct conf_listen *listen)
{
    struct sockaddr_in *in = (struct sockaddr_in *)&listen->addr;

    *in = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = port};
    listen->len = sizeof *in;
    return inet_pton(AF_INET, host, &in->sin_addr) == 1 ? ERR_OK : ERR_MALFORMED;
}

/* Writes into host: cuts the interface off. */
static enum err listen_parse_6(char *host, in_port_t port, struct conf_listen *listen)
{
    struct sockaddr_in6 *in = (struct sockaddr_in6 *)&listen->addr;
    char *scope = strchr(host, '%');

    *in = (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = port};
    listen->len = sizeof *in;
    if (scope != NULL) {
        *scope = '\0';
        in->sin6_scope_id = if_nametoindex(scope + 1);
        if (in->sin6_scope_id == 0)
            return ERR_MALFORMED;
    }
    return inet_pton(AF_INET6, host, &in->sin6_addr) == 1 ? ERR_OK : ERR_MALFORMED;
}

enum err value_socket_parse(const char *text, struct conf_listen *listen)
{
    struct sockaddr_un *un = (struct sockaddr_un *)&listen->addr;
    size_t len = strlen(text);

    static_assert(sizeof listen->text <= sizeof un->sun_path, "every text fits");
    if (len >= sizeof listen->text)
        return ERR_TOO_LONG;
    if (text[0] != '/' || text[len - 1] == '/')
        return ERR_MALFORMED;
    memset(&listen->addr, 0, sizeof listen->addr);
    un->sun_family = AF_UNIX;
    memcpy(un->sun_path, text, len + 1);
    memcpy(listen->text, text, len + 1);
    listen->len = sizeof *un;
    return ERR_OK;
}

enum err value_listen_parse(const char *text, struct conf_listen *listen)
{
    char host[sizeof listen->text];
    size_t len = strlen(text);
    char *colon;
    in_port_t port;
    enum err err;

    if (len >= sizeof listen->text)
        return ERR_MALFORMED;
    memset(&listen->addr, 0, sizeof listen->addr);
    memcpy(listen->text, text, len + 1);
    memcpy(host, text, len + 1);
    colon = strrchr(host, ':');
    if (colon == NULL)
        return ERR_MALFORMED;
    *colon = '\0';
    err = port_parse(colon + 1, &port);
    if (err != ERR_OK)
        return err;
    if (host[0] != '[')
        return listen_parse_4(host, port, listen);
    if (colon[-1] != ']')
        return ERR_MALFORMED;
    colon[-1] = '\0';
    return listen_parse_6(host + 1, port, listen);
}

enum { HOST_LABEL_MAX = 63 }; /* bytes, RFC 1035 */

/* Labels of letters, digits and '-', with dots between. What ends in a number is an IPv4 address, or a slip. */
static bool host_name_valid(const char *host)
{
    const char *last = strrchr(host, '.');
    size_t label = 0;

    for (const char *c = host; *c != '\0'; c++) {
        bool digit = *c >= '0' && *c <= '9';
        bool letter = (*c >= 'a' && *c <= 'z') || (*c >= 'A' && *c <= 'Z');

        if (!digit && !letter && !(label > 0 && (*c == '-' || *c == '.')))
            return false;
        label = *c == '.' ? 0 : label + 1;
        if (label > HOST_LABEL_MAX)
            return false;
    }
    last = last != NULL ? last + 1 : host;
    return label > 0 && strspn(last, "0123456789") != strlen(last);
}

enum err value_endpoint_check(const char *text)
{
    char host[CONF_ADDRESS_MAX + 1];
    size_t len = strlen(text);
    struct in6_addr addr;
    in_port_t port;
    char *colon;
    enum err err;

    if (len >= sizeof host)
        return ERR_MALFORMED;
    memcpy(host, text, len + 1);
    colon = strrchr(host, ':');
    if (colon == NULL || colon == host)
        return ERR_MALFORMED;
    *colon = '\0';
    err = port_parse(colon + 1, &port);
    if (err != ERR_OK)
        return err;
    if (host[0] != '[')
        return inet_pton(AF_INET, host, &addr) == 1 || host_name_valid(host)
                   ? ERR_OK
                   : ERR_MALFORMED;
    if (colon[-1] != ']')
        return ERR_MALFORMED;
    colon[-1] = '\0';
    return inet_pton(AF_INET6, host + 1, &addr) == 1 ? ERR_OK : ERR_MALFORMED;
}

enum err value_node_parse(const char *text, char address[CONF_ADDRESS_MAX + 1])
{
    static const char scheme[] = "agi://", port[] = ":4573";
    struct conf_listen path;
    const char *colon;
    size_t len;

    if (*text == '/') {
        memccpy(address, text, '\0', CONF_ADDRESS_MAX + 1);
        return value_socket_parse(text, &path);
    }
    if (strncasecmp(text, scheme, strlen(scheme)) == 0)
        text += strlen(scheme);
    len = strcspn(text, "/");
    if (len + sizeof port > CONF_ADDRESS_MAX + 1 || strlen(text) > len + 1)
        return ERR_MALFORMED;
    memcpy(address, text, len);
    address[len] = '\0';
    colon = strrchr(address, ':');
    if (colon == NULL || (*address == '[' && address[len - 1] == ']'))
        memcpy(address + len, port, sizeof port);
    return value_endpoint_check(address);
}

/* Returns the length of "http://" or "https://", 0 if there is none. */
static size_t scheme_len(const char *text)
{
    if (strncasecmp(text, "http://", 7) == 0)
        return 7;
    return strncasecmp(text, "https://", 8) == 0 ? 8 : 0;
}

bool value_lacks_brackets(const char *text, size_t len)
{
    unsigned colons = 0;

    for (size_t i = scheme_len(text); i < len; i++) {
        colons += text[i] == ':';
        if (strchr("0123456789abcdefABCDEF:.", text[i]) == NULL)
            return false;
    }
    return colons >= 2;
}

static bool has_port(const char *host)
{
    const char *end = host[0] == '[' ? strchr(host, ']') : host;

    return end != NULL && strchr(end, ':') != NULL;
}

enum err value_url_parse(const char *text, size_t len, char url[CONF_ENDPOINT_MAX + 1])
{
    char word[CONF_LINE_MAX + 1];
    size_t scheme;
    int size;

    if (len >= sizeof word)
        return ERR_TOO_LONG;
    memcpy(word, text, len);
    word[len] = '\0';
    scheme = scheme_len(word);
    if (len > scheme && word[len - 1] == '/')
        word[len - 1] = '\0';
    size = snprintf(url, CONF_ENDPOINT_MAX + 1, "%s%s%s", scheme == 0 ? "http://" : "",
                    word, has_port(word + scheme) ? "" : ":2379");
    if (size > CONF_ENDPOINT_MAX)
        return ERR_TOO_LONG;
    for (char *c = url; *c != '\0'; c++)
        if (*c >= 'A' && *c <= 'Z')
            *c = (char)(*c - 'A' + 'a');
    return value_endpoint_check(url + (scheme == 0 ? 7 : scheme));
}

bool value_prefix_valid(const char *text)
{
    size_t len = strlen(text);

    return len > 1 && len <= CONF_PREFIX_MAX && text[0] == '/' && text[len - 1] != '/' &&
           strpbrk(text, " \t") == NULL;
}

static const char host_bytes[] =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";

bool value_host_valid(const char *word, size_t len)
{
    return len > 0 && strspn(word, host_bytes) >= len;
}

bool value_site_valid(const char *word, size_t len)
{
    const char *const end = word + len;
    size_t host;

    word += scheme_len(word);
    word += strncmp(word, "*.", 2) == 0 ? 2 : 0;
    host = strspn(word, host_bytes);
    if (host == 0 || word >= end)
        return false;
    word += host;
    return word >= end || (*word == ':' && end - word > 1 &&
                           strspn(word + 1, "0123456789") >= (size_t)(end - word - 1));
}

bool value_shown_valid(const char *word, size_t len)
{
    bool pattern = len > 0 && word[len - 1] == '*';
    size_t name = pattern ? len - 1 : len;

    static_assert((int)CONF_COUNTER_MAX == (int)NAME_MAX_BYTES, "one limit");
    return name <= NAME_MAX_BYTES && ((pattern && name == 0) || name_valid(word, name));
}

bool value_words(const char *text, bool (*valid)(const char *word, size_t len), char *out)
{
    static const char between[] = " \t,";
    size_t used = 0;

    for (text += strspn(text, between); *text != '\0'; text += strspn(text, between)) {
        size_t whole = strcspn(text, between);
        size_t len = whole - (text[whole - 1] == '/' ? 1 : 0);

        if (!valid(text, len))
            return false;
        if (used > 0)
            out[used++] = ' ';
        memcpy(out + used, text, len);
        used += len;
        text += whole;
    }
    out[used] = '\0';
    return true;
}

bool value_switch_parse(const char *text, bool *on)
{
    static const char *const words[] = {"no",    "yes",  "off", "on",
                                        "false", "true", "0",   "1"};

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strcasecmp(text, words[i]) == 0) {
            *on = i % 2 == 1;
            return true;
        }
    return false;
}

/* Whether no bit stands beyond the first `bits`: "10.1.2.3/8" is more likely a slip than a wish. */
static bool prefix_only(const struct in6_addr *addr, unsigned bits)
{
    for (unsigned i = bits; i < 128; i++)
        if ((addr->s6_addr[i / 8] >> (7 - i % 8) & 1) != 0)
            return false;
    return true;
}

static bool network_address_parse(const char *text, struct conf_network *network)
{
    struct in6_addr *addr = &network->addr;

    if (inet_pton(AF_INET6, text, addr) == 1) {
        network->family = AF_INET6;
        return true;
    }
    *addr = (struct in6_addr){.s6_addr = {[10] = 0xff, [11] = 0xff}};
    network->family = AF_INET;
    return inet_pton(AF_INET, text, addr->s6_addr + 12) == 1;
}

enum err value_network_parse(const char *text, struct conf_network *network)
{
    char address[VALUE_ADDRESS_SIZE];
    size_t len = strcspn(text, "/");
    uint64_t bits;

    if (strcasecmp(text, "any") == 0) {
        network->family = AF_UNSPEC;
        network->addr = in6addr_any;
        network->bits = 0;
        return ERR_OK;
    }
    if (len >= sizeof address)
        return ERR_MALFORMED;
    memcpy(address, text, len);
    address[len] = '\0';
    if (!network_address_parse(address, network))
        return ERR_MALFORMED;
    bits = network->family == AF_INET ? 32 : 128;
    if (text[len] == '/') {
        uint64_t most = bits;
        enum err err = value_number_parse(text + len + 1, value_plain, &bits);

        if (err != ERR_OK)
            return err;
        if (bits > most)
            return ERR_RANGE;
    }
    network->bits = (unsigned)bits + (network->family == AF_INET ? 96 : 0);
    if (IN6_IS_ADDR_V4MAPPED(&network->addr) && network->bits >= 96)
        network->family = AF_INET;
    return prefix_only(&network->addr, network->bits) ? ERR_OK : ERR_RANGE;
}

void value_network_format(const struct conf_network *network,
                          char out[VALUE_ADDRESS_SIZE])
{
    bool four = network->family == AF_INET;
    char address[INET6_ADDRSTRLEN];

    if (network->family == AF_UNSPEC) {
        snprintf(out, VALUE_ADDRESS_SIZE, "any");
        return;
    }
    value_ip_format(&network->addr, address);
    snprintf(out, VALUE_ADDRESS_SIZE, "%s/%u", address, network->bits - (four ? 96 : 0));
}

void value_ip_format(const struct in6_addr *addr, char out[INET6_ADDRSTRLEN])
{
    if (IN6_IS_ADDR_V4MAPPED(addr))
        inet_ntop(AF_INET, &addr->s6_addr[12], out, INET6_ADDRSTRLEN);
    else
        inet_ntop(AF_INET6, addr, out, INET6_ADDRSTRLEN);
}

bool value_ip_is_loopback(const struct in6_addr *addr)
{
    return IN6_IS_ADDR_LOOPBACK(addr) ||
           (IN6_IS_ADDR_V4MAPPED(addr) && addr->s6_addr[12] == 127);
}
