/* replica/ctl/cmd/doctor/asterisk/bypassing_numbers.c: Follows sample numbers through the routes' dial
 * patterns and the trunks' dial rules, and checks what the outbound rules would get. */
#include <stdio.h>

#include "common/rules/number_format.h"
#include "common/text/phone.h"
#include "replica/ctl/cmd/doctor/asterisk/bypasses.h"
#include "replica/ctl/cmd/doctor/asterisk/country_table.h"

#define JAMAICA "18765550100"
#define BRITAIN "441632960001"

enum {
    /* Shorter numbers are services or extensions, which are barred as they are dialed. */
    LOCAL_DIGITS_MIN = 6,
    LOCAL_DIGITS_MAX = 8,
    SHOWN_SIZE = 80,
};

/* One pattern of a route, with one of its trunks. */
struct path {
    struct doctor *doctor;
    struct route_table *table;
    unsigned country;
    const char *barred;
    enum { LOCAL_UNKNOWN, LOCAL_BARRED, LOCAL_NOT_BARRED } local_numbers;
    const struct route_pattern *p;
    struct freepbx_trunk trunk; /* all zero without FreePBX */
    char route[SHOWN_SIZE], pattern[SHOWN_SIZE];
};

/* The forms of a number on that path. All but the first have only digits and "+", as in the rules. */
struct call {
    char typed[DIAL_NUMBER_SIZE];
    char kept[DIAL_NUMBER_SIZE];   /* after the route has removed its prefix */
    char passed[DIAL_NUMBER_SIZE]; /* after the route has prepended its digits */
    char sent[DIAL_NUMBER_SIZE];   /* after the trunk's dial rules */
    bool is_understood;            /* `sent` is reliable */
};

static struct slice text_of(const char *number)
{
    return (struct slice){number, strlen(number)};
}

/* Dials `len` keys of a sample of the pattern, and then `rest`. */
static struct call dial(const struct path *path, size_t len, const char *rest)
{
    const struct dial_edit *edit = &path->p->edit;
    struct call call;

    dial_pattern_sample(&path->p->pattern, len, call.typed);
    snprintf(call.typed + len, sizeof call.typed - len, "%s", rest);
    dial_edit_apply(&(struct dial_edit){{"", 0}, edit->strip}, call.typed, call.kept);
    dial_edit_apply(edit, call.typed, call.passed);
    call.is_understood =
        route_table_send(path->table, &path->trunk, call.passed, call.sent);
    dial_keep_digits(call.kept);
    dial_keep_digits(call.passed);
    dial_keep_digits(call.sent);
    return call;
}

static bool is_same_number(const char *a, const char *b, unsigned country)
{
    char first[PHONE_SIZE], second[PHONE_SIZE];

    return strcmp(a, b) == 0 ||
           (phone_parse(a, strlen(a), country, first) == PHONE_NUMBER &&
            phone_parse(b, strlen(b), country, second) == PHONE_NUMBER &&
            strcmp(first, second) == 0);
}

/* Runs `check` on each path to which the rules apply, until it has warned of the path's route. */
static void check_paths(struct path *path, bool (*check)(struct path *))
{
    const struct route_table *table = path->table;
    json_auto_t *warned = json_object();

    for (size_t i = 0; i < table->count; i++) {
        const struct route_pattern *p = path->p = &table->patterns[i];

        doctor_copy_slice(path->pattern, sizeof path->pattern, p->steps.name);
        doctor_copy_slice(path->route, sizeof path->route,
                          p->route.len > 0 ? p->route : p->steps.name);
        for (size_t t = 0; p->is_ruled && t < (table->is_freepbx ? p->trunks : 1) &&
                           json_object_get(warned, path->route) == NULL;
             t++) {
            if (table->is_freepbx)
                path->trunk = freepbx_trunk_read(table->globals, p->trunk[t]);
            if (!path->trunk.is_disabled && !path->trunk.leads_to_routes && check(path))
                json_object_set_new(warned, path->route, json_true());
        }
    }
}

