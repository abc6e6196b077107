/* tests/fuzz/fuzz_doctor.c: Fuzzes the parsers with which `tallyctl doctor` reads
 * /proc/net/tcp, Asterisk's configuration files and the output of its console. What it reports
 * must be printable ASCII, because a line with invalid UTF-8 would be missing from its JSON. */
#include <assert.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/tcp_listener.h"
#include "replica/ctl/cmd/doctor/asterisk/bill_routes.h"
#include "replica/ctl/cmd/doctor/asterisk/bypasses.h"
#include "replica/ctl/cmd/doctor/asterisk/country_table.h"
#include "replica/ctl/cmd/doctor/asterisk/emergency.h"
#include "replica/ctl/cmd/doctor/asterisk/freepbx.h"
#include "replica/ctl/cmd/doctor/asterisk/hidden_hook.h"
#include "replica/ctl/cmd/doctor/asterisk/include_revisions.h"
#include "replica/ctl/cmd/doctor/asterisk/modules.h"
#include "replica/ctl/cmd/doctor/asterisk/number_query.h"
#include "replica/ctl/cmd/doctor/asterisk/open_files.h"
#include "replica/ctl/cmd/doctor/asterisk/outbound_rules.h"
#include "replica/ctl/cmd/doctor/asterisk/overrides.h"
#include "replica/ctl/cmd/doctor/asterisk/rules_versions.h"
#include "replica/ctl/cmd/doctor/asterisk/site_prefix.h"
#include "replica/ctl/cmd/doctor/asterisk/tone.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_table(char *text, sa_family_t family)
{
    struct sockaddr_storage any = {.ss_family = family};
    struct tcp_listener found[2];
    FILE *table = fmemopen(text, strlen(text) + 1, "r");
    size_t count;

    if (table == NULL)
        abort();
    /* The port is at the same offset in both families. */
    ((struct sockaddr_in *)&any)->sin_port = htons(4573);
    count = tcp_listeners_read(table, &any, found, 2);
    for (size_t i = 0; i < count; i++)
        assert(found[i].family == AF_INET || found[i].family == AF_INET6);
    fclose(table);
}

static const char *dialplan;
static struct dialplan_console console;

/* Lists the input from the line that names the context. Any other command gets all of it. */
static int run_command(const char *command, char **output)
{
    const char *address =
        begins_with(command, "dialplan show ") ? command + strlen("dialplan show ") : "";
    const char *at = strchr(address, '@'),
               *found = strstr(dialplan, at != NULL ? at + 1 : address);

    assert(strpbrk(address, " \"\r") == NULL && strchr(command, '\n') == NULL);
    assert(address[0] != '@');
    while (found != NULL && found > dialplan && found[-1] != '\n')
        found--;
    *output = strdup(found != NULL ? found : "");
    return 0;
}

static void check_rules(const char *globals)
{
    struct doctor d = {.lines = json_array()};

    doctor_trunks(&d, globals, &console);
    doctor_check_site_prefix(&d, globals, "", &console);
    doctor_rule_phones(&d, globals, globals);
    assert(json_array_size(d.lines) == 0 || strcasestr(globals, "TALLY") != NULL);
    doctor_open_files(&d, globals);
    rules_versions_check_asterisk(&d, globals);
    json_decref(d.billed_routes);
    json_decref(d.lines);
}

static void check_console(const char *text)
{
    char line[256];

    check_rules(text);
    assert(doctor_parse_setting(text + strspn(text, " ")) == DOCTOR_SETTING_NONE ||
           strchr(text, '=') != NULL);
    doctor_copy_line(line, sizeof line, text);
    for (const char *at = line; *at != '\0'; at++)
        assert(*at >= ' ' && *at <= '~');
}

static void check_routes(const char *text, bool is_freepbx, unsigned country)
{
    static const struct slice settings[RULES_SETTINGS] = {
        [RULES_PREPAID] = {"201", 3}, [RULES_BARRED_ROUTES] = {"abroad", 6}};
    static struct conf conf;
    char number[DIAL_NUMBER_SIZE];
    struct doctor d = {.conf = &conf, .lines = json_array()};
    struct route_table table = {.console = &console,
                                .globals = text,
                                .settings = settings,
                                .is_freepbx = is_freepbx};

    conf.country = country;
    route_table_read(&table);
    for (size_t i = 0; i < table.count; i++) {
        const struct dial_pattern *pattern = &table.patterns[i].pattern;
        char sample[DIAL_NUMBER_SIZE];

        dial_pattern_sample(pattern, pattern->len, sample);
        assert(dial_pattern_matches(pattern, sample));
        assert(!dial_pattern_covers(&table.patterns[0].pattern, pattern) ||
               dial_pattern_matches(&table.patterns[0].pattern, sample));
    }
    bypasses_check_barred(&d, &table, "barred\0");
    bypasses_check_fraud_cap(&d, &table, "barred\0");
    overrides_report(&d, &table);
    bypasses_check_trunks(&d, &table, text);
    emergency_check_route_order(&d, &table);
    bill_routes_check(&d, &table, true);
    assert(!d.ill);
    number_query_report(&d, &table,
                        number_query_parse(text, number) ? number : "*670900123");
    free(table.patterns);
    json_decref(d.billed_routes);
    json_decref(d.lines);
}

