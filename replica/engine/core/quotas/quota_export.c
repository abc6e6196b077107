#include "replica/engine/core/quota_export.h"

#include <string.h>

#include "common/base/minmax.h"
#include "common/request/carry_msg.h"
#include "replica/engine/core/internal.h"
#include "replica/engine/core/quotas/quota_internal.h"

/* Returns the window's total without its reports. */
static int64_t sum_of(const struct quota *quota, const struct quota_window *window)
{
    uint64_t amount = window->amount;

    for (const struct quota_record *r = quota->records; r != NULL; r = r->above)
        if (r->window == window && quota_is_report(&r->value))
            amount -= (uint64_t)r->value.amount;
    return quota_clamp(amount);
}

static void export_report(const struct quota_record *report, struct exported_quota out,
                          exported_quota_fn *fn, void *arg)
{
    char bytes[QUOTA_VALUE_MAX + OF_MAX_BYTES];
    struct quota_value value = report->value;
    size_t len;

    value.is_charge = false;
    len = quota_value_write(&value, NULL, bytes);
    memcpy(bytes + len, out.of, strlen(out.of));
    out.kind = EXPORTED_REPORT;
    out.record = (struct msg_text){bytes, (uint8_t)(len + strlen(out.of))};
    out.id = quota_derive_id(&report->id, value.type);
    out.ends_ms = report->window != NULL ? report->ends_ms : CALL_REPORT_UNCOUNTED;
    out.has_expired = false; /* Its id outlasts its period. */
    fn(arg, &out);
}

static void export_quota(const struct core *core, const struct quota *quota,
                         exported_quota_fn *fn, void *arg)
{
    char bytes[QUOTA_VALUE_MAX];
    struct exported_quota out = {.name = quota->prefix,
                                 .of = quota->prefix + strlen(quota->prefix) + 1,
                                 .kind = EXPORTED_SUM,
                                 .record.bytes = bytes};

    for (const struct quota_window *w = quota->windows; w != NULL; w = w->next) {
        out.record.len = quota_value_write(
            &(struct quota_value){.type = w->period,
                                  .amount = sum_of(quota, w),
                                  .max = w->max,
                                  .number = (int64_t)min_u64(w->top_rank, TOTAL_MAX),
                                  .stale_s = w->stale_s},
            NULL, bytes);
        out.ends_ms = w->ends_ms;
        out.has_expired = !quota_window_is_live(w, core_wall(core));
        fn(arg, &out);
    }
    for (const struct quota_record *r = quota->records; r != NULL; r = r->above) {
        if (quota_is_report(&r->value))
            export_report(r, out, fn, arg);
        if (!quota_is_receipt(&r->value))
            continue;
        out.kind = strcmp(out.of, QUOTA_MERGED_REPORTS_KEY) == 0 ? EXPORTED_REPORT_RECEIPT
                                                                 : EXPORTED_RECEIPT;
        out.record.len = quota_value_write(&r->value, NULL, bytes);
        out.id = r->id;
        out.has_expired = quota_receipt_has_expired(core, r, core_wall(core));
        fn(arg, &out);
    }
}

/* The order of the index depends on which checkpoint was loaded, but that of the map does not. */
void core_export_quotas(const struct core *core, exported_quota_fn *fn, void *arg)
{
    const struct ordered_map *map = core_component_state(core, COMPONENT_LIMITS);
    const struct quota *previous = NULL;

    for (struct ordered_map_cursor at = {.key = ""};
         ordered_map_next(map, at.key, at.key_len, &at);) {
        const struct quota *quota =
            quota_is_key(at.key, at.key_len)
                ? quota_index_find(quotas_index(core), at.key,
                                   (uint8_t)(at.key_len - ID_BYTES))
                : NULL;

        if (quota == NULL || quota == previous ||
            strcmp(quota->prefix, CARRY_CURSOR_QUOTA) == 0)
            continue;
        export_quota(core, quota, fn, arg);
        previous = quota;
    }
}
