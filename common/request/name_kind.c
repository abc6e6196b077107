#include "common/request/name_kind.h"

#include <assert.h>
#include <stdbool.h>
#include <string.h>

#include "common/request/warning.h"

static const struct {
    enum name_kind kind;
    const char *noun, *advice;
} kinds[] = {
    {NAME_COUNTER, "counter",
     "read it with get without options, or change it with tallyctl set"},
    {NAME_QUOTA, "quota without keys",
     "read it with get without of, or use tallyctl quotas, add, set or forget"},
    {NAME_KEYED_QUOTA, "quota with keys",
     "read it with get and of, list it with tallyctl quotas, or give --of to tallyctl add, set or forget"},
    {NAME_LIMIT, "limit without keys",
     "use limit or free without of, or tallyctl limits"},
    {NAME_KEYED_LIMIT, "limit with keys",
     "use limit or free with of, or tallyctl limits"},
    {NAME_NOTE, "note without keys", "use recall, remember or forget without of"},
    {NAME_KEYED_NOTE, "note with keys",
     "use recall, remember or forget with of, or tallyctl notes"},
    {NAME_VOTE, "vote", "use the counters of its candidates, or tallyctl close"},
};

static const char reset_advice[] =
    ". A call cannot reset a quota: see \"A PIN with three tries\" in applications.md";

void name_kind_warn(const char *name, size_t len, const char *operation, unsigned wanted,
                    unsigned found)
{
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds && (found & wanted) == 0; i++) {
        const bool is_reset =
            (kinds[i].kind & NAME_ANY_QUOTA) != 0 && strcmp(operation, "forget") == 0;

        if ((found & kinds[i].kind) == 0)
            continue;
        warning_report_missing(
            WARNING_IGNORED, wanted, name, len,
            "the name belongs to a %s, which this '%s' does not apply to: %s%s",
            kinds[i].noun, operation, kinds[i].advice, is_reset ? reset_advice : "");
        return;
    }
}

/* Returns the dialplan's spelling of the first period in a nonempty set. */
static const char *period_text(unsigned periods)
{
    static const char *const texts[] = {"no period", "per=hour",  "per=day",
                                        "per=week",  "per=month", "for="};
    size_t i = 0;

    static_assert((1U << sizeof texts / sizeof *texts) - 1 == NAME_PERIOD_ANY,
                  "one text for each flag");
    while ((periods & 1U << i) == 0)
        i++;
    return texts[i];
}

void name_period_warn(const char *name, size_t len, const char *operation,
                      unsigned wanted, unsigned found)
{
    if (wanted == 0 || (found & NAME_PERIOD_ANY) == 0 || (found & wanted) != 0)
        return;
    warning_report_missing(
        WARNING_CONFLICTING, name_uses(0, wanted), name, len,
        "the quota is counted with %s, but not with %s as in this '%s': each period has its own total, so give the period of the counts",
        period_text(found), period_text(wanted), operation);
}
