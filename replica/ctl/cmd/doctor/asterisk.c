/* replica/ctl/cmd/doctor/asterisk.c: tallyctl doctor checks the Asterisk on this machine,
 * through its console (asterisk -rx). It places no call, and never connects to the URL,
 * which may belong to another server. */
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/tcp_listener.h"
#include "common/conf/value.h"
#include "replica/ctl/cmd/doctor/freepbx.h"
#include "replica/ctl/cmd/doctor/hidden_hook.h"
#include "replica/ctl/cmd/doctor/open_files.h"
#include "replica/ctl/cmd/doctor/outbound_rules.h"

#define INCLUDE_FILE    "/etc/tally/extensions_tally.conf"
#define WATCHER_CONTEXT "tally-watch"
#define THEN_RELOAD     ", and run: asterisk -rx 'dialplan reload'"

/* Exit codes of sh(1) and timeout(1), whose code after a SIGKILL depends on its version. */
enum { EXIT_TIMED_OUT = 124, EXIT_NOT_FOUND = 127, EXIT_KILLED = 137 };

static const char *const watcher_modules[] = {
    "app_dial",          "app_originate", "app_stack",    "chan_rtp",
    "res_rtp_multicast", "func_cdr",      "func_channel", "func_global",
    "func_logic",        "func_sysinfo",  "func_timeout", NULL};

/* Further modules for tally-request and tally-outbound. */
static const char *const subroutine_modules[] = {
    "app_exec",  "func_callerid", "func_cut", "func_groupcount",
    "func_rand", "func_strings",  NULL};

/* Further modules for the outbound rules, and for those that count minutes or end calls. */
static const char *const rule_modules[] = {"app_playback", "app_verbose",  "func_channel",
                                           "func_logic",   "func_timeout", NULL};
static const char *const freepbx_rule_modules[] = {"func_db", "func_dialplan", NULL};
static const char *const meter_modules[] = {"app_originate",     "chan_rtp",
                                            "res_rtp_multicast", "func_cdr",
                                            "func_hangupcause",  NULL};

/* Runs a console command. Returns the exit code of asterisk, or -1. If that is 0, *output
 * is its output, which the caller frees; otherwise it is NULL. */
static int run_console(const char *command, char **output)
{
    /* The console survives SIGTERM while it waits for a frozen Asterisk. Without
     * --foreground, timeout would kill itself too. */
    static const char script[] =
        "PATH=$PATH:/usr/sbin; cd / && exec timeout --foreground -s KILL 10 "
        "asterisk -nrx \"$0\" </dev/null 2>&1";

    return doctor_capture(script, command, output);
}

static char *show_context(const char *context)
{
    char command[128], *output;

    snprintf(command, sizeof command, "dialplan show %s", context);
    run_console(command, &output);
    return output;
}

/* Returns the rest of the first line that begins with `prefix`, ignoring indentation, or
 * NULL. */
static const char *after_prefix(const char *text, const char *prefix)
{
    for (const char *at = text; at != NULL; at = strchr(at, '\n')) {
        at += strspn(at, " \n");
        if (strncmp(at, prefix, strlen(prefix)) == 0)
            return at + strlen(prefix);
    }
    return NULL;
}

/* ---- the URL ---- */

static bool is_local(const struct sockaddr_storage *address)
{
    struct sockaddr_storage any_port = *address;
    const int fd = socket(address->ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool local;

    /* The port is at the same offset in both families. */
    ((struct sockaddr_in *)&any_port)->sin_port = 0;
    if (fd < 0)
        return false;
    local = bind(fd, (const struct sockaddr *)&any_port, sizeof any_port) == 0;
    close(fd);
    return local;
}

/* Resolves "agi://HOST[:PORT]". Returns NULL if that fails. */
static struct addrinfo *resolve(const char *url)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    char address[CONF_ADDRESS_MAX + 1], *port;
    struct addrinfo *found;

    if (strncmp(url, "agi://", 6) != 0 || strchr(url + 6, '/') != NULL ||
        value_node_parse(url, address) != ERR_OK)
        return NULL;
    port = strrchr(address, ':');
    *port++ = '\0';
    address[strcspn(address, "]")] = '\0';
    return getaddrinfo(address + (address[0] == '['), port, &hints, &found) == 0 ? found
                                                                                 : NULL;
}

static bool node_listens_on(const struct doctor *d,
                            const struct sockaddr_storage *address)
{
    struct tcp_listener found[TCP_LISTENERS_MAX];
    const size_t count = tcp_listeners_at(address, found);

    /* The node's IPv6 sockets accept no IPv4 connections. */
    for (size_t i = 0; i < count; i++)
        if (found[i].family == address->ss_family &&
            tcp_listener_held_by(&found[i], d->processes.master))
            return true;
    return false;
}

static const char url_remedy[] =
    "set TALLY in " INCLUDE_FILE " to agi:// and the address of listen in [fastagi] of "
    "tally.conf" THEN_RELOAD;

