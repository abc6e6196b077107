#include "replica/ctl/cmd/doctor/asterisk/stored_settings.h"

#include "common/rules/phone_notes.h"
#include "common/rules/quota_names.h"
#include "replica/ctl/lib/client/phone_settings.h"

static const struct stored_kind {
    const char *kind, *quota, *title;
    /* An allowance replaces only the maximum, so this setting must count the phone. */
    enum rules_setting setting;
    struct rules_obstacle if_empty;
} kinds[] = {
    {.kind = "lock", .quota = "", .title = "manual lock"},
    {"allowance",
     MINUTES_QUOTA,
     "allowance of minutes",
     RULES_MONTHLY_MINUTES,
     {"TALLY_MONTHLY_MINUTES is empty", "set it, for example to unlimited"}},
    {"allowance",
     CALLS_QUOTA,
     "allowance of calls",
     RULES_MONTHLY_CALLS,
     {"TALLY_MONTHLY_CALLS is empty", "set it, for example to unlimited"}},
};

static const struct rules_obstacle no_rule = {
    "no outbound rule is set", "set one, such as TALLY_MONTHLY_MINUTES=unlimited"};

static void warn_if_stored(struct doctor *d, const json_t *stored,
                           const struct stored_kind *kind, struct rules_obstacle obstacle)
{
    const json_t *item;
    const char *first = NULL;
    size_t i, count = 0;

    json_array_foreach(stored, i, item)
    {
        if (strcmp(json_get_text(item, "kind", ""), kind->kind) == 0 &&
            strcmp(json_get_text(item, "quota", ""), kind->quota) == 0 && count++ == 0)
            first = json_get_text(item, "phone", "?");
    }
    if (first != NULL)
        doctor_warn(d, RULES_CHECK,
                    "the %s for %s%s is not in force on this Asterisk, because %s: %s",
                    kind->title, first, count > 1 ? " and for other phones" : "",
                    obstacle.cause, obstacle.remedy);
}

void stored_settings_check(struct doctor *d, const struct slice value[RULES_SETTINGS],
                           bool has_rules)
{
    /* A node that is still catching up cannot list notes. The check "serving" reports that, and
     * the listing would print a second error beside doctor's output. */
    json_auto_t *stored = doctor_can_list(d, phone_note_names[PHONE_NOTE_LOCK])
                              ? ctl_list_phone_settings(d->ctl)
                              : NULL;

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        const struct stored_kind *kind = &kinds[i];

        if (kind->if_empty.cause != NULL && value[kind->setting].len == 0)
            warn_if_stored(d, stored, kind, kind->if_empty);
        else if (!has_rules)
            warn_if_stored(d, stored, kind, no_rule);
    }
}
