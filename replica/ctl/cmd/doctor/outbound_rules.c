#include "replica/ctl/cmd/doctor/outbound_rules.h"

#include <ctype.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/text/name.h"
#include "replica/ctl/cmd/doctor/hidden_hook.h"

#define CHECK          "rules"
#define OVERRIDE_FILE  "extensions_tally_freepbx_override.conf"
#define TRUNK_CONTEXT  "macro-dialout-trunk"
#define DIGITS         "0123456789"
#define MONTHLY_FORMAT "([0-9]+=)?([0-9]{1,9}|unlimited)(,[0-9]+=([0-9]{1,9}|unlimited))*"

/* Asterisk expands a line of the dialplan to at most 4095 bytes, including the setting. */
enum { VALUE_MAX = 3900, SHOWN_MAX = 120 };

enum rule_id { BARRED, MONTHLY_CALLS, MONTHLY_MINUTES, PREPAID, FRAUD_CAP, RULES };

/* The formats are those of [tally-trunk-rules] in extensions_tally_freepbx.conf. */
static const struct rule {
    const char *variable, *format, *example, *title;
} rules[RULES] = {
    [BARRED] = {"TALLY_BARRED", "[.0-9A-Z_a-z-]+", "barred", "barred numbers"},
    [MONTHLY_CALLS] = {"TALLY_MONTHLY_CALLS", MONTHLY_FORMAT, "100,201=500,202=unlimited",
                       "calls a month"},
    [MONTHLY_MINUTES] = {"TALLY_MONTHLY_MINUTES", MONTHLY_FORMAT,
                         "500,201=2000,202=unlimited", "minutes a month"},
    [PREPAID] = {"TALLY_PREPAID", "[0-9]+(,[0-9]+)*", "201,202", "prepaid extensions"},
    [FRAUD_CAP] =
        {"TALLY_FRAUD_CAP",
         "[0-9]{1,9},for=[1-9][0-9]{0,2}([0-9]{0,2}[sm]|[hd])(,route=[1-9][0-9]*(&[1-9][0-9]*)*)?",
         "10,for=1h,route=3&4", "toll fraud cap"},
};

/* A variable TALLY_* with one of these in its name was probably meant to be a rule. Others
 * may belong to the watcher, or to the administrator's own dialplan. */
static const char *const rule_words[] = {"BAR",   "CALL", "MINUTE", "MONTH", "PAID",
                                         "FRAUD", "CAP",  "ROUTE",  NULL};

/* ---- the settings ---- */

/* Returns the rule that the line VARIABLE=VALUE sets, or RULES. */
static enum rule_id rule_of(const char *line)
{
    enum rule_id id = 0;

    for (; id < RULES; id++) {
        const size_t len = strlen(rules[id].variable);

        if (strncmp(line, rules[id].variable, len) == 0 && line[len] == '=')
            break;
    }
    return id;
}

static bool is_metered_rule(enum rule_id id)
{
    return id == MONTHLY_MINUTES || id == PREPAID;
}

static void warn_if_unknown(struct doctor *d, const char *line)
{
    const char *equals = line + strcspn(line, "=\n");
    char shown[SHOWN_MAX];
    bool resembles_rule = false;

    if (!begins_with(line, "TALLY_") || *equals != '=' ||
        strchr("\r\n", equals[1]) != NULL)
        return;
    for (const char *const *word = rule_words; *word != NULL; word++)
        for (const char *at = line; at < equals; at++)
            resembles_rule = resembles_rule || begins_with(at, *word);
    if (!resembles_rule)
        return;
    doctor_copy_line(shown, sizeof shown, line);
    doctor_warn(d, CHECK,
                "%s is not a setting of Tally: check its spelling in freepbx.md", shown);
}

/* Copies a line without quotes and spaces, as the dialplan reads it. A space in place of a
 * comma is kept, and makes the value invalid. The copy is cut one byte beyond VALUE_MAX. */
static void copy_value(char to[VALUE_MAX + 2], const char *from)
{
    size_t len = 0;

    for (; strchr("\r\n", *from) == NULL && len <= VALUE_MAX; from++)
        if ((*from != '"' && (unsigned char)*from > ' ') ||
            (*from == ' ' && len > 0 && isalnum((unsigned char)to[len - 1]) &&
             isalnum((unsigned char)from[1])))
            to[len++] = *from;
    to[len] = '\0';
}

struct outbound_rules outbound_rules_set(const char *globals)
{
    struct outbound_rules set = {0};
    char value[VALUE_MAX + 2];