/* Reports who takes calls to this address. Returns false if nobody does. */
static bool check_address(struct doctor *d, const char *url,
                          const struct sockaddr_storage *address)
{
    struct tcp_listener found[TCP_LISTENERS_MAX];
    char program[TCP_PROGRAM_SIZE];

    if (!is_local(address))
        doctor_say(d, "asterisk", NULL, "TALLY=%s is on another machine: not checked",
                   url);
    else if (tcp_listeners_at(address, found) == 0)
        return false;
    else if (node_listens_on(d, address) && conf_allows(d->conf, address))
        doctor_say(d, "asterisk", NULL, "TALLY=%s reaches this node", url);
    else if (node_listens_on(d, address))
        doctor_say(
            d, "asterisk",
            "add that address to allow in [fastagi], and run: systemctl reload tally",
            "TALLY=%s reaches this node, which refuses calls from there", url);
    else if (tcp_listener_program(address, program))
        doctor_say(d, "asterisk", url_remedy, "TALLY=%s reaches %s, not this node", url,
                   program);
    else
        doctor_say(d, "asterisk", geteuid() == 0 ? url_remedy : NULL,
                   "TALLY=%s reaches a program that this user cannot identify", url);
    return true;
}

static void check_url(struct doctor *d, const char *url)
{
    struct addrinfo *all = resolve(url);
    bool reported = false;

    if (all == NULL && strncmp(url, "hagi://", 7) == 0) {
        doctor_say(d, "asterisk", NULL, "TALLY=%s uses SRV records: not checked", url);
        return;
    }
    if (all == NULL && strstr(url, "tally-agi,") != NULL && url[strlen(url) - 1] == ',') {
        doctor_say(d, "asterisk", NULL, "TALLY=%s uses tally-agi: not checked", url);
        return;
    }
    if (all == NULL) {
        doctor_say(d, "asterisk", url_remedy,
                   "TALLY=%s is not agi://HOST[:PORT] with a known host", url);
        return;
    }
    /* Asterisk uses the first address that accepts the connection. */
    for (const struct addrinfo *one = all; one != NULL && !reported; one = one->ai_next) {
        struct sockaddr_storage address = {0};

        memcpy(&address, one->ai_addr, one->ai_addrlen);
        reported = check_address(d, url, &address);
    }
    freeaddrinfo(all);
    if (!reported)
        doctor_say(d, "asterisk", d->ctl->node.running ? url_remedy : "start the node",
                   "nothing is listening on TALLY=%s", url);
}

/* ---- modules and the watcher ---- */

static const char include_remedy[] =
    "add the line \"#tryinclude " INCLUDE_FILE "\" to the end of extensions.conf (with "
    "FreePBX, extensions_custom.conf)" THEN_RELOAD;

/* `modules` is the output of "module show", whose rows end with the status and the
 * support level. */
static bool is_running(const char *modules, const char *name)
{
    char file[64];
    const char *row;

    snprintf(file, sizeof file, "%s.so ", name);
    row = after_prefix(modules, file);
    return row != NULL && memmem(row, strcspn(row, "\n"), "Not Running", 11) == NULL;
}

/* Appends " NAME.so" to `missing` for each of `names` that is not running. */
static void list_missing(const char *modules, const char *const *names, char *missing,
                         size_t size)
{
    for (; *names != NULL; names++)
        if (!is_running(modules, *names))
            snprintf(missing + strlen(missing), size - strlen(missing), " %s.so", *names);
}

struct doctor_dialplan doctor_parse_console(const char *modules, const char *globals,
                                            const char *context)
{
    const char *url = after_prefix(globals, "TALLY=");
    struct doctor_dialplan p = {
        .has_agi = is_running(modules, "res_agi"),
        .has_url = url != NULL,
        .has_context = after_prefix(context, "[ Context '" WATCHER_CONTEXT "'") != NULL,
        .watcher_enabled = after_prefix(globals, "TALLY_WATCHER=yes\n") != NULL};

    if (p.has_url)
        doctor_copy_line(p.url, sizeof p.url, url);
    list_missing(modules, watcher_modules, p.missing, sizeof p.missing);
    return p;
}

static void check_limits(struct doctor *d, const struct doctor_dialplan *p)
{
    if (!p->has_context)
        doctor_say(d, "asterisk", include_remedy,
                   "limit uses GOSUB, because there is no context [" WATCHER_CONTEXT "]");
    else if (!p->watcher_enabled)
        doctor_say(d, "asterisk", NULL,
                   "limit uses GOSUB, because TALLY_WATCHER is not yes");
    else if (p->missing[0] != '\0')
        doctor_say(d, "asterisk", "load them, and add them to modules.conf",
                   "limit may fall back to GOSUB; the watcher needs these modules:%s",
                   p->missing);
    else
        doctor_say(d, "asterisk", NULL, "limit uses the watcher");
}

