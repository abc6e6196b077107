/* common/rules/phone_terms.h: What the globals said at a phone's latest call, as a note
 * (phone_notes.h) such as "minutes=500 outbound=unset prepaid=no fraud=no at=MS". No I/O.
 *
 * The settings are in Asterisk, and a total does not show that its rule has been lifted. Terms
 * only explain totals: they never decide a call or an amount. */
#ifndef COMMON_RULES_PHONE_TERMS_H
#define COMMON_RULES_PHONE_TERMS_H
#include "common/rules/phone_setting.h"
#include "common/rules/site_prefix.h"

enum term {
    TERM_MINUTES = ALLOWANCE_MINUTES,
    TERM_CALLS = ALLOWANCE_CALLS,
    TERM_PREPAID,
    TERM_FRAUD,
    TERMS
};

extern const struct term_spec {
    const char *field, *quota;
    enum rules_setting setting;
} term_specs[TERMS];

/* The values of a term that are not a maximum. */
enum {
    TERM_UNLIMITED = -1,
    TERM_YES = -2,
    TERM_NO =
        -3, /* The rule does not apply to the phone, or its global has been emptied. */
    /* The global has never been set, so the site's own dialplan may cap the quota. */
    TERM_UNSET = -4,
};

struct phone_terms {
    int64_t value[TERMS];
    uint64_t at_ms; /* the time of the last change, or 0 if the phone has no terms */
    char site[SITE_PREFIX_SIZE]; /* the prefix of the PBX, or "" */
};

/* Returns the word for one of the values above. */
const char *phone_terms_word(int64_t value);
/* A missing or invalid field is TERM_UNSET. */
struct phone_terms phone_terms_parse(struct msg_text value);
/* Returns the value, which is in `text`. */
struct msg_text phone_terms_format(const struct phone_terms *terms,
                                   char text[PHONE_NOTE_SIZE]);

/* Updates stored terms with the plan that the globals give. is_set[] says which of them are not
 * empty, and `site` is a valid prefix or "". Returns true if the terms have changed. */
bool phone_terms_update(struct phone_terms *terms, const struct rules_plan *plan,
                        const bool is_set[RULES_SETTINGS], const char *site,
                        uint64_t now_ms);
struct rules_allowance phone_terms_allowance(const struct phone_terms *terms,
                                             enum allowance allowance);

#endif
