#include "replica/phones/former_locks.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/request/key.h"
#include "common/request/phone_lock.h"
#include "common/rules/phone_setting.h"
#include "replica/engine/cluster/join.h"
#include "replica/engine/dir/state_dir.h"
#include "replica/output/json_get.h"
#include "replica/phones/former_labels.h"
#include "replica/phones/locks.h"

static json_t *locks; /* the file's content, or NULL if there is no file */

json_t *former_locks_list(bool is_manual)
{
    return json_object_get(locks, is_manual ? "manual" : "fraud");
}

static bool is_merging(void)
{
    char dir[CLUSTER_JOIN_DIR_SIZE];

    for (unsigned number = 0; cluster_join_next_former_log(&number, dir);)
        if (cluster_join_is_to_merge(dir))
            return true;
    return false;
}

/* ---- the file ---- */

void former_locks_load(void)
{
    json_error_t error;

    if (access(FORMER_LOCKS_FILE, F_OK) != 0)
        return;
    locks = json_load_file(FORMER_LOCKS_FILE, 0, &error);
    if (!json_is_object(former_locks_list(true)) ||
        !json_is_object(former_locks_list(false))) {
        log_warn("cannot read " FORMER_LOCKS_FILE " in the state directory, so locked "
                 "phones can call until the merge is complete: %s",
                 locks == NULL ? error.text : "it is damaged");
        json_decrefp(&locks);
    }
}

/* json_dumps() may not be called while the arena is in use. */
static enum err store(void)
{
    const size_t len = json_dumpb(locks, NULL, 0, 0);
    char *text = len > 0 ? malloc(len) : NULL;
    const enum err err = text != NULL && json_dumpb(locks, text, len, 0) == len
                             ? state_dir_put(FORMER_LOCKS_FILE, text, len)
                             : ERR_MEMORY;

    free(text);
    return err;
}

static bool add_lock(bool is_manual, const char *listed)
{
    return json_object_set_new(former_locks_list(is_manual), listed, json_true()) == 0;
}

static bool add_fraud_locks(const struct core *core)
{
    struct key_scan scan = key_scan_begin(PHONE_LOCK_QUOTA, NULL);
    bool ok = true;

    for (bool more = true; more && ok;) {
        json_auto_t *page = locks_next_page(core, &scan, &more);

        ok = page != NULL;
        for (size_t i = 0; i < json_array_size(page) && ok; i++)
            ok = add_lock(false, json_get_text(json_array_get(page, i), "phone", ""));
    }
    return ok;
}

static bool add_manual_locks(const struct core *core)
{
    struct note_scan scan = note_scan_begin(PHONE_MANUAL_LOCK, phone_text(""));
    char listed[KEY_ESCAPED_SIZE];
    struct msg_text of, value;

    while (note_scan_next(core, &scan, &of, &value)) {
        key_escape(of.bytes, of.len, listed);
        if (phone_setting_parse(value).state == SETTING_ON && !add_lock(true, listed))
            return false;
    }
    return true;
}

enum err former_locks_save(const struct core *core)
{
    if (locks == NULL)
        locks = json_pack("{s:{}, s:{}}", "manual", "fraud");
    return add_fraud_locks(core) && add_manual_locks(core) ? store() : ERR_MEMORY;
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

void former_locks_prune(const struct core *core, unsigned country)
{
    if (locks == NULL)
        return;
    if (!is_merging()) {
        json_decrefp(&locks);
        unlink(FORMER_LOCKS_FILE);
        return;
    }
    /* If the file cannot be replaced, a restart brings these locks back until the merge ends. */
    if (forget_arrived(core, country, true) + forget_arrived(core, country, false) > 0)
        (void)store();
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
        if (response->total <= 0 && is_listed(former_locks_list(false), request) &&
            is_merging())
            response->total = LOCK_BY_CALLS;
    } else if (request->verb == VERB_RECALL &&
               phone_note_named(request->name, request->name_len) == PHONE_NOTE_LOCK &&
               is_listed(former_locks_list(true), request) && is_merging()) {
        response->text = phone_text("on");
    }
}
