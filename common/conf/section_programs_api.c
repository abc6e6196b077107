/* common/conf/section_programs_api.c: The [programs] section of tally.conf, which gives local
 * API clients access to the node. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/conf/parse.h"

static const struct conf_type type_socket = {
    .expected = "a UNIX socket path of at most 107 bytes",
    .parse = conf_parse_path,
};

static const char *const notes_names[] = {
    [CONF_NOTES_NO] = "no", [CONF_NOTES_READ] = "read", [CONF_NOTES_WRITE] = "write"};

static enum err parse_notes(struct conf_parse *p, void *field, const char *text)
{
    (void)p;
    for (unsigned i = 0; i < sizeof notes_names / sizeof *notes_names; i++)
        if (strcasecmp(text, notes_names[i]) == 0) {
            *(enum conf_notes *)field = (enum conf_notes)i;
            return ERR_OK;
        }
    return ERR_MALFORMED;
}

static void print_notes(const void *field, char out[CONF_TEXT_SIZE])
{
    snprintf(out, CONF_TEXT_SIZE, "%s", notes_names[*(const enum conf_notes *)field]);
}

static const struct conf_type type_notes = {
    .expected = "no, read or write",
    .parse = parse_notes,
    .print = print_notes,
};

static const struct conf_setting settings[] = {
    {"programs", "group", &conf_type_name, FIELD(programs.group), 0, 32, ""},
    {"programs", "socket", &type_socket, FIELD(programs.socket), 0, CONF_SOCKET_MAX,
     NULL},
    {"programs", "notes", &type_notes, FIELD(programs.notes), 0, 0, "no"},
};
const struct conf_table conf_programs_table = {CONF_TABLE(settings)};

/* Sets the default socket path, /run/NAME/GROUP/socket, or "" if that is not possible.
 * NAME is the last component of the state directory: each node on a host has its own, and
 * its systemd unit creates /run/NAME. */
static void set_default_socket(const char *state_dir, struct conf_programs *programs)
{
    const char *end = state_dir + strlen(state_dir), *name;

    while (end > state_dir && end[-1] == '/')
        end--;
    name = end;
    while (name > state_dir && name[-1] != '/')
        name--;
    if (snprintf(programs->socket, sizeof programs->socket, "/run/%.*s/%s/socket",
                 (int)(end - name), name,
                 programs->group) >= (int)sizeof programs->socket ||
        name == end)
        programs->socket[0] = '\0';
}

enum err conf_check_programs(struct conf_parse *p)
{
    struct conf_programs *programs = &p->conf->programs;
    unsigned line = conf_line_of(p->conf, "programs", "socket");
    size_t len = strlen(programs->socket);

    if (programs->group[0] == '\0' && len > 0)
        return conf_refuse(
            p, line, ERR_MALFORMED,
            "socket = %s: requires group = NAME, the group allowed to use the socket",
            programs->socket);
    if (programs->group[0] == '\0')
        return ERR_OK;
    if (len == 0)
        set_default_socket(p->conf->state_dir, programs);
    if (programs->socket[0] == '\0')
        return conf_refuse(
            p, conf_line_of(p->conf, "programs", "group"), ERR_RANGE,
            "set socket = PATH: cannot derive a path of at most %d bytes from the "
            "state directory",
            CONF_SOCKET_MAX);
    if (len > 0 && programs->socket[len - 1] == '/')
        return conf_refuse(p, line, ERR_MALFORMED,
                           "socket = %s: this is a directory: append a file name",
                           programs->socket);
    return ERR_OK;
}
