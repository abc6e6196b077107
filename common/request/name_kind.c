#include "common/request/name_kind.h"

#include "common/request/warning.h"

static const struct {
    enum name_kind kind;
    const char *noun, *advice;
} kinds[] = {
    {NAME_COUNTER, "counter",
     "read it with get without options, or change it with tallyctl set"},
    {NAME_QUOTA, "quota without keys",
     "read it with get without of, or use tallyctl quotas, forget, or set with --for or --per"},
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

void name_kind_warn(const char *name, size_t len, const char *operation, unsigned wanted,
                    unsigned found)
{
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds && (found & wanted) == 0; i++) {
        if ((found & kinds[i].kind) == 0)
            continue;
        warning_report(WARNING_IGNORED, name, len,
                       "the name belongs to a %s, which this '%s' does not apply to: %s",
                       kinds[i].noun, operation, kinds[i].advice);
        return;
    }
}
