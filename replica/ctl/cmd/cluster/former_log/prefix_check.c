#include "replica/ctl/cmd/cluster/former_log/prefix_check.h"

#include "common/request/key.h"

const struct site_phone *prefix_last_caller(const struct site_phones *phones,
                                            const char *prefix)
{
    const struct site_phone *last = NULL;

    for (const struct site_phone *p = phones->table; p != NULL; p = p->hh.next)
        if (p->last_call > (last != NULL ? last->last_call : 0) &&
            site_phones_is_phone(phones, prefix, p))
            last = p;
    return last;
}

static const struct site_phone *first_to_rename(const struct site_phones *phones,
                                                const char *prefix)
{
    const struct site_phone *p = phones->table;

    while (p != NULL && !site_phones_is_renamed(phones, prefix, p->name))
        p = p->hh.next;
    return p;
}

static bool has_split_stay(const struct site_phones *former,
                           const struct site_phones *later, const char *prefix,
                           const struct site_phone *plain)
{
    const struct site_phone *before =
                                site_phones_find_prefixed(former, prefix, plain->name),
                            *after = later != NULL ? site_phones_find_prefixed(
                                                         later, prefix, plain->name)
                                                   : NULL;

    if (after != NULL && after->last_check_out != 0)
        return true;
    return before != NULL &&
           (before->last_check_out != 0 ||
            (before->first_count != 0 && before->first_count < plain->last_check_out));
}

static const struct site_phone *find_split_stay(const struct site_phones *former,
                                                const struct site_phones *later,
                                                const char *prefix)
{
    for (const struct site_phone *p = former->table; p != NULL; p = p->hh.next)
        if (p->has_bill && site_phones_is_renamed(former, prefix, p->name) &&
            has_split_stay(former, later, prefix, p))
            return p;
    return NULL;
}

/* One such phone that has called with the prefix shows that the PBX spells them as they are stored. */
static const struct site_phone *find_number(const struct site_phones *former,
                                            const struct site_phones *later,
                                            const char *prefix)
{
    const struct site_phone *found = NULL;

    for (const struct site_phone *p = former->table; p != NULL; p = p->hh.next) {
        if (!key_is_phone(p->name.bytes, p->name.len, former->country) ||
            !site_phones_is_renamed(former, prefix, p->name))
            continue;
        if (site_phones_find_prefixed(former, prefix, p->name) != NULL ||
            (later != NULL && site_phones_find_prefixed(later, prefix, p->name) != NULL))
            return NULL;
        found = found != NULL ? found : p;
    }
    return found;
}

static struct prefix_finding finding_if(enum prefix_problem problem,
                                        const struct site_phone *phone)
{
    return (struct prefix_finding){phone != NULL ? problem : PREFIX_OK, phone};
}

struct prefix_finding prefix_check(const struct site_phones *former,
                                   const struct site_phones *later, const char *prefix)
{
    const struct site_phone *last =
                                later != NULL ? prefix_last_caller(later, prefix) : NULL,
                            *split;

    last = last != NULL ? last : prefix_last_caller(former, prefix);
    if (*prefix == '\0')
        return finding_if(PREFIX_MISSING,
                          last != NULL ? first_to_rename(former, last->site) : NULL);
    if (last == NULL)
        return finding_if(PREFIX_UNTESTED, first_to_rename(former, prefix));
    if (!site_phones_has_prefix(last, prefix))
        return finding_if(PREFIX_LAST_CALL, last);
    split = find_split_stay(former, later, prefix);
    return split != NULL ? finding_if(PREFIX_CHECK_OUT, split)
                         : finding_if(PREFIX_NUMBER, find_number(former, later, prefix));
}
