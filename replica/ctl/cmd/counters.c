/* replica/ctl/cmd/counters.c: tallyctl counters: prints the totals of all counters, or of those like a pattern. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/array.h"
#include "common/base/oom.h"
#include "common/text/name.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"
#include "replica/ctl/lib/ctl.h"

struct counter {
    char name[NAME_MAX_BYTES + 1];
    int64_t total;
    bool retired;
};

/* Those that match; in the order of their names unless sorted. */
struct found {
    struct counter *list;
    size_t count, size;
};

static void found_add(struct found *found, const char *name, int64_t total, bool retired)
{
    oom_check(ARRAY_RESERVE(found->list, found->count, found->size));
    snprintf(found->list[found->count].name, sizeof found->list->name, "%s", name);
    found->list[found->count].retired = retired;
    found->list[found->count++].total = total;
}

static int by_total(const void *a, const void *b)
{
    const struct counter *x = a, *y = b;

    if (x->total != y->total)
        return x->total < y->total ? -1 : 1;
    return strcmp(x->name, y->name);
}

static int by_natural_order(const void *a, const void *b)
{
    const struct counter *x = a, *y = b;

    return strverscmp(x->name, y->name);
}

/* What is asked, and how far it is. */
struct listing {
    const char *pattern; /* NULL: all */
    bool all;            /* those that are retired, too */
    bool collect;        /* the order is not that in which they come */
    uint64_t limit, printed;
    struct found found;
    struct table table;
};

static bool take_counter(void *arg, const json_t *counter)
{
    struct listing *l = arg;
    const char *name = json_get_text(counter, "name", "");
    const int64_t total = json_get_number(counter, "total");
    const bool retired = json_get_true(counter, "retired");

    if (l->collect) {
        found_add(&l->found, name, total, retired);
        return true;
    }
    ctl_print_total(&l->table, name, total, retired);
    return ++l->printed < l->limit && !ctl_out_broken();
}

static void print_found(struct listing *l, bool reverse)
{
    const struct found *f = &l->found;

    for (size_t i = 0; i < f->count && l->printed < l->limit && !ctl_out_broken(); i++) {
        const struct counter *c = &f->list[reverse ? f->count - 1 - i : i];

        ctl_print_total(&l->table, c->name, c->total, c->retired);
        l->printed++;
    }
}

static bool find_retired(void *arg, const json_t *counter)
{
    bool *found = arg;

    *found = json_get_true(counter, "retired");
    return !*found;
}

static void report_no_match(struct ctl *ctl, const char *pattern)
{
    bool has_retired = false;

    (void)listing_match_counters(ctl, pattern, true, find_retired, &has_retired);
    ctl_complain("no counter matches %.100s%s", pattern,
                 has_retired ? ", except retired ones: add --all" : "");
}

static enum ctl_exit counters_run(struct ctl *ctl)
{
    const struct ctl_cmdline *words = ctl->cmdline;
    const char *sort = words->option[CTL_OPT_SORT];
    bool by = sort != NULL && strcmp(sort, "total") == 0;
    bool reverse = words->option[CTL_OPT_REVERSE] != NULL;
    /* A person reads song-5 before song-12. Programs get the byte order. */
    bool natural = words->arg_count > 0 && table_is_text(ctl->format);
    struct listing l = {.pattern = words->arg_count > 0 ? words->arg[0] : NULL,
                        .all = words->option[CTL_OPT_ALL] != NULL,
                        .collect = by || reverse || natural,
                        .limit = ctl_parse_limit(ctl)};
    enum ctl_exit code;

    table_begin(&l.table, &ctl_totals_layout, ctl->format);
    code = listing_match_counters(ctl, l.pattern, l.all, take_counter, &l);
    if (code == CTL_OK) {
        if ((by || natural) && l.found.count > 1)
            qsort(l.found.list, l.found.count, sizeof *l.found.list,
                  by ? by_total : by_natural_order);
        print_found(&l, reverse);
    }
    table_end(&l.table);
    free(l.found.list);
    if (code != CTL_OK || l.printed > 0 || l.pattern == NULL)
        return code;
    report_no_match(ctl, l.pattern);
    return CTL_FAILED;
}

const struct ctl_command ctl_counters_command = {
    .name = "counters",
    .args = "[PATTERN]",
    .max_args = 1,
    .summary = "list counters and their totals",
    .description =
        "PATTERN is a shell glob: * ? [a-z]. Quote it. Retired counters are listed only\n"
        "with --all.\n\n"
        "Example: the ten with the most votes\n"
        "  tallyctl counters 'vote-*' --sort total --reverse --limit 10\n",
    .option = {{CTL_OPT_SORT, "sort by name or by total"},
               {CTL_OPT_REVERSE, "reverse the order"},
               {CTL_OPT_FORMAT, "csv, excel or json; import reads csv and excel"},
               {CTL_OPT_LIMIT, "print at most N counters"},
               {CTL_OPT_ALL, "include retired counters"}},
    .allows_api_socket = true,
    .time_codes = CTL_TIME_CODES_ALL_ARGS,
    .run = counters_run,
};
