/* replica/ctl/cmd/doctor/asterisk/bypassing_trunks.c: Checks the dial strings of FreePBX's Custom Trunks
 * and custom extensions. */
#include <stdio.h>

#include "common/text/decimal.h"
#include "replica/ctl/cmd/doctor/asterisk/bypasses.h"

/* The kinds of route that use a trunk, apart from emergency routes. */
struct trunk_use {
    bool any, charged;
    bool outside; /* neither free nor Intra-Company */
};

static struct trunk_use find_use(const struct route_table *table, unsigned trunk)
{
    struct trunk_use use = {0};

    for (size_t i = 0; i < table->count; i++) {
        const struct route_pattern *p = &table->patterns[i];

        for (size_t t = 0; t < p->trunks && !p->is_emergency; t++)
            if (p->trunk[t] == trunk) {
                const bool is_charged = !route_table_plan(table, p).is_free;

                use.any = true;
                use.charged |= is_charged;
                use.outside |= is_charged && !p->is_intra_company;
            }
    }
    return use;
}

static void warn_of_optimization(struct doctor *d, const struct slice *settings,
                                 unsigned trunk, struct trunk_use use)
{
    const bool loses_minutes = use.charged && (settings[RULES_MONTHLY_MINUTES].len > 0 ||
                                               settings[RULES_PREPAID].len > 0);

    if (loses_minutes || (use.any && settings[RULES_FRAUD_CAP].len > 0))
        doctor_warn(
            d, RULES_CHECK,
            "calls on the Custom Trunk %u %soutlast a lock, because it dials a Local channel without /n: "
            "write its Custom Dial String like Local/$OUTNUM$@CONTEXT/n",
            trunk, loses_minutes ? "use no minutes or credit, and " : "");
}

static bool dials_trunk(struct slice dial_string, const struct freepbx_trunk *trunk)
{
    for (struct slice rest = dial_string; rest.at != NULL;
         rest = dialplan_after(rest, "&"))
        if (freepbx_trunk_is_dialed(
                trunk, slice_trim((struct slice){rest.at, slice_find(rest, "&")})))
            return true;
    return false;
}

/* Each device has a row "/DEVICE/ID/dial : DIAL STRING". `named` has the devices of earlier
 * warnings, because several trunks can share a peer. */
static void warn_of_devices(struct doctor *d, const struct freepbx_trunk *trunk,
                            const char *devices, json_t *named)
{
    enum { NAME_SIZE = 32, SHOWN_MAX = 10 };
    char name[NAME_SIZE], names[(SHOWN_MAX + 1) * (NAME_SIZE + 1)] = "";
    unsigned count = 0;

    for (const char *at = devices; (at = doctor_after_prefix(at, "/DEVICE/")) != NULL;
         at = next_line(at)) {
        const struct slice row = {at, strcspn(at, "\r\n")};
        const size_t len = strlen(names);

        if (!dials_trunk(dialplan_after(row, ": "), trunk))
            continue;
        doctor_copy_slice(name, sizeof name, (struct slice){at, slice_find(row, "/")});
        if (json_object_get(named, name) != NULL)
            continue;
        json_object_set_new(named, name, json_true());
        if (count <= SHOWN_MAX)
            snprintf(names + len, sizeof names - len, " %s",
                     ++count <= SHOWN_MAX ? name : "and others");
    }
    if (count > 0)
        doctor_warn(
            d, RULES_CHECK,
            "no rule applies to these custom extensions, because they dial the trunk %u directly:%s. "
            "Write each one's Dial like Local/NUMBER@from-internal/n",
            trunk->id, names);
}

void bypasses_check_trunks(struct doctor *d, const struct route_table *table,
                           const char *devices)
{
    json_auto_t *named = json_object();

    for (const char *at = table->globals; (at = doctor_after_prefix(at, "OUT_")) != NULL;
         at = next_line(at)) {
        struct freepbx_trunk trunk;
        struct trunk_use use;
        uint64_t id;

        if (!decimal_parse(at, strcspn(at, "=\n"), INT32_MAX, &id))
            continue;
        trunk = freepbx_trunk_read(table->globals, (unsigned)id);
        if (trunk.is_disabled || trunk.leads_to_routes)
            continue;
        use = find_use(table, trunk.id);
        if (trunk.is_optimized)
            warn_of_optimization(d, table->settings, trunk.id, use);
        /* An extension on the trunk to a branch office is an internal number. */
        if (use.outside || !use.any)
            warn_of_devices(d, &trunk, devices, named);
    }
}
