#include "replica/ctl/lib/history/gap_entries.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/array.h"
#include "common/base/minmax.h"
#include "replica/cluster/join.h"
#include "replica/dir/gap_files.h"
#include "replica/history/event.h"
#include "replica/history/reader/recorded_gaps.h"
#include "replica/output/out.h"

/* Returns NULL if out of memory. */
static struct gap_entry *add(struct gap_entries *entries, struct shortfall shortfall)
{
    if (!ARRAY_RESERVE(entries->entry, entries->count, entries->capacity))
        return NULL;
    entries->entry[entries->count] = (struct gap_entry){.shortfall = shortfall};
    return &entries->entry[entries->count++];
}

static bool add_undated(struct gap_entries *entries, enum shortfall_cause cause,
                        const char *file)
{
    return add(entries, (struct shortfall){.cause = cause,
                                           .until_ms = UINT64_MAX,
                                           .file = file}) != NULL;
}

/* ---- lines ---- */

static bool is_grouped(const struct gap *line)
{
    return line->cause == GAP_JOIN ||
           (line->cause == GAP_RESTORE && strcmp(line->kind, GAP_ANY) != 0);
}

static struct gap_entry *find_group(const struct gap_entries *entries,
                                    const struct gap *line, const struct shortfall *like)
{
    for (struct gap_entry *e = entries->entry; e < entries->entry + entries->count; e++)
        if (e->shortfall.cause == like->cause &&
            e->shortfall.is_inherited == like->is_inherited &&
            ((is_grouped(line) && is_grouped(&e->lines.gap[0])) ||
             shortfall_is_same_removal(&e->shortfall, like)))
            return e;
    return NULL;
}

static bool add_lines(struct gap_entries *entries, const struct gap_list *lines,
                      bool is_inherited)
{
    for (size_t i = 0; i < lines->count; i++) {
        const struct gap *line = &lines->gap[i];
        const struct shortfall shortfall = shortfall_of_gap(line, is_inherited);
        struct gap_entry *e =
            entries->count > 0 ? find_group(entries, line, &shortfall) : NULL;

        if (e == NULL)
            e = add(entries, shortfall);
        if (e == NULL || gap_list_add(&e->lines, line) != ERR_OK)
            return false;
        e->shortfall.since_ms = min_u64(e->shortfall.since_ms, line->since_ms);
        e->shortfall.until_ms = max_u64(e->shortfall.until_ms, line->until_ms);
    }
    return true;
}

static bool add_recorded(struct gap_entries *entries, const struct history_extent *log)
{
    struct recorded_gaps gaps;
    const bool ok = recorded_gaps_load(log, &gaps) == ERR_OK &&
                    add_lines(entries, &gaps.own, false) &&
                    add_lines(entries, &gaps.inherited, true) &&
                    (gaps.damaged_file == NULL ||
                     add_undated(entries, SHORTFALL_UNREADABLE, gaps.damaged_file)) &&
                    (gap_stamp_read(GAP_STAMP_ARRIVING) == 0 ||
                     add_undated(entries, SHORTFALL_GAPS_ARRIVING, NULL));

    recorded_gaps_clear(&gaps);
    return ok;
}

/* ---- merges ---- */

static bool add_note(struct gap_entries *entries, const struct unmerged_note *note,
                     bool is_own)
{
    const struct unmerged_gap *gap = &note->gap;
    struct gap line = gap_of_name(GAP_JOIN, event_kind_names[EVENT_QUOTA],
                                  phone_text(gap->quota), gap->since_ms);
    struct gap_entry *e = add(entries, (struct shortfall){.cause = SHORTFALL_UNMERGED,
                                                          .since_ms = gap->since_ms,
                                                          .until_ms = gap->until_ms,
                                                          .is_inherited = !is_own,
                                                          .note = *note});

    line.until_ms = gap->until_ms;
    return e != NULL && gap_list_add(&e->lines, &line) == ERR_OK;
}

static bool add_merges(struct gap_entries *entries, const struct unmerged_notes *notes,
                       const char *node_name)
{
    const bool is_merging = cluster_join_awaits_bills();
    bool ok = !is_merging || add_undated(entries, SHORTFALL_MERGING, NULL);

    for (size_t i = 0; ok && i < notes->count; i++) {
        const struct unmerged_gap *gap = &notes->note[i].gap;
        const bool is_own = strcmp(gap->node, node_name) == 0;

        if (gap->cause != UNMERGED_NONE &&
            !(gap->cause == UNMERGED_MERGING && is_merging && is_own))
            ok = add_note(entries, &notes->note[i], is_own);
    }
    return ok;
}

/* ---- the list ---- */

static bool add_blocks(struct gap_entries *entries, const struct history_extent *log)
{
    const struct shortfall missing = {.cause = SHORTFALL_LOG_MISSING,
                                      .until_ms = completeness_since_ms(log, FOR_STAY)};

    return (missing.until_ms == 0 || add(entries, missing) != NULL) &&
           (completeness_since_ms(log, FOR_EXPORT) == 0 ||
            add_undated(entries, SHORTFALL_LOG_UNREADABLE, NULL));
}

/* The id does not depend on the order of the lines, nor on the node that has them. */
static void identify(struct gap_entry *e)
{
    uint32_t sum = 0;

    for (size_t i = 0; i < max_u64(e->lines.count, 1); i++) {
        const struct gap line =
            i < e->lines.count ? e->lines.gap[i] : gap_of_all(GAP_DOWN, 0, 0);
        const char *type = shortfall_rules[e->shortfall.cause].type;
        char text[384];
        struct reader r;
        struct id id;

        snprintf(text, sizeof text, "%" PRIu64 " %" PRIu64 " %s %s %s %d", line.since_ms,
                 line.until_ms, line.kind, line.name, e->shortfall.note.key,
                 e->shortfall.file != NULL);
        id = id_of_text(type, (uint8_t)strlen(type), text, strlen(text));
        r = reader_of(id.byte, sizeof id.byte);
        sum += read_u32(&r);
    }
    snprintf(e->id, sizeof e->id, "%08" PRIx32, sum);
}

static int compare_starts(const void *left, const void *right)
{
    const struct gap_entry *a = left, *b = right;

    if (a->shortfall.since_ms != b->shortfall.since_ms)
        return a->shortfall.since_ms < b->shortfall.since_ms ? -1 : 1;
    return strcmp(a->id, b->id);
}

bool gap_entries_find(const struct history_extent *log, const char *node_name,
                      struct gap_entries *entries)
{
    if (!add_recorded(entries, log) || !add_merges(entries, &log->unmerged, node_name) ||
        !add_blocks(entries, log)) {
        ctl_complain("out of memory");
        return false;
    }
    for (size_t i = 0; i < entries->count; i++)
        identify(&entries->entry[i]);
    if (entries->count > 0)
        qsort(entries->entry, entries->count, sizeof *entries->entry, compare_starts);
    return true;
}

void gap_entries_clear(struct gap_entries *entries)
{
    for (size_t i = 0; i < entries->count; i++)
        gap_list_clear(&entries->entry[i].lines);
    free(entries->entry);
    *entries = (struct gap_entries){0};
}

bool gap_entry_affects_bills(const struct gap_entry *entry)
{
    for (size_t i = 0; i < entry->lines.count; i++) {
        const unsigned kind = event_kind_bit(entry->lines.gap[i].kind);

        if (kind == 0 || kind == 1U << EVENT_QUOTA)
            return true;
    }
    return entry->lines.count == 0;
}
