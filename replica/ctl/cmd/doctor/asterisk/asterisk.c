/* replica/ctl/cmd/doctor/asterisk/asterisk.c: tallyctl doctor checks the Asterisk on this machine,
 * through its console (asterisk -rx). It places no call, and never connects to the URL,
 * which may belong to another server. */
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/advice.h"
#include "common/base/tcp_listener.h"
#include "common/conf/value.h"
#include "common/text/quantity.h"
#include "replica/ctl/cmd/doctor/asterisk/bypasses.h"
#include "replica/ctl/cmd/doctor/asterisk/country_table.h"
#include "replica/ctl/cmd/doctor/asterisk/emergency.h"
#include "replica/ctl/cmd/doctor/asterisk/hidden_hook.h"
#include "replica/ctl/cmd/doctor/asterisk/include_revisions.h"
#include "replica/ctl/cmd/doctor/asterisk/modules.h"
#include "replica/ctl/cmd/doctor/asterisk/number_query.h"
#include "replica/ctl/cmd/doctor/asterisk/open_files.h"
#include "replica/ctl/cmd/doctor/asterisk/outbound_rules.h"
#include "replica/ctl/cmd/doctor/asterisk/rules_dialplan.h"
#include "replica/ctl/cmd/doctor/asterisk/rules_versions.h"
#include "replica/ctl/cmd/doctor/asterisk/site_prefix.h"
#include "replica/ctl/cmd/doctor/asterisk/tone.h"

#define INCLUDE_FILE    "/etc/tally/extensions_tally.conf"
#define WATCHER_CONTEXT "tally-watch"
#define THEN_RELOAD     ", and run: asterisk -rx 'dialplan reload'"

/* Exit codes of sh(1) and timeout(1), whose code after a SIGKILL depends on its version. */
enum { EXIT_TIMED_OUT = 124, EXIT_NOT_FOUND = 127, EXIT_KILLED = 137 };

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
            ADVICE("add that address to allow in [fastagi], and run: ", RELOAD, ""),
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

static void check_limits(struct doctor *d, const char *globals, bool has_context,
                         struct modules *modules)
{
    if (!has_context)
        doctor_say(d, "asterisk", include_remedy,
                   "limit uses GOSUB, because there is no context [" WATCHER_CONTEXT "]");
    else if (doctor_after_prefix(globals, "TALLY_WATCHER=yes\n") == NULL)
        doctor_say(d, "asterisk", NULL,
                   "limit uses GOSUB, because TALLY_WATCHER is not yes");
    else if (modules_check_watcher(modules))
        doctor_say(d, "asterisk", NULL, "limit uses the watcher");
}

/* `entries` has the contexts in which calls begin. */
static void check_own_emergency_routes(struct doctor *d, struct dialplan_console *console,
                                       const json_t *entries, bool has_rules)
{
    json_auto_t *reported = json_object();
    bool warned = emergency_check_listed(d, console, entries, reported);

    if (has_rules)
        warned |= emergency_check_reach(d, console, entries, reported);
    /* A route that is missing, or that calls miss, already has its warning. */
    if (has_rules && !warned && emergency_has_route(dialplan_read_all(console)))
        emergency_check_unlisted(d, console, entries);
    emergency_check_trunks(d, console);
    if (has_rules)
        bypasses_check_unruled(d, console, entries);
}

static void check_emergency(struct doctor *d, struct dialplan_console *console,
                            struct modules *modules, const struct features *used)
{
    struct emergency_search search = {.doctor = d, .entries = json_object()};

    config_visit_all(console_output(console, "config list"), emergency_search_setting,
                     &search);
    if ((used->country_table || used->rules.any) && !freepbx_is_present(console))
        check_own_emergency_routes(d, console, search.entries, used->rules.any);
    if (search.in_pjsip && emergency_check_endpoints(d, console) && used->rules.any)
        modules_warn_for_marked_endpoints(modules);
    emergency_check_overload(d, console_output(console, "pjsip show settings"),
                             used->freepbx);
    json_decref(search.entries);
}

static void check_rules_setup(struct doctor *d, const struct features *used,
                              struct dialplan_console *console)
{
    if (used->clears_globals)
        doctor_say(
            d, "globals",
            "remove clearglobalvars=yes from [general] in extensions.conf, and reload the dialplan",
            "calls pass the rules unchecked and unbilled during each reload of the dialplan, because clearglobalvars=yes deletes their settings meanwhile");
    /* A branch's trunk may be meant to pay, so this is no warning. */
    if (!used->names_payer && !freepbx_is_present(console))
        doctor_say(
            d, "payer", NULL,
            "a trunk pays for the calls that the dialplan forwards, and can be locked like a phone. "
            "To prevent that, give a carrier's endpoint the line set_var=TALLY_PAYER=no-phone");
}