/* ---- barred numbers ---- */

/* Returns true if the list can find the call's destination under this form of its number. */
static bool is_readable(const struct path *path, const struct call *call,
                        const char *form)
{
    const unsigned country = path->country;

    /* The route has only removed an international prefix, or replaced it. */
    if (number_is_international(text_of(call->typed), country) &&
        is_same_number(form, call->typed, country))
        return true;
    /* Digits in front of a complete number are a code, even if the result looks national. */
    if (number_is_international(text_of(call->kept), country) ||
        (call->kept[0] == '0' && !phone_dials_bare_digits(country)))
        return is_same_number(form, call->kept, country) ||
               (form == call->sent && path->p->edit.prepend.len == 0);
    return country == 0 || number_is_complete(text_of(form), country);
}

static bool list_can_match(const struct path *path, const struct call *call)
{
    /* Dial rules of an unknown form may complete the number. */
    if (!call->is_understood && path->p->edit.prepend.len == 0)
        return true;
    return is_readable(path, call, call->passed) ||
           (call->sent[0] != '\0' &&
            number_prefixes_apply(text_of(call->passed), text_of(call->sent),
                                  path->country) &&
            is_readable(path, call, call->sent));
}

static const char *foreign_number(const struct path *path)
{
    return path->country == 1 ? "011" BRITAIN : "00" BRITAIN;
}

/* A pattern such as _X. takes numbers of any format, so try one that phones really dial. */
static bool hides_foreign_number(const struct path *path, struct call *call)
{
    const struct dial_edit *edit = &path->p->edit;
    char code[16];

    snprintf(code, sizeof code, "%u", path->country);
    *call = dial(path, 0, foreign_number(path));
    return edit->strip == 0 && !slice_equals(edit->prepend, code) &&
           !number_is_international(edit->prepend, path->country) &&
           route_table_selects(path->table, path->p, call->typed) &&
           !list_can_match(path, call);
}

/* In North America, _9X. matches some area codes, but its 9 is the digit for an outside line. */
static bool keeps_outside_line_digit(const struct path *path, struct call *call)
{
    *call = dial(path, 1, foreign_number(path));
    return path->country == 1 && call->typed[0] == '9' &&
           strcmp(call->passed, call->typed) == 0 &&
           route_table_selects(path->table, path->p, call->typed) &&
           !list_can_match(path, call);
}

/* Returns true if phones can dial the number after the route's prefix. */
static bool accepts(const struct path *path, const char *number)
{
    const struct call call = dial(path, path->p->edit.strip, number);

    return dial_pattern_matches(&path->p->pattern, call.typed);
}

/* A pattern such as _X. also takes local numbers. A dial rule for them shows that phones dial them. */
static bool hides_local_number(const struct path *path, struct call *call)
{
    *call = dial(path, path->p->edit.strip, "5555555");
    return path->p->edit.prepend.len == 0 && strcmp(call->sent, call->passed) != 0 &&
           route_table_selects(path->table, path->p, call->typed) &&
           !list_can_match(path, call);
}

/* Returns true if the list can match no sample of the pattern. *call is then the shortest
 * that takes this route. */
static bool hides_every_number(const struct path *path, struct call *call)
{
    const struct dial_pattern *pattern = &path->p->pattern;
    const size_t strip = path->p->edit.strip;
    bool has_sample = false;

    /* A sample never has 0 for a wildcard, so try numbers that begin with it. */
    if (path->p->edit.prepend.len == 0 &&
        (accepts(path, "0555555555") || accepts(path, "05555555555") ||
         accepts(path, foreign_number(path))))
        return false;
    for (size_t len = pattern->len + (pattern->is_open ? PHONE_SIZE : 0);
         len >= pattern->len && len >= strip + LOCAL_DIGITS_MIN; len--) {
        const struct call sample = dial(path, len, "");

        if (list_can_match(path, &sample))
            return false;
        if (!route_table_selects(path->table, path->p, sample.typed))
            continue;
        *call = sample;
        has_sample = true;
    }
    return has_sample;
}

