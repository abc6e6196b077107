#include "replica/ctl/cmd/doctor/asterisk/features.h"

#include <strings.h>

#include "replica/ctl/cmd/doctor/asterisk/tone.h"

/* Source: Asterisk main/utils.c, ast_true(). */
static bool is_true(const char *value)
{
    static const char *const words[] = {"yes", "true", "y", "t", "1", "on", NULL};

    for (const char *const *word = words; *word != NULL; word++)
        if (slice_equals(slice_trim((struct slice){value, strlen(value)}), *word))
            return true;
    return false;
}

void features_add_step(void *owner, const struct config_setting *setting)
{
    static const char *const subroutines[] = {"tally-request,", "tally-outbound,",
                                              "tally-phone,", "tally-rules,", NULL};
    struct features *used = owner;

    if (slice_equals(setting->name, "clearglobalvars") &&
        strcasecmp(setting->section, "general") == 0)
        used->clears_globals = is_true(setting->value);
    used->names_payer |= (slice_equals(setting->name, "set_var") ||
                          slice_equals(setting->name, "endpoint/set_var")) &&
                         strstr(setting->value, "TALLY_PAYER=") != NULL;
    if (dialplan_is_tallys(setting->section) ||
        !(slice_equals(setting->name, "exten") || slice_equals(setting->name, "same")))
        return;
    used->minutes |= strstr(setting->value, "tally-minutes,") != NULL;
    used->payer |= strstr(setting->value, "tally-phone,") != NULL;
    used->dials_uri |= strstr(setting->value, "/sip:") != NULL ||
                       strstr(setting->value, "/sips:") != NULL ||
                       strstr(setting->value, "PJSIP_DIAL_CONTACTS(") != NULL;
    for (const char *const *name = subroutines; *name != NULL; name++)
        used->subroutines |= strstr(setting->value, *name) != NULL;
}

struct features features_find(const char *globals, const char *configs, bool freepbx)
{
    struct features used = {
        .rules = outbound_rules_set(globals),
        .freepbx = freepbx,
        .watcher = doctor_after_prefix(globals, "TALLY_WATCHER=yes\n") != NULL,
        .tone = tone_is_on(globals)};

    config_visit_all(configs, features_add_step, &used);
    used.own_meters = used.minutes;
    used.minutes |= used.rules.metered || used.rules.locks;
    used.payer |= used.rules.any && !freepbx;
    used.subroutines |= used.minutes || used.rules.any || freepbx;
    return used;
}