/* Source: deploy/asterisk/src/resume.conf. */
static void check_backlog(struct doctor *d, struct dialplan_console *console)
{
    const char *at = console_output(console, "database show tally-reports");
    unsigned count = 0;

    for (; (at = strstr(at, "/tally-reports/")) != NULL; at++)
        count++;
    if (count > 0)
        doctor_say(d, "backlog",
                   "make sure that the node is running. If Asterisk has restarted, place "
                   "a billed call and answer it, which sends the reports",
                   "bills may lack %u call%s, whose reports wait in Asterisk", count,
                   quantity_plural(count));
}

static void check_features(struct doctor *d, struct dialplan_console *console,
                           struct modules *modules, const char *globals)
{
    const char *configs = console_output(console, "config list");
    struct features used =
        features_find(globals, configs, dialplan_exists(console, "tally-trunk"));

    used.country_table = country_table_is_loaded(console) && !freepbx_is_present(console);
    if (used.country_table)
        country_table_check_code(d, console);
    modules_check_subroutines(modules, console);
    modules_check_rules(modules, &used);
    modules_warn_of_others(modules, &used);
    modules_warn_for_silence(modules, &used,
                             console_output(console, "core show settings"));
    if (doctor_trunks(d, globals, console))
        doctor_hidden_hooks(d, configs, console);
    else if (used.rules.any)
        doctor_rule_phones(d, globals, console_output(console, "pjsip list endpoints"));
    doctor_check_site_prefix(d, globals, configs, console);
    tone_check(d, globals);
    d->counts_no_minutes = !used.rules.metered && !used.own_meters;
    if (used.rules.any)
        check_rules_setup(d, &used, console);
    if (used.rules.any)
        rules_versions_check_asterisk(d, console_output(console, "core show settings"));
    check_backlog(d, console);
    if (used.rules.any || used.minutes || used.country_table) {
        emergency_check_globals(d, globals);
        check_emergency(d, console, modules, &used);
    }
}

/* `settings` is the output of "core show settings".
 * Source: Asterisk main/asterisk.c, handle_show_settings(). */
static void store_data_dir(struct doctor *d, const char *settings)
{
    const char *value = doctor_after_prefix(settings, "Data directory:");

    if (value == NULL)
        return;
    value += strspn(value, " ");
    snprintf(d->asterisk_data_dir, sizeof d->asterisk_data_dir, "%.*s",
             (int)strcspn(value, "\r\n"), value);
}

/* Returns false if the console does not respond. */
static bool check_dialplan(struct doctor *d, struct dialplan_console *console)
{
    const char *globals = console_output(console, "dialplan show globals");
    const char *url = doctor_after_prefix(globals, "TALLY=");
    const bool has_context = dialplan_exists(console, WATCHER_CONTEXT);
    struct modules modules = {.doctor = d,
                              .listing = console_output(console, "module show")};
    char printable[256];

    if (console->failed)
        return false;
    modules_check_agi(&modules);
    if (url == NULL) {
        doctor_say(d, "asterisk", include_remedy,
                   "the include file is not loaded: TALLY is not set%s",
                   has_context ? "" : ", and limit uses GOSUB");
        return true;
    }
    doctor_copy_line(printable, sizeof printable, url);
    check_url(d, printable);
    check_limits(d, globals, has_context, &modules);
    doctor_open_files(d, console_output(console, "core show settings"));
    if (include_revisions_check(d, console))
        check_features(d, console, &modules, globals);
    return true;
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

void doctor_asterisk_number(struct doctor *d, const char *dialed)
{
    struct dialplan_console console = {.run = run_console, .cache = json_object()};
    char number[DIAL_NUMBER_SIZE];

    (void)number_query_parse(dialed, number);
    doctor_rules_of_number(d, console_output(&console, "dialplan show globals"), &console,
                           number);
    if (console.failed)
        doctor_say(d, NUMBER_CHECK,
                   "run this command on Asterisk's machine, as root, while Asterisk runs",
                   "cannot read the dialplan through Asterisk's console");
    json_decref(console.cache);
}

void doctor_asterisk(struct doctor *d)
{
    struct dialplan_console console = {.run = run_console};
    int code;

    check_last_limits(d);
    (void)doctor_number_list(d, "blacklist", "blacklist");
    if (d->conf == NULL || d->conf->workers == 0)
        return;
    console.cache = json_object();
    code = check_dialplan(d, &console) ? 0 : console.code;
    store_data_dir(d, console_output(&console, "core show settings"));
    json_decref(console.cache);
    if (code == 0)
        return;
    if (code == EXIT_TIMED_OUT || code == EXIT_KILLED)
        doctor_say(d, "asterisk", "check Asterisk's log",
                   "its console has not responded within 10 s");
    else if (code != EXIT_NOT_FOUND)
        doctor_say(
            d, "asterisk", NULL,
            "not checked: it is not running, or this user may not use asterisk -r");
    else if (advice_in_container())
        doctor_say(d, "asterisk", NULL, "not checked: it runs outside this container");
}
