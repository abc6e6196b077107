#include "replica/ctl/cmd/cluster/merge/used_prefixes.h"

#include <stdio.h>
#include <string.h>

#include "common/base/oom.h"
#include "replica/output/json_get.h"

void used_prefixes_clear(struct used_prefixes *used)
{
    json_decref(used->set);
    *used = (struct used_prefixes){0};
}

static void add(struct used_prefixes *used, const char *prefix, bool is_of_pbx)
{
    if (used->set == NULL)
        used->set = json_object();
    if (!json_get_true(used->set, prefix))
        oom_check(json_object_set_new(used->set, prefix, json_boolean(is_of_pbx)) == 0);
}

void used_prefixes_add_name(struct used_prefixes *used, struct slice name)
{
    char prefix[SITE_PREFIX_SIZE];

    if (site_prefix_of_name(name, prefix))
        add(used, prefix, false);
}

static void add_list(struct used_prefixes *used, const json_t *list)
{
    const char *name;
    json_t *value;

    json_object_foreach(json_object_get(list, "prefix"), name, value)
    {
        if (*name == '\0' || site_prefix_valid(name))
            add(used, name, true);
    }
    json_object_foreach(json_object_get(list, "phone"), name, value)
    {
        used_prefixes_add_name(used, (struct slice){name, strlen(name)});
    }
}

void used_prefixes_add_lists(struct used_prefixes *used, const json_t *inventory,
                             const json_t *current)
{
    size_t earlier;

    add_list(used, inventory);
    earlier = json_object_size(used->set);
    add_list(used, current);
    used->has_new = json_object_size(used->set) > earlier;
    used->is_partial = json_get_true(current, "partial");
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
