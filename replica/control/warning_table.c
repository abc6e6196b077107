#include "replica/control/warning_table.h"

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/ipc/shared_text.h"
#include "common/ipc/shmem.h"

struct warning_entry {
    _Atomic uint64_t key; /* hash of the name and the format */
    _Atomic uint64_t count, last_ms;
    /* Earliest times of the next log line for this warning, and for any in this entry. */
    _Atomic uint64_t repeat_log_ms, entry_log_ms;
    _Atomic char name[WARNING_NAME_SIZE], advice[WARNING_ADVICE_SIZE];
};

static struct warning_entry (*table)[WARNING_TABLE_PER_KIND];

static struct warning_entry *find_or_replace(const struct warning *warning)
{
    const uint64_t key =
        31 * shared_text_hash(warning->name) + shared_text_hash(warning->format);
    struct warning_entry *entries = table[warning->kind], *oldest = entries;

    for (size_t i = 0; i < WARNING_TABLE_PER_KIND; i++) {
        if (entries[i].key == key)
            return &entries[i];
        if (entries[i].last_ms < oldest->last_ms)
            oldest = &entries[i];
    }
    oldest->count = oldest->repeat_log_ms = 0;
    oldest->key = key;
    return oldest;
}

bool warning_table_record(const struct warning *warning, uint64_t now_ms)
{
    struct warning_entry *entry = find_or_replace(warning);

    entry->last_ms = now_ms;
    shared_text_store(entry->name, sizeof entry->name, warning->name);
    shared_text_store(entry->advice, sizeof entry->advice, warning->advice);
    entry->count++;
    if (now_ms < entry->repeat_log_ms || now_ms < entry->entry_log_ms)
        return false;
    entry->repeat_log_ms = now_ms + WARNING_TABLE_REPEAT_LOG_MS;
    entry->entry_log_ms = now_ms + WARNING_TABLE_ENTRY_LOG_MS;
    return true;
}

static void record_and_log(const struct warning *warning)
{
    if (warning_table_record(warning, clock_mono_ms()))
        log_warn("%s: %s: %s", warning->name, warning_kind_name(warning->kind),
                 warning->advice);
}

enum err warning_table_map(void)
{
    table = shmem_map(WARNING_KINDS * sizeof *table);
    if (table == NULL)
        return ERR_MEMORY;
    warning_set_handler(record_and_log);
    return ERR_OK;
}

static void append_if_recent(json_t *list, enum warning_kind kind,
                             const struct warning_entry *entry, uint64_t now_ms)
{
    const uint64_t count = entry->count, last_ms = entry->last_ms,
                   age_ms = now_ms > last_ms ? now_ms - last_ms : 0;
    char name[WARNING_NAME_SIZE], advice[WARNING_ADVICE_SIZE];

    if (count == 0 || age_ms > WARNING_TABLE_RECENT_MS)
        return;
    json_array_append_new(
        list, json_pack("{s:s, s:s, s:s, s:I, s:I}", "kind", warning_kind_name(kind),
                        "name", shared_text_load(entry->name, sizeof name, name),
                        "advice", shared_text_load(entry->advice, sizeof advice, advice),
                        "count", (json_int_t)count, "last_ms", (json_int_t)age_ms));
}

json_t *warning_table_json(uint64_t now_ms)
{
    json_t *list = json_array();

    for (enum warning_kind kind = 0; table != NULL && kind < WARNING_KINDS; kind++)
        for (size_t i = 0; i < WARNING_TABLE_PER_KIND; i++)
            append_if_recent(list, kind, &table[kind][i], now_ms);
    return list;
}
