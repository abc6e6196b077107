#include "server/history/rights.h"

#include <stdio.h>
#include <string.h>

static void add_grants(struct conf_tokens *rights, const json_t *token,
                       enum conf_right right)
{
    const json_t *patterns = json_object_get(token, conf_right_names[right]);

    for (size_t i = 0;
         i < json_array_size(patterns) && rights->grant_count < CONF_GRANTS_MAX; i++) {
        const char *pattern = json_string_value(json_array_get(patterns, i));
        struct conf_grant *grant = &rights->grant[rights->grant_count++];

        *grant = (struct conf_grant){.right = right,
                                     .is_prefix = strchr(pattern, '*') != NULL};
        snprintf(grant->stem, sizeof grant->stem, "%.*s", (int)strcspn(pattern, "*"),
                 pattern);
    }
    rights->token[0].end = rights->grant_count;
}

void history_rights_load(struct conf_tokens *rights, const json_t *node)
{
    add_grants(rights, json_object_get(node, "rights"), CONF_RIGHT_HISTORY);
    add_grants(rights, json_object_get(node, "rights"), CONF_RIGHT_READ);
}

bool history_rights_allow(const struct conf_tokens *rights, const char *name, size_t len)
{
    return conf_token_allows(rights, rights->token, CONF_RIGHT_HISTORY, name, len) &&
           conf_token_allows(rights, rights->token, CONF_RIGHT_READ, name, len);
}

bool history_rights_see(const void *rights, const char *name)
{
    return history_rights_allow(rights, name, strlen(name));
}
