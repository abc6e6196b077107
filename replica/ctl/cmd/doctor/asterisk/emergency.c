#include "replica/ctl/cmd/doctor/asterisk/emergency.h"

#include "replica/ctl/cmd/doctor/asterisk/rules_dialplan.h"

#define TRIGGER "taskprocessor_overload_trigger"
#define NO_ROUTE \
    "no route is marked as an emergency route, so the rules can refuse or cut off emergency calls"

/* ---- routes ---- */

/* Returns true if a step outside Tally's contexts sets the variable. */
static bool dialplan_sets(struct listing step, const char *variable)
{
    char context[DIALPLAN_NAME_SIZE];

    while (listing_next(&step, LISTING_STEP))
        if (listing_sets(&step, variable) &&
            !dialplan_is_tallys(dialplan_copy(context, step.context)))
            return true;
    return false;
}

bool emergency_has_route(struct listing dialplan)
{
    return dialplan_sets(dialplan, EMERGENCY_MARK);
}

void emergency_check_routes(struct doctor *d, struct listing dialplan)
{
    if (emergency_has_route(dialplan))
        return;
    if (asterisk_hides_steps(dialplan))
        doctor_warn(
            d, EMERGENCY_CHECK,
            "cannot tell whether a route is marked as an emergency route, because " HIDDEN_STEPS
            ": put one that sets __" EMERGENCY_MARK
            " into extensions.conf, as in recipes.md");
    else
        doctor_warn(d, EMERGENCY_CHECK,
                    NO_ROUTE
                    ": give emergency numbers a route that sets __" EMERGENCY_MARK
                    ", as in recipes.md");
}

void emergency_check_freepbx_routes(struct doctor *d, struct dialplan_console *console)
{
    /* An administrator may have written the route by hand, in one of these. */
    static const char *const contexts[] = {
        "outbound-allroutes", "outbound-allroutes-custom", "from-internal-custom", NULL};
    bool found = false;

    for (const char *const *context = contexts; *context != NULL && !found; context++) {
        json_t *included = dialplan_includes(console, *context), *unused;
        const char *name;

        json_object_foreach(included, name, unused)
        {
            found |=
                dialplan_sets(dialplan_read(console, "%s", name), "EMERGENCYROUTE") ||
                dialplan_sets(dialplan_read(console, "%s", name), EMERGENCY_MARK);
        }
        json_decref(included);
    }
    if (!found && !console->failed)
        doctor_warn(
            d, EMERGENCY_CHECK,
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

        if (!p->is_emergency || p->steps.context.at == warned ||
            (other = find_shadowing(table, p)) == NULL)
            continue;
        warned = p->steps.context.at;
        doctor_copy_slice(pattern, sizeof pattern, p->steps.name);
        doctor_warn(
            d, EMERGENCY_CHECK,
            "the rules can refuse or cut off calls to %s, because the route %.*s takes them before the Emergency route %.*s: "
            "under Connectivity > Outbound Routes, keep only emergency numbers on the Emergency route, and move it to the top",
            pattern, (int)other->route.len, other->route.at, (int)p->route.len,
            p->route.at);
    }
}

/* ---- marks on other calls ---- */

void emergency_check_globals(struct doctor *d, const char *globals)
{
    const char *value = doctor_after_prefix(globals, EMERGENCY_MARK "=");

    if (value != NULL && strchr("\r\n", *value) == NULL)
        doctor_warn(d, EMERGENCY_CHECK,
                    EMERGENCY_MARK
                    " is a global variable, which turns cut-offs off for every phone: "
                    "set it only in emergency routes. " DELETE_GLOBAL);
}

void emergency_search_setting(void *owner, const struct config_setting *setting)
{
    struct emergency_search *search = owner;
    char path[PATH_MAX], context[DIALPLAN_NAME_SIZE];

    if (slice_equals(setting->name, "context") ||
        slice_equals(setting->name, "endpoint/context"))
        json_object_set_new(
            search->entries,
            dialplan_copy(context, slice_trim((struct slice){setting->value,
                                                             strlen(setting->value)})),
            json_true());
    if (!dialplan_assigns(setting->value, EMERGENCY_MARK))
        return;
    /* The second name is that of pjsip_wizard.conf. */
    search->in_pjsip |= slice_equals(setting->name, "set_var") ||
                        slice_equals(setting->name, "endpoint/set_var");
    if (!slice_equals(setting->name, "setvar"))
        return;
    doctor_copy_line(path, sizeof path, setting->path);
    doctor_warn(
        search->doctor, EMERGENCY_CHECK,
        EMERGENCY_MARK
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
        if (strncmp(at, EMERGENCY_MARK " ", strlen(EMERGENCY_MARK " ")) != 0)
            continue;
        at += strlen(EMERGENCY_MARK);
        if (strchr("\r\n", at[strspn(at, " :")]) == NULL)
            return true;
    }
    return false;
}

bool emergency_check_endpoints(struct doctor *d, struct dialplan_console *console)
{
    enum { NAME_SIZE = 80, SHOWN_MAX = 5 };
    char name[NAME_SIZE], names[(SHOWN_MAX + 1) * (NAME_SIZE + 1)] = "";
    const char *endpoints = console_output(console, "pjsip list endpoints");
    unsigned count = 0;
    struct slice id;

    while (count <= SHOWN_MAX && asterisk_next_endpoint(&endpoints, &id)) {
        const size_t len = strlen(names);
        char command[2 * NAME_SIZE];

        snprintf(command, sizeof command, "pjsip show endpoint %.*s", (int)id.len, id.at);
        doctor_copy_slice(name, sizeof name, id);
        if (has_mark(console_output(console, command)))
            snprintf(names + len, sizeof names - len, " %s",
                     ++count <= SHOWN_MAX ? name : "and others");
    }
    if (count > 0)
        doctor_warn(
            d, EMERGENCY_CHECK,
            EMERGENCY_MARK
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
