#include "replica/state/former_locks_file.h"

#include <stdlib.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/request/key.h"
#include "common/request/phone_lock.h"
#include "common/rules/phone_setting.h"
#include "replica/engine/cluster/join.h"
#include "replica/engine/dir/state_dir.h"
#include "replica/output/json_get.h"
#include "replica/phones/former_labels.h"
#include "replica/phones/former_locks.h"
#include "replica/phones/locks.h"

#define FORMER_LOCKS_FILE "former-locks"

static bool is_merging(void)
{
    char dir[CLUSTER_JOIN_DIR_SIZE];

    for (unsigned number = 0; cluster_join_next_former_log(&number, dir);)
        if (cluster_join_is_to_merge(dir))
            return true;
    return false;
}

void former_locks_file_load(void)
{
    json_error_t error;

    if (access(FORMER_LOCKS_FILE, F_OK) != 0)
        return;
    former_locks_set(json_load_file(FORMER_LOCKS_FILE, 0, &error));
    if (!json_is_object(former_locks_list(true)) ||
        !json_is_object(former_locks_list(false))) {
        log_warn("cannot read " FORMER_LOCKS_FILE " in the state directory, so locked "
                 "phones can call until the merge is complete: %s",
                 former_locks_get() == NULL ? error.text : "it is damaged");
        former_locks_set(NULL);
    }
}

/* json_dumps() may not be called while the arena is in use. */
static enum err store(void)
{
    const size_t len = json_dumpb(former_locks_get(), NULL, 0, 0);
    char *text = len > 0 ? malloc(len) : NULL;
    const enum err err =
        text != NULL && json_dumpb(former_locks_get(), text, len, 0) == len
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

enum err former_locks_file_save(const struct core *core)
{
    if (former_locks_get() == NULL)
        former_locks_set(json_pack("{s:{}, s:{}}", "manual", "fraud"));
    return add_fraud_locks(core) && add_manual_locks(core) ? store() : ERR_MEMORY;
}

void former_locks_file_expire(void)
{
    if (former_locks_get() == NULL || is_merging())
        return;
    former_locks_set(NULL);
    unlink(FORMER_LOCKS_FILE);
}

void former_locks_file_prune(const struct core *core, unsigned country)
{
    former_locks_file_expire();
    /* If the file cannot be replaced, a restart brings these locks back until the merge ends. */
    if (former_locks_forget_arrived(core, country))
        (void)store();
}
