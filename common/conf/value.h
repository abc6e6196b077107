/* common/conf/value.h: the values of tally.conf as text and back: numbers with units, addresses,
 * networks. Pure but for the names of network interfaces. */
#ifndef COMMON_CONF_VALUE_H
#define COMMON_CONF_VALUE_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/conf/conf.h"

/* Largest first; the last one has factor 1, and the empty name where a bare number will do. */
struct value_unit {
    const char *name;
    uint64_t factor;
    const char
        *also; /* other names, with a blank before each and behind the last; or NULL */
};

extern const struct value_unit value_plain[1];      /* "12" */
extern const struct value_unit value_time_units[6]; /* weeks to milliseconds, in ms */
/* The units in which durations are printed: up to days, and up to hours. */
#define value_period   (value_time_units + 1)
#define value_duration (value_time_units + 2)
extern const struct value_unit value_size[4]; /* "100", "64k", "16m", "1g", in bytes */

enum { VALUE_NUMBER_SIZE = 32, VALUE_ADDRESS_SIZE = 64 }; /* bytes, with the NUL */

/* Digits and a unit, in any letter case and with or without a blank between: "10s", "10 S", "64 MB".
 * Errors: ERR_MALFORMED, ERR_RANGE (above UINT64_MAX). */
enum err value_number_parse(const char *text, const struct value_unit *units,
                            uint64_t *v);
/* Parses a duration: "500ms", "3s", "10m", "2h", "30d" or "2w". Errors: as above. */
enum err value_duration_parse(const char *text, uint64_t *ms);
/* In the largest unit of which it is a whole number. */
void value_number_format(uint64_t v, const struct value_unit *units,
                         char out[VALUE_NUMBER_SIZE]);

/* "127.0.0.1:4573", "[::1]:4573", "[fe80::1%eth0]:4573". Does not touch listen->line.
 * Errors: ERR_MALFORMED, ERR_RANGE (a port that is not 1 to 65535). */
enum err value_listen_parse(const char *text, struct conf_listen *listen);
/* "/run/tally/agi": the absolute path of a UNIX socket. Does not touch listen->line.
 * Errors: ERR_MALFORMED, ERR_TOO_LONG (above CONF_SOCKET_MAX bytes). */
enum err value_socket_parse(const char *text, struct conf_listen *listen);

/* True if the text, of len bytes, is an IPv6 address without the brackets that a port needs: "::1:4573". "http://" may
 * stand before it. */
bool value_lacks_brackets(const char *text, size_t len);

/* "192.0.2.7:4574", "[2001:db8::7]:4574", "node-b.example.net:4574": whether it has that form. Nothing is
 * resolved. Errors: ERR_MALFORMED, ERR_RANGE (a port that is not 1 to 65535). */
enum err value_endpoint_check(const char *text);

/* Where tally-agi reaches a node, in full: "192.0.2.7" and "agi://192.0.2.7/" become "192.0.2.7:4573"; a socket's path stays.
 * Errors: ERR_MALFORMED, ERR_RANGE (a port that is not 1 to 65535). */
enum err value_node_parse(const char *text, char address[CONF_ADDRESS_MAX + 1]);

/* The endpoint of an etcd in full, in small letters: "10.0.0.1" becomes "http://10.0.0.1:2379". A slash at its end is dropped.
 * `text` has len bytes. Errors: ERR_MALFORMED, ERR_RANGE (a port that is not 1 to 65535), ERR_TOO_LONG. */
enum err value_url_parse(const char *text, size_t len, char url[CONF_ENDPOINT_MAX + 1]);

/* "/tally": a slash first, none last, no blanks, at most CONF_PREFIX_MAX bytes. */
bool value_prefix_valid(const char *text);

/* "votes.example.org": a name as browsers send it to a web server, without a port. `word` has len bytes. */
bool value_host_valid(const char *word, size_t len);
/* "https://www.example.org", "*.example.org:8080": sites as a Content-Security-Policy names them, without a path. */
bool value_site_valid(const char *word, size_t len);

/* "song-1", or "song-*" for all counters whose names begin so. `word` has len bytes. */
bool value_shown_valid(const char *word, size_t len);

/* Words with blanks or commas between them, written with one blank instead. A slash at the end of a word is dropped, because
 * addresses are often copied with it. `out` needs as much room as the text. Returns false if a word is not valid. */
bool value_words(const char *text, bool (*valid)(const char *word, size_t len),
                 char *out);

/* "yes", "on", "true" and "1", or "no", "off", "false" and "0", as in Asterisk's files. Returns false for anything else. */
bool value_switch_parse(const char *text, bool *on);

/* "10.0.0.0/8", "192.0.2.7", "2001:db8::/32", "any". Does not touch network->line.
 * Errors: ERR_MALFORMED; ERR_RANGE where bits are set beyond the prefix, or the prefix is too long. */
enum err value_network_parse(const char *text, struct conf_network *network);
void value_network_format(const struct conf_network *network,
                          char out[VALUE_ADDRESS_SIZE]);

/* Formats an IP address without a port; an IPv4-mapped one is written as plain IPv4. */
void value_ip_format(const struct in6_addr *addr, char out[INET6_ADDRSTRLEN]);
/* Returns true for ::1 and for IPv4-mapped addresses in 127.0.0.0/8. */
bool value_ip_is_loopback(const struct in6_addr *addr);

#endif
