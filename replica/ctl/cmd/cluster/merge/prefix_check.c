#include "replica/ctl/cmd/cluster/merge/prefix_check.h"

#include <string.h>

#include "common/request/key.h"

/* Returns false if the name is not a valid prefix followed by the name of another phone. */
static bool extends_other_name(const struct site_phones *phones,
                               const struct site_phone *phone,
                               char prefix[SITE_PREFIX_SIZE])
{
    const struct slice name = {phone->name.bytes, phone->name.len};
    const size_t len = slice_find(name, "-") + 1;

    return len < name.len && site_prefix_parse((struct slice){name.at, len}, prefix) &&
           site_phones_find(phones, (struct msg_text){name.at + len,
                                                      (uint8_t)(name.len - len)}) != NULL;
}

static const struct site_phone *last_caller(const struct site_phones *phones,
                                            const char *prefix)
{
    const struct site_phone *last = NULL;
    char other[SITE_PREFIX_SIZE];

    for (const struct site_phone *p = phones->table; p != NULL; p = p->hh.next)
        if (p->last_call > (last != NULL ? last->last_call : 0) &&
            (site_phones_is_phone(phones, prefix, p) ||
             extends_other_name(phones, p, other)))
            last = p;
    return last;
}

bool prefix_of_site(const struct site_phones *phones, char site[SITE_PREFIX_SIZE])
{
    const struct site_phone *last = last_caller(phones, "");

    if (last == NULL)
        return false;
    if (last->has_terms || extends_other_name(phones, last, site))
        (void)site_phones_site_of(phones, last->name, site);
    else
        *site = '\0';
    return true;
}

bool prefix_suggested(const struct site_phones *phones, char prefix[SITE_PREFIX_SIZE])
{
    const struct site_phone *last = last_caller(phones, "");

    return last != NULL && !last->has_terms && extends_other_name(phones, last, prefix);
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

static bool is_named_caller_without_terms(const struct site_phone *phone,
                                          const char *prefix)
{
    const struct slice local =
        slice_from((struct slice){phone->name.bytes, phone->name.len}, strlen(prefix));

    return !phone->has_terms && slice_span(local, SLICE_DIGITS) < local.len;
}

static const struct site_phone *find_undecided(const struct site_phones *phones,
                                               const char *prefix)
{
    for (const struct site_phone *p = phones->table; p != NULL && phones->keep == NULL;
         p = p->hh.next)
        if (p->exists && !site_phones_is_phone(phones, prefix, p) &&
            !key_is_phone(p->name.bytes, p->name.len, phones->country))
            return p;
    return NULL;
}

static struct prefix_finding finding_if(enum prefix_problem problem,
                                        const struct site_phone *phone)
{
    return (struct prefix_finding){phone != NULL ? problem : PREFIX_OK, phone};
}

static struct prefix_finding check_without_prefix(const struct site_phones *former)
{
    char site[SITE_PREFIX_SIZE];

    if (prefix_of_site(former, site) && *site != '\0')
        return finding_if(PREFIX_MISSING, first_to_rename(former, site));
    if (prefix_suggested(former, site) && first_to_rename(former, site) != NULL)
        return finding_if(PREFIX_SUSPECTED, last_caller(former, ""));
    return (struct prefix_finding){PREFIX_OK, NULL};
}

struct prefix_finding prefix_check(const struct site_phones *former,
                                   const struct site_phones *later, const char *prefix)
{
    const struct site_phone *last = later != NULL ? last_caller(later, prefix) : NULL,
                            *found;

    if (*prefix == '\0')
        return check_without_prefix(former);
    last = last != NULL ? last : last_caller(former, prefix);
    if (last == NULL)
        return (struct prefix_finding){PREFIX_UNTESTED, NULL};
    if (!site_phones_has_prefix(last, prefix))
        return finding_if(PREFIX_LAST_CALL, last);
    if ((found = find_split_stay(former, later, prefix)) != NULL)
        return finding_if(PREFIX_CHECK_OUT, found);
    if (is_named_caller_without_terms(last, prefix) &&
        (found = find_undecided(former, prefix)) != NULL)
        return finding_if(PREFIX_UNDECIDED, found);
    return finding_if(PREFIX_NUMBER, find_number(former, later, prefix));
}
