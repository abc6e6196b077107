/* common/rules/phone_terms.h: Reports which outbound rules applied to a phone's call.
 * The settings are in Asterisk, and a total does not show that its rule has been lifted.
 *
 * No I/O. Reports go to the handler of the process; tallyd keeps each phone's latest one
 * in memory (replica/phones/terms_table.h). */
#ifndef COMMON_RULES_PHONE_TERMS_H
#define COMMON_RULES_PHONE_TERMS_H
#include "common/request/msg.h"
#include "common/rules/settings.h"

enum terms_quota { TERMS_CALLS, TERMS_MINUTES, TERMS_PREPAID, TERMS_QUOTAS };

enum {
    TERMS_NO_MAX = -1,
    /* The setting is empty, so the site's own dialplan may cap the quota. */
    TERMS_UNKNOWN = -2,
};

struct phone_terms {
    int64_t max[TERMS_QUOTAS]; /* a maximum, which is 0 for credit, or a value above */
    bool checks_locks;
};

/* is_set[] says which settings are not empty. */
void phone_terms_report(struct msg_text phone, unsigned country,
                        const struct rules_plan *plan, const bool is_set[RULES_SETTINGS]);

typedef void phone_terms_handler(struct msg_text phone, unsigned country,
                                 const struct phone_terms *terms);

/* Sets the handler of this process. With NULL, the default, reports are discarded. */
void phone_terms_set_handler(phone_terms_handler *handler);

#endif
