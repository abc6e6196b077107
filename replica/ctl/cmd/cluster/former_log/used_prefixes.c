#include "replica/ctl/cmd/cluster/former_log/used_prefixes.h"

#include <stdio.h>
#include <string.h>

#include "replica/output/json_get.h"

void used_prefixes_clear(struct used_prefixes *used)
{
    json_decref(used->set);
    *used = (struct used_prefixes){0};
}

static bool add(struct used_prefixes *used, const char *prefix, bool is_of_pbx)
{
    if (used->set == NULL)
        used->set = json_object();
    return json_get_true(used->set, prefix) ||
           json_object_set_new(used->set, prefix, json_boolean(is_of_pbx)) == 0;
}

bool used_prefixes_add_name(struct used_prefixes *used, struct slice name)
{
    char prefix[SITE_PREFIX_SIZE];

    return !site_prefix_of_name(name, prefix) || add(used, prefix, false);
}

static bool add_list(struct used_prefixes *used, const json_t *list)
{
    const char *name;
    json_t *value;

    json_object_foreach(json_object_get(list, "prefix"), name, value)
    {
        if ((*name == '\0' || site_prefix_valid(name)) && !add(used, name, true))
            return false;
    }
    json_object_foreach(json_object_get(list, "phone"), name, value)
    {
        if (!used_prefixes_add_name(used, (struct slice){name, strlen(name)}))
            return false;
    }
    return true;
}

bool used_prefixes_add_lists(struct used_prefixes *used, const json_t *inventory,
                             const json_t *current)
{
    size_t earlier;

    if (!add_list(used, inventory))
        return false;
    earlier = json_object_size(used->set);
    if (!add_list(used, current))
        return false;
    used->has_new = json_object_size(used->set) > earlier;
    used->is_partial = json_get_true(current, "partial");
    return true;
}

bool used_prefixes_has(const struct used_prefixes *used, const char *prefix)
{
    return *prefix != '\0' && json_object_get(used->set, prefix) != NULL;
}

void used_prefixes_find_free(const struct used_prefixes *used,
                             const struct site_phones *joining,
                             char prefix[SITE_PREFIX_SIZE])
{
    for (unsigned round = 1;; round++)
        for (int letter = 'b'; letter <= 'z'; letter++) {
            if (round == 1)
                snprintf(prefix, SITE_PREFIX_SIZE, "%c-", letter);
            else
                snprintf(prefix, SITE_PREFIX_SIZE, "%c%u-", letter, round);
            if (!used_prefixes_has(used, prefix) &&
                !site_phones_has_site(joining, prefix))
                return;
        }
}

const struct site_phone *used_prefixes_find_phone(const struct used_prefixes *used,
                                                  const struct site_phones *joining,
                                                  const char *prefix)
{
    for (const struct site_phone *p = joining->table; p != NULL; p = p->hh.next) {
        char site[SITE_PREFIX_SIZE];

        if (p->exists && site_phones_site_of(joining, p->name, site) &&
            strcmp(site, prefix) != 0 && used_prefixes_has(used, site))
            return p;
    }
    return NULL;
}