    for (const char *line = globals; *line != '\0'; line = next_line(line)) {
        const enum rule_id id = rule_of(line += strspn(line, " "));

        if (id == RULES)
            continue;
        copy_value(value, line + strlen(rules[id].variable) + 1);
        set.any = set.any || value[0] != '\0';
        set.metered = set.metered || (value[0] != '\0' && is_metered_rule(id));
    }
    return set;
}

static bool has_format(const struct rule *rule, const char *value)
{
    char anchored[128];
    regex_t regex;
    bool matches;

    snprintf(anchored, sizeof anchored, "^(%s)$", rule->format);
    if (regcomp(&regex, anchored, REG_EXTENDED | REG_NOSUB) != 0)
        return false;
    matches = regexec(&regex, value, 0, NULL, 0) == 0;
    regfree(&regex);
    return matches;
}

/* Returns false, after a report, if a route of a valid TALLY_FRAUD_CAP does not exist. */
static bool check_routes(struct doctor *d, struct dialplan_console *console,
                         const char *value)
{
    const char *at = strstr(value, "route=");
    bool all_exist = true;

    while (at != NULL && *(at += strcspn(at, DIGITS)) != '\0') {
        const int len = (int)strspn(at, DIGITS);
        char context[NAME_MAX_BYTES];

        snprintf(context, sizeof context, "outrt-%.*s", len, at);
        if (!dialplan_exists(console, context) && !console->failed) {
            doctor_say(
                d, CHECK,
                "use the ID at the end of the route's URL under Connectivity > Outbound Routes",
                "TALLY_FRAUD_CAP names the route %.*s, but FreePBX has no route with this ID",
                len, at);
            all_exist = false;
        }
        at += len;
    }
    return all_exist;
}

/* Checks the extensions of a valid list. The setting may be shared with another PBX that
 * has the extension, so a missing one is only a warning. */
static void check_extensions(struct doctor *d, struct dialplan_console *console,
                             const struct rule *rule, const char *at)
{
    for (; *at != '\0'; at += *at == ',') {
        const int len = (int)strspn(at, DIGITS);
        char extension[NAME_MAX_BYTES];

        snprintf(extension, sizeof extension, "%.*s@ext-local", len, at);
        if (len > 0 && (at[len] == '=' || rule == &rules[PREPAID]) &&
            !dialplan_exists(console, extension) && !console->failed)
            doctor_warn(d, CHECK,
                        "%s names the extension %.*s, which this PBX does not have",
                        rule->variable, len, at);
        at += strcspn(at, ",");
    }
}

/* Reports what is wrong with a setting. Returns true if it applies as written. */
static bool check_setting(struct doctor *d, struct dialplan_console *console,
                          enum rule_id id, const char *value)
{
    const struct rule *rule = &rules[id];
    char shown[SHOWN_MAX], remedy[256];

    if (strlen(value) > VALUE_MAX) {
        doctor_say(d, CHECK, "shorten it",
                   "%s is longer than the %d bytes that Asterisk can read",
                   rule->variable, VALUE_MAX);
        return false;
    }
    if (!has_format(rule, value) || (id == BARRED && !name_valid(value, strlen(value)))) {
        doctor_copy_line(shown, sizeof shown, value);
        snprintf(remedy, sizeof remedy,
                 "write it like %s=%s, or with an empty value to turn the rule off, and "
                 "reload the dialplan%s",
                 rule->variable, rule->example,
                 id == PREPAID ? ". Until then, its valid entries apply" : "");
        doctor_say(d, CHECK, remedy, "%s=%s is invalid", rule->variable, shown);
        return false;
    }
    if (id == FRAUD_CAP)
        return check_routes(d, console, value);
    if (id != BARRED)
        check_extensions(d, console, rule, value);
    else if (!doctor_number_list(d, CHECK, value))
        doctor_warn(d, CHECK, "TALLY_BARRED names the list %s, which has no numbers",
                    value);
    return true;
}

/* ---- the dialplan ---- */

/* Returns true if a Dial() with these arguments runs tally-answered. It obeys its last U(),
 * and tally-trunk puts one into DIAL_TRUNK_OPTIONS. */
static bool is_metered(struct dialplan_console *console, const char *arguments)
{
    const char *options = strstr(arguments, "${DIAL_TRUNK_OPTIONS}"), *last = NULL;
    char subroutine[NAME_MAX_BYTES + 1];

    for (const char *at = options != NULL ? options : arguments;
         (at = strstr(at, "U(")) != NULL;)
        last = at += strlen("U(");
    if (last == NULL)
        return options != NULL;
    snprintf(subroutine, sizeof subroutine, "%.*s", (int)strcspn(last, "^,)"), last);
    return dialplan_leads_to(console, subroutine, "tally-answered");
}

