#include "replica/phones/former_locks.h"

#include <string.h>

#include "common/request/key.h"
#include "common/request/phone_lock.h"
#include "common/rules/phone_setting.h"

static json_t *locks;

void former_locks_set(json_t *all)
{
    json_decref(locks);
    locks = all;
}

json_t *former_locks_get(void)
{
    return locks;
}

json_t *former_locks_list(bool is_manual)
{
    return json_object_get(locks, is_manual ? "manual" : "fraud");
}

/* ---- locks that have arrived ---- */

static bool has_arrived(const struct core *core, unsigned country, bool is_manual,
                        const char *listed)
{
    char key[OF_MAX_BYTES + 1], lower_case[OF_MAX_BYTES];
    const size_t len = key_unescape(listed, strlen(listed), key);
    const struct msg_text phone = {key, (uint8_t)len};
    struct msg_response response;
    struct msg_request read;

    if (len == 0 || len > OF_MAX_BYTES)
        return true;
    read = is_manual ? phone_note_recall(PHONE_NOTE_LOCK, phone, country, lower_case)
                     : phone_lock_read(phone, country);
    read.key_form = KEY_FROM_EXPORT; /* as the merge writes it */
    core_read(core, &read, &response);
    return is_manual ? phone_setting_of(&response).state == SETTING_ON
                     : phone_lock_is_set(&response);
}

static size_t forget_arrived(const struct core *core, unsigned country, bool is_manual)
{
    json_t *list = former_locks_list(is_manual), *lock;
    const size_t before = json_object_size(list);
    const char *listed;
    void *next;

    json_object_foreach_safe(list, next, listed, lock)
    {
        if (has_arrived(core, country, is_manual, listed))
            json_object_del(list, listed);
    }
    return before - json_object_size(list);
}

bool former_locks_forget_arrived(const struct core *core, unsigned country)
{
    return forget_arrived(core, country, true) + forget_arrived(core, country, false) > 0;
}

/* ---- requests ---- */

static bool is_listed(const json_t *list, const struct msg_request *request)
{
    char listed[KEY_ESCAPED_SIZE];
    struct key_spellings all;

    key_spellings(request, &all);
    for (size_t i = 0; i < all.count; i++) {
        key_escape(all.key[i].bytes, all.key[i].len, listed);
        if ((!all.released_is_lossy || i == all.canonical) &&
            json_object_get(list, listed) != NULL)
            return true;
    }
    return false;
}

void former_locks_apply(const struct msg_request *request, struct msg_response *response)
{
    /* The merge itself must see what the cluster has. */
    if (locks == NULL || request->key_form != KEY_FROM_CALL ||
        !phone_lock_applies(request->of) || !status_has_number(response->status))
        return;
    if (request->verb == VERB_GET && phone_lock_is_request(request)) {
        if (response->total <= 0 && is_listed(former_locks_list(false), request))
            response->total = LOCK_BY_CALLS;
    } else if (request->verb == VERB_RECALL &&
               phone_note_named(request->name, request->name_len) == PHONE_NOTE_LOCK &&
               is_listed(former_locks_list(true), request)) {
        response->text = phone_text("on");
    }
}