static void check_subroutines(struct doctor *d, const char *modules)
{
    char missing[128] = "", *context;

    list_missing(modules, subroutine_modules, missing, sizeof missing);
    context = missing[0] != '\0' ? show_context("tally-outbound") : NULL;
    if (context != NULL && after_prefix(context, "[ Context '") != NULL)
        doctor_say(d, "asterisk", "load them, and add them to modules.conf",
                   "tally-request and tally-outbound need these modules:%s", missing);
    free(context);
}

static void check_rule_modules(struct doctor *d, const char *modules, const char *globals)
{
    const struct outbound_rules set = outbound_rules_set(globals);
    char missing[256] = "";

    if (set.any)
        list_missing(modules, rule_modules, missing, sizeof missing);
    if (set.any &&
        dialplan_exists(&(struct dialplan_console){.show = show_context}, "tally-trunk"))
        list_missing(modules, freepbx_rule_modules, missing, sizeof missing);
    if (set.metered || set.locks)
        list_missing(modules, meter_modules, missing, sizeof missing);
    if (missing[0] != '\0')
        doctor_say(d, "rules", "load them, and add them to modules.conf",
                   "the outbound rules need these modules:%s", missing);
}

static void check_hidden_hooks(struct doctor *d)
{
    char *configs = NULL;

    if (run_console("config list", &configs) == 0)
        doctor_hidden_hooks(d, configs, show_context);
    free(configs);
}

static void check_rule_phones(struct doctor *d, const char *globals)
{
    char *endpoints = NULL;

    if (run_console("pjsip list endpoints", &endpoints) == 0)
        doctor_rule_phones(d, globals, endpoints);
    free(endpoints);
}

static void check_open_files(struct doctor *d)
{
    char *settings = NULL;

    if (run_console("core show settings", &settings) == 0)
        doctor_open_files(d, settings);
    free(settings);
}

static void check_dialplan(struct doctor *d, const char *modules, const char *globals,
                           const char *context)
{
    const struct doctor_dialplan p = doctor_parse_console(modules, globals, context);

    if (!p.has_agi)
        doctor_say(d, "asterisk", "load it, and add it to modules.conf",
                   "AGI() is missing, because res_agi.so is not running");
    if (!p.has_url) {
        doctor_say(d, "asterisk", include_remedy,
                   "the include file is not loaded: TALLY is not set%s",
                   p.has_context ? "" : ", and limit uses GOSUB");
        return;
    }
    check_url(d, p.url);
    check_limits(d, &p);
    check_open_files(d);
    if (p.has_context && strstr(context, "MulticastRTP") == NULL)
        doctor_say(
            d, "asterisk",
            "replace " INCLUDE_FILE
            " with the current version, keep your TALLY= line" THEN_RELOAD,
            "the include file is from an older release, and can crash Asterisk when no RTP port is free");
    check_subroutines(d, modules);
    check_rule_modules(d, modules, globals);
    if (doctor_trunks(d, globals, show_context))
        check_hidden_hooks(d);
    else if (outbound_rules_set(globals).any)
        check_rule_phones(d, globals);
}

/* Reports how the last limit call of each Asterisk, local or remote, held its slot. */
static void check_last_limits(struct doctor *d)
{
    const json_t *asterisk;
    size_t i;

    json_array_foreach(json_object_get(d->status, "asterisks"), i, asterisk)
    {
        const char *reason = json_get_text(asterisk, "reason", "");

        doctor_say(
            d, "limits",
            strcmp(reason, "no-watcher") == 0
                ? "the watcher did not connect: check Asterisk's log and modules, "
                  "and that TALLY is the address of one node, not of a load balancer"
                : NULL,
            "the last limit from %s used %s", json_get_text(asterisk, "address", "?"),
            strcmp(json_get_text(asterisk, "method", ""), "watcher") == 0 ? "the watcher"
                                                                          : "GOSUB");
    }
}

void doctor_asterisk(struct doctor *d)
{
    char *modules = NULL, *globals = NULL, *context = NULL;
    int code;

    check_last_limits(d);
    (void)doctor_number_list(d, "blacklist", "blacklist");
    if (d->conf == NULL || d->conf->workers == 0)
        return;
    code = run_console("module show", &modules);
    if (code == 0)
        code = run_console("dialplan show globals", &globals);
    if (code == 0)
        code = run_console("dialplan show " WATCHER_CONTEXT, &context);
    if (code == 0)
        check_dialplan(d, modules, globals, context);
    else if (code == EXIT_TIMED_OUT || code == EXIT_KILLED)
        doctor_say(d, "asterisk", "check Asterisk's log",
                   "its console has not responded within 10 s");
    else if (code != EXIT_NOT_FOUND)
        doctor_say(
            d, "asterisk", NULL,
            "not checked: it is not running, or this user may not use asterisk -r");
    free(modules);
    free(globals);
    free(context);
}
