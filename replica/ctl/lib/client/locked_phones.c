#include "replica/ctl/lib/client/locked_phones.h"

#include <string.h>

#include "common/request/phone_lock.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"

enum { TIMEOUT_MS = 3000 };

json_t *locked_phones_fetch(struct ctl_node *node)
{
    json_auto_t *locks = node->running ? json_array() : NULL, *page = NULL;

    while (locks != NULL && (page == NULL || json_get_true(page, "more"))) {
        json_t *request = listing_request("locks", NULL, page);

        json_decref(page);
        if (ctl_node_try_request(node, request, TIMEOUT_MS, &page) != ERR_OK ||
            json_array_extend(locks, json_object_get(page, "locks")) != 0)
            return NULL;
    }
    return json_incref(locks);
}

bool locked_phones_is_alert(const json_t *lock)
{
    return strcmp(json_get_text(lock, "phone", ""), PHONE_NONE) == 0;
}
