/* common/rules/phone_setting.h: A phone's manual lock or stored allowance, such as
 * "on at=MS by=desk" or "2000 at=MS by=desk" (phone_notes.h). No I/O. */
#ifndef COMMON_RULES_PHONE_SETTING_H
#define COMMON_RULES_PHONE_SETTING_H
#include "common/rules/phone_notes.h"
#include "common/rules/settings.h"

/* The quotas that can have an allowance. */
enum allowance { ALLOWANCE_MINUTES, ALLOWANCE_CALLS, ALLOWANCES };

extern const struct allowance_spec {
    const char *quota;
    const char *option; /* of tallyctl phone */
    enum phone_note note;
    enum rules_setting setting;
} allowance_specs[ALLOWANCES];

enum { ALLOWANCE_MAX = 999999999 }; /* as in the globals */

/* A cleared setting is stored for this long, so that the log says who has cleared it. */
enum { PHONE_SETTING_OFF_MS = 24 * 60 * 60 * 1000 };

struct phone_setting {
    enum { SETTING_OFF, SETTING_ON, SETTING_UNLIMITED, SETTING_MAX } state;
    int64_t max; /* with SETTING_MAX */
    uint64_t at_ms;
    char by[PHONE_AUTHOR_SIZE];
};

/* An empty or invalid value is SETTING_OFF. */
struct phone_setting phone_setting_parse(struct msg_text value);
/* Returns the value, which is in `text`. */
struct msg_text phone_setting_format(const struct phone_setting *setting,
                                     char text[PHONE_NOTE_SIZE]);
/* Parses the response to a recall. A failed read is SETTING_OFF. */
struct phone_setting phone_setting_of(const struct msg_response *response);

static inline bool phone_setting_is_allowance(const struct phone_setting *setting)
{
    return setting->state == SETTING_UNLIMITED || setting->state == SETTING_MAX;
}

/* Returns the allowance that is in force. A setting replaces only the global's maximum: the
 * global still decides whether the phone is counted. */
struct rules_allowance phone_setting_apply(struct phone_setting setting,
                                           struct rules_allowance global);

#endif