/* Returns true if phones may simply be dialing a number without its area code. */
static bool may_be_local(const struct path *path, const struct call *call)
{
    /* A pattern such as _90. has the digit for an outside line, and then the national 0. */
    if (path->p->pattern.is_open && (path->country == 1 || call->typed[1] == '0'))
        return false;
    return path->p->edit.prepend.len == 0 && strlen(call->passed) <= LOCAL_DIGITS_MAX &&
           call->typed[0] != '0';
}

static bool is_listed(const struct path *path, const char *number)
{
    for (const char *list = path->barred; *list != '\0'; list = rules_next_list(list))
        if (doctor_list_matches(path->doctor, list, number))
            return true;
    return false;
}

static bool may_list_local(const struct path *path)
{
    for (const char *list = path->barred; *list != '\0'; list = rules_next_list(list))
        if (doctor_list_may_have_local(path->doctor, list))
            return true;
    return false;
}

static bool warn_of_local_numbers(struct path *path)
{
    if (path->local_numbers == LOCAL_UNKNOWN)
        path->local_numbers = may_list_local(path) ? LOCAL_BARRED : LOCAL_NOT_BARRED;
    if (path->local_numbers == LOCAL_BARRED)
        doctor_warn(
            path->doctor, RULES_CHECK,
            "barred numbers can go out on the route %s, because its pattern %s passes on numbers without an area code: remove any digit for an outside line, and prepend the area code to local numbers %s",
            path->route, path->pattern,
            path->table->is_freepbx
                ? "in the route's Dial Patterns, and let the trunk remove it if the carrier needs that"
                : "in the first argument of tally-rules");
    return path->local_numbers == LOCAL_BARRED;
}

static bool warn_of_format(const struct path *path, const struct call *call)
{
    /* The list may bar the code itself. */
    if (path->p->edit.prepend.len == 0 && is_listed(path, call->passed))
        return false;
    doctor_warn(
        path->doctor, RULES_CHECK,
        "barred numbers can go out on the route %s, because its pattern %s passes on %s as %s, not in national or international format: %s",
        path->route, path->pattern, call->typed, call->passed,
        path->table->is_freepbx
            ? "correct the route's Dial Patterns, and let the trunk add or remove digits for the carrier"
            : "correct the first argument of tally-rules, and add or remove digits for the carrier only in Dial()");
    return true;
}

/* Returns true for a service number such as 118118, which has no other format. */
static bool is_service(const struct path *path, const struct call *call)
{
    return path->p->edit.prepend.len == 0 && path->country != 1 && call->passed[0] == '1';
}

/* Returns true for a pattern such as _3651X., whose code the country table removes. */
static bool begins_with_code(const struct path *path)
{
    char typed[DIAL_NUMBER_SIZE], passed[DIAL_NUMBER_SIZE];

    dial_pattern_sample(&path->p->pattern, path->p->pattern.len + LOCAL_DIGITS_MIN,
                        typed);
    dial_edit_apply(&path->p->edit, typed, passed);
    return path->p->is_auto &&
           strcmp(country_table_lookup(path->table->console, passed).called, passed) != 0;
}

static bool check_format(struct path *path)
{
    const struct route_pattern *p = path->p;
    struct call call;

    if (hides_foreign_number(path, &call))
        return warn_of_format(path, &call);
    /* A branch office has its own numbering, and a route for one number is a speed dial. */
    if (p->is_intra_company || route_table_plan(path->table, p).is_free ||
        p->steps.name.at[0] != '_' || begins_with_code(path))
        return false;
    if (keeps_outside_line_digit(path, &call))
        return warn_of_format(path, &call);
    if (!hides_every_number(path, &call))
        return hides_local_number(path, &call) && warn_of_local_numbers(path);
    if (is_service(path, &call))
        return false;
    return may_be_local(path, &call) ? warn_of_local_numbers(path)
                                     : warn_of_format(path, &call);
}