/* Returns true if FreePBX dials trunks where it is known to, and each Dial() is metered. */
static bool are_trunks_metered(struct dialplan_console *console)
{
    static const char *const contexts[] = {TRUNK_CONTEXT, "trunk-dial-with-exten", NULL};
    bool has_dial = false, metered = true;

    for (const char *const *context = contexts; *context != NULL; context++) {
        char *lines = dialplan_read(console, *context), *rest = lines;

        for (const char *line; metered && (line = strsep(&rest, "\n")) != NULL;) {
            const char *dial = strstr(line, ". Dial(");

            /* Only the Dial() for ordinary trunks has b(); the other is for Custom Trunks. */
            has_dial = has_dial || (dial != NULL && strstr(dial, "b(") != NULL);
            metered = dial == NULL || is_metered(console, dial);
        }
        free(lines);
    }
    return has_dial && metered;
}

static bool check_meters(struct doctor *d, struct dialplan_console *console)
{
    const char *cause, *remedy;

    if (!dialplan_exists(console, "tally-minutes")) {
        cause = "extensions_tally.conf is from an older release";
        remedy =
            "replace it with the current version, keep your TALLY= line, and reload the dialplan";
    } else if (are_trunks_metered(console)) {
        return true;
    } else if (!dialplan_exists(console, "tally-trunk-answered")) {
        cause = OVERRIDE_FILE " is not loaded";
        remedy =
            "include it at the end of extensions_override_freepbx.conf, and reload the dialplan";
    } else {
        cause = "FreePBX's Dial() does not reach " OVERRIDE_FILE;
        remedy =
            "include that file in extensions_override_freepbx.conf, and remove any other "
            "[sub-send-obroute-email] there. If an update of FreePBX caused this, update Tally";
    }
    if (!console->failed)
        doctor_say(d, CHECK, remedy,
                   "no minutes are counted, and prepaid calls are free, because %s",
                   cause);
    return false;
}

/* Returns false, after a report, if calls do not reach the rules. */
static bool check_hook(struct doctor *d, struct dialplan_console *console,
                       const struct doctor_trunks *trunks)
{
    char *lines = dialplan_read(console, TRUNK_CONTEXT);
    const bool runs_hook = lines != NULL && strstr(lines, "trunk-predial-hook") != NULL;
    const char *cause, *remedy;

    free(lines);
    if (!dialplan_exists(console, "tally-trunk-rules")) {
        cause = FREEPBX_FILE " is not loaded, or is from an older release";
        remedy =
            "include the current version at the end of extensions_custom.conf, and reload the dialplan";
    } else if (!trunks->is_hooked) {
        cause = "[" FREEPBX_TRUNK_HOOK "] never calls tally-trunk";
        remedy =
            "add \"same => n,Gosub(tally-trunk,s,1)\" before the hook returns, and reload the dialplan";
    } else if (!runs_hook) {
        cause = "[" TRUNK_CONTEXT "] is missing, or does not run the trunk hook";
        remedy =
            "add an outbound route with a trunk. If an update of FreePBX caused this, update Tally";
    } else {
        return true;
    }
    if (!console->failed)
        doctor_say(d, CHECK, remedy, "no outbound rule applies, because %s", cause);
    return false;
}

void doctor_outbound_rules(struct doctor *d, const char *globals,
                           doctor_show_context *show, const struct doctor_trunks *trunks)
{
    struct dialplan_console console = {.show = show};
    char value[RULES][VALUE_MAX + 2] = {""};
    const struct outbound_rules set = outbound_rules_set(globals);
    bool is_hooked, has_meters;

    for (const char *line = globals; *line != '\0'; line = next_line(line)) {
        const enum rule_id id = rule_of(line += strspn(line, " "));

        if (id != RULES)
            copy_value(value[id], line + strlen(rules[id].variable) + 1);
        else if (trunks->has_subroutine)
            warn_if_unknown(d, line);
    }
    if (!set.any)
        return;
    is_hooked = check_hook(d, &console, trunks);
    has_meters = is_hooked && set.metered && check_meters(d, &console);
    for (enum rule_id id = 0; id < RULES; id++)
        if (value[id][0] != '\0' && check_setting(d, &console, id, value[id]) &&
            is_hooked && (has_meters || !is_metered_rule(id)))
            doctor_say(d, CHECK, NULL, "%s: %s", rules[id].title, value[id]);
    if (console.failed)
        doctor_say(d, CHECK, "check Asterisk's log",
                   "not checked: Asterisk's console has stopped responding");
}
