#include "replica/ctl/cmd/doctor/emergency.h"

#include <stdlib.h>

#include "replica/ctl/cmd/doctor/rules_dialplan.h"

#define CHECK   "emergency"
#define MARK    "TALLY_EMERGENCY"
#define TRIGGER "taskprocessor_overload_trigger"
#define NO_ROUTE \
    "no route is marked as an emergency route, so the rules can refuse or cut off emergency calls"

/* ---- routes ---- */

/* Returns true if the text begins with "VARIABLE=VALUE", and the value is not empty. Leading
 * underscores only make a variable inherited. */
static bool assigns(const char *text, const char *variable)
{
    const size_t len = strlen(variable);

    text += strspn(text, " _");
    if (strncmp(text, variable, len) != 0 || text[len] != '=')
        return false;
    text += len + 1;
    return strchr(",)\r\n", text[strspn(text, " \t")]) == NULL;
}

/* Returns true if a step outside Tally's contexts sets the variable, by Set() or MSet(). */
static bool dialplan_sets(const char *lines, const char *variable)
{
    bool is_tallys = false;

    for (const char *line = lines; *line != '\0'; line = next_line(line)) {
        bool follows_set = false;

        if (begins_with(line, DIALPLAN_HEADING))
            is_tallys = dialplan_is_tallys(line + strlen(DIALPLAN_HEADING));
        for (const char *at = line; !is_tallys && *at != '\0' && *at != '\n'; at++) {
            follows_set = follows_set || begins_with(at, "Set(");
            if (follows_set && (*at == '(' || *at == ',') && assigns(at + 1, variable))
                return true;
        }
    }
    return false;
}

void emergency_check_routes(struct doctor *d, const char *dialplan)
{
    if (!dialplan_sets(dialplan, MARK))
        doctor_warn(d, CHECK,
                    NO_ROUTE ": give emergency numbers a route that sets __" MARK
                             ", as in recipes.md");
}

static bool sets_either_mark(const char *lines)
{
    return dialplan_sets(lines, "EMERGENCYROUTE") || dialplan_sets(lines, MARK);
}

void emergency_check_freepbx_routes(struct doctor *d, struct dialplan_console *console)
{
    /* An administrator may have written the route by hand, in one of these. */
    static const char *const contexts[] = {
        "outbound-allroutes", "outbound-allroutes-custom", "from-internal-custom", NULL};
    bool found = freepbx_has_emergency_route(console);

    for (const char *const *context = contexts; *context != NULL && !found; context++)
        found = dialplan_any_included(console, *context, sets_either_mark);
    if (!found && !console->failed)
        doctor_warn(
            d, CHECK,
            NO_ROUTE
            ": under Connectivity > Outbound Routes, give emergency numbers a route of their own, with the Route Type Emergency");
}

/* Returns the pattern of an ordinary route that takes all numbers of the emergency pattern `p`,
 * at least for some callers or at some times, or NULL. */
static const struct route_pattern *find_shadowing(const struct route_table *table,
                                                  const struct route_pattern *p)
{
    /* Two conditions cannot be compared: each site may have its own routes of both kinds. */
    bool skips_conditional = p->is_conditional;

    for (const struct route_pattern *other = table->patterns; other < p; other++) {
        if ((other->is_conditional && skips_conditional) ||
            !dial_pattern_covers(&other->pattern, &p->pattern))
            continue;
        if (other->is_ruled)
            return other;
        if (!other->is_conditional)
            break;
        skips_conditional = true;
    }
    return NULL;
}

void emergency_check_route_order(struct doctor *d, const struct route_table *table)
{
    enum { SHOWN_SIZE = 80 };
    const char *warned = NULL;

    for (size_t i = 0; i < table->count; i++) {
        const struct route_pattern *p = &table->patterns[i], *other;
        char pattern[SHOWN_SIZE];

        if (!p->is_emergency || p->context == warned ||
            (other = find_shadowing(table, p)) == NULL)
            continue;
        warned = p->context;
        doctor_copy_slice(pattern, sizeof pattern, p->name);
        doctor_warn(
            d, CHECK,
            "the rules can refuse or cut off calls to %s, because the route %.*s takes them before the Emergency route %.*s: "
            "under Connectivity > Outbound Routes, keep only emergency numbers on the Emergency route, and move it to the top",
            pattern, (int)other->route.len, other->route.at, (int)p->route.len,
            p->route.at);
    }
}