static void check_modules(const char *listing)
{
    const struct features used = features_find(listing, "", true);
    struct doctor d = {.lines = json_array()};
    struct modules m = {.doctor = &d, .listing = listing};

    modules_warn_of_others(&m, &used);
    modules_warn_for_silence(&m, &used, listing);
    assert(!d.ill);
    modules_check_agi(&m);
    (void)modules_check_watcher(&m);
    modules_check_subroutines(&m, &console);
    modules_check_rules(&m, &used);
    assert(strlen(m.reported.text) < sizeof m.reported.text - 1);
    json_decref(d.lines);
}

static void check_setting(void *owner, const struct config_setting *setting)
{
    struct features used = {0};

    assert(strchr(setting->value, '\n') == NULL && !slice_has_any(setting->name, "="));
    for (const char *at = setting->section; *at != '\0'; at++)
        assert(*at >= ' ' && *at <= '~');
    features_add_step(&used, setting);
    emergency_search_setting(owner, setting);
}

/* The paths in the input are parsed, but never opened. */
static void check_configuration(char *text)
{
    struct doctor d = {.lines = json_array()};
    FILE *file = fmemopen(text, strlen(text) + 1, "r");
    json_t *entries = json_object(), *reported;
    struct config_file listed;
    bool warned;

    if (file == NULL)
        abort();
    for (const char *rows = text; config_list_next(&rows, &listed);)
        assert(strchr(listed.path, '\n') == NULL);
    config_visit_file(file, "pjsip.conf", check_setting,
                      &(struct emergency_search){.doctor = &d, .entries = entries});
    fclose(file);
    emergency_check_globals(&d, text);
    assert(json_array_size(d.lines) == 0 || strchr(text, '=') != NULL);
    emergency_check_endpoints(&d, &console);
    tone_check(&d, text);
    emergency_check_overload(&d, text, false);
    emergency_check_routes(&d, dialplan_read_all(&console));
    reported = json_object();
    json_array_clear(d.lines);
    warned = emergency_check_listed(&d, &console, entries, reported);
    warned |= emergency_check_reach(&d, &console, entries, reported);
    assert(warned == (json_array_size(d.lines) > 0));
    json_decref(reported);
    emergency_check_unlisted(&d, &console, entries);
    emergency_check_trunks(&d, &console);
    bypasses_check_unruled(&d, &console, entries);
    (void)country_table_lookup(&console, "18765550100");
    json_decref(entries);
    emergency_check_freepbx_routes(&d, &console);
    assert(!d.ill);
    (void)include_revisions_check(&d, &console); /* Only this check can fail. */
    json_decref(d.lines);
}

static void check_dialplan_file(const char *text, enum hidden_hook hook,
                                const char *context)
{
    char *in_hook;
    FILE *file;

    if (asprintf(&in_hook, "[%s]\n%s", context, text) < 0)
        abort();
    file = fmemopen(in_hook, strlen(in_hook), "r");
    if (file == NULL)
        abort();
    assert(hidden_hook_find_line(file, hook) == 0 || strchr(text, '=') != NULL);
    fclose(file);
    free(in_hook);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup(size > 0 ? (const char *)data : "", size);

    if (text == NULL)
        abort();
    dialplan = text;
    console = (struct dialplan_console){.run = run_command, .cache = json_object()};
    check_table(text, AF_INET);
    check_table(text, AF_INET6);
    check_console(text);
    check_routes(text, true, 1);
    check_routes(text, false, 49);
    check_modules(text);
    check_configuration(text);
    check_dialplan_file(text, HIDDEN_TRUNK_HOOK, FREEPBX_TRUNK_HOOK);
    check_dialplan_file(text, HIDDEN_ANSWER_HOOK, "sub-send-obroute-email");
    json_decref(console.cache);
    free(text);
    return 0;
}