void bypasses_check_barred(struct doctor *d, struct route_table *table,
                           const char *barred)
{
    struct path path = {
        .doctor = d, .table = table, .country = doctor_country(d), .barred = barred};

    if (*barred != '\0')
        check_paths(&path, check_format);
}

/* ---- the other countries within +1 ---- */

static const char *const jamaica_forms[] = {JAMAICA, &JAMAICA[1], "+" JAMAICA, NULL};

static bool reaches_jamaica(const struct path *path, struct call *call)
{
    /* The route may remove an outside-line digit, or leave one to the trunk. */
    for (size_t len = 0; len <= path->p->edit.strip + 1; len++)
        for (const char *const *form = jamaica_forms; *form != NULL; form++) {
            *call = dial(path, len, *form);
            if ((is_same_number(call->kept, JAMAICA, 1) ||
                 is_same_number(call->sent, JAMAICA, 1)) &&
                route_table_selects(path->table, path->p, call->typed))
                return true;
        }
    return false;
}

/* Returns true if other extensions choose the numbers for this route, and none takes Jamaica. */
static bool is_shielded_from_jamaica(const struct path *path)
{
    struct path from = *path;
    struct call call;
    bool has_jump = false;

    for (size_t i = 0; i < path->table->count; i++) {
        from.p = &path->table->patterns[i];
        /* A context with several extensions may be the one in which phones dial. */
        if (from.p != path->p && from.p->steps.context.at == path->p->steps.context.at)
            return false;
        if (!route_pattern_jumps_to(from.p, path->p))
            continue;
        has_jump = true;
        for (size_t len = 0; len <= 1; len++)
            for (const char *const *form = jamaica_forms; *form != NULL; form++) {
                call = dial(&from, len, *form);
                if (route_table_selects(path->table, from.p, call.typed))
                    return false;
            }
    }
    return has_jump;
}

static const char *jamaica_remedy(const struct path *path)
{
    if (path->table->is_freepbx)
        return "add the patterns of the other countries within +1 to a capped route, and move that above this one";
    if (path->p->is_auto)
        return "add that name to route= in TALLY_FRAUD_CAP";
    return "pass auto as its name, and load the table for US or CA";
}

static bool warn_of_jamaica(struct path *path)
{
    struct route_pattern p = *path->p;
    char route[SHOWN_SIZE];
    struct rules_plan plan;
    struct call call;

    /* A branch office's pattern, such as _8X., only happens to match. */
    if (p.is_intra_company || !reaches_jamaica(path, &call))
        return false;
    if (p.is_auto) {
        const struct country_lookup found =
            country_table_lookup(path->table->console, call.passed);

        p.route = found.route;
        p.table_route = found.table_route;
    }
    plan = route_table_plan(path->table, &p);
    if (p.route.len == 0 || plan.fraud_cap.counts || plan.is_barred ||
        is_shielded_from_jamaica(path))
        return false;
    doctor_copy_slice(route, sizeof route, p.route);
    doctor_warn(
        path->doctor, RULES_CHECK,
        "the fraud cap misses calls to Jamaica, such as %s, because they take the route %s: %s, as under \"North America\" in outbound-rules.md",
        call.typed, route, jamaica_remedy(path));
    return true;
}

void bypasses_check_fraud_cap(struct doctor *d, struct route_table *table,
                              const char *barred)
{
    struct path path = {
        .doctor = d, .table = table, .country = doctor_country(d), .barred = barred};

    if (path.country == 1 && !is_listed(&path, JAMAICA))
        check_paths(&path, warn_of_jamaica);
}