/* ---- marks on other calls ---- */

void emergency_check_globals(struct doctor *d, const char *globals)
{
    const char *value = doctor_after_prefix(globals, MARK "=");

    if (value != NULL && strchr("\r\n", *value) == NULL)
        doctor_warn(
            d, CHECK,
            MARK
            " is a global variable, which turns cut-offs off for every phone: "
            "set it only in emergency routes. Asterisk keeps a deleted global until it "
            "restarts, so give it an empty value, and reload the dialplan");
}

void emergency_search_setting(void *owner, const struct config_setting *setting)
{
    struct emergency_search *search = owner;
    char path[PATH_MAX];

    if (!assigns(setting->value, MARK))
        return;
    /* The second name is that of pjsip_wizard.conf. */
    search->in_pjsip |= slice_equals(setting->name, "set_var") ||
                        slice_equals(setting->name, "endpoint/set_var");
    if (!slice_equals(setting->name, "setvar"))
        return;
    doctor_copy_line(path, sizeof path, setting->path);
    doctor_warn(
        search->doctor, CHECK,
        MARK
        " is set on an endpoint at %s:%u, which turns the rules and cut-offs off for its calls: "
        "set it only in emergency routes",
        path, setting->line);
}

/* An endpoint's variables are listed among its options, as "NAME : VALUE".
 * Source: Asterisk res/res_pjsip/pjsip_cli.c, ast_sip_cli_print_sorcery_objectset(). */
static bool has_mark(const char *options)
{
    for (const char *at = options; *at != '\0'; at = next_line(at)) {
        at += strspn(at, " _");
        if (strncmp(at, MARK " ", strlen(MARK " ")) != 0)
            continue;
        at += strlen(MARK);
        if (strchr("\r\n", at[strspn(at, " :")]) == NULL)
            return true;
    }
    return false;
}

bool emergency_check_endpoints(struct doctor *d, const char *endpoints,
                               doctor_show_endpoint *show)
{
    enum { NAME_SIZE = 80, SHOWN_MAX = 5 };
    char name[NAME_SIZE], names[(SHOWN_MAX + 1) * (NAME_SIZE + 1)] = "";
    unsigned count = 0;
    struct slice id;

    while (count <= SHOWN_MAX && asterisk_next_endpoint(&endpoints, &id)) {
        const size_t len = strlen(names);
        char *options, shown[NAME_SIZE];

        snprintf(name, sizeof name, "%.*s", (int)id.len, id.at);
        options = show(name);
        if (options == NULL)
            break;
        doctor_copy_line(shown, sizeof shown, name);
        if (has_mark(options))
            snprintf(names + len, sizeof names - len, " %s",
                     ++count <= SHOWN_MAX ? shown : "and others");
        free(options);
    }
    if (count > 0)
        doctor_warn(
            d, CHECK,
            MARK
            " turns cut-offs off, and can bypass the rules, for these endpoints:%s. Remove it from their set_var, "
            "reload PJSIP, and set it only in emergency routes",
            names);
    return count > 0;
}

/* ---- overload ---- */

/* Asterisk has had the option since 13.26 and 16.3. FreePBX sets it only for the major versions
 * that it lists, but always includes pjsip_custom_post.conf.
 * Sources: Asterisk res/res_pjsip/pjsip_distributor.c, distributor(); FreePBX's core module,
 * functions.inc/drivers/PJSip.class.php. */
void emergency_check_overload(struct doctor *d, const char *settings, bool is_freepbx)
{
    const char *value = doctor_after_prefix(settings, TRIGGER " ");

    if (value != NULL && begins_with(value + strspn(value, " :"), "global"))
        doctor_warn(
            d, "overload",
            "during a burst of calls, PJSIP can reject new ones, including emergency calls: set " TRIGGER
            "=pjsip_only %s",
            is_freepbx
                ? "under [global](+) in pjsip_custom_post.conf, and run: fwconsole reload"
                : "in the section of pjsip.conf that has type=global, and run: asterisk -rx 'module reload res_pjsip.so'");
}
