/* replica/ctl/cmd/phones/phones.c: The command tallyctl phones, which lists the phones of the
 * outbound rules. */
#include <stdio.h>

#include "replica/ctl/lib/client/label_column.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"

enum { PAGE_PHONES = 100 };

static const struct table_layout layout = {
    .column = {{"phone", "phone", TABLE_KEY},
               {"state", "state", TABLE_WORD},
               {"summary", "summary", TABLE_TEXT}},
};

static bool add_row(void *table, const json_t *phone)
{
    table_add(table, phone);
    return !ctl_out_broken();
}

static enum ctl_exit phones_run(struct ctl *ctl)
{
    const bool only_locked = ctl->cmdline->option[CTL_OPT_LOCKED] != NULL,
               is_text = table_is_text(ctl->format);
    struct label_column labels;
    struct table table;
    enum ctl_exit code;

    ctl_must(label_column_load(ctl, NULL, &labels));
    table_begin(&table, label_column_layout(&labels, &layout),
                is_text ? TABLE_ALIGNED : ctl->format);
    code =
        listing_each_of(ctl,
                        json_pack("{s:s, s:s, s:i}", "do", "phones", "only",
                                  only_locked ? "locked" : "rules", "limit", PAGE_PHONES),
                        add_row, &table);
    table_end(&table);
    label_column_clear(&labels);
    if (code == CTL_OK && table.rows == 0 && is_text)
        puts(only_locked ? "no phone is locked"
                         : "no phone has called under the outbound rules yet");
    return code;
}

const struct ctl_command ctl_phones_command = {
    .name = "phones",
    .summary = "list all phones, and what each has left",
    .description =
        "A phone is listed once it has called under the outbound rules, or has credit, a\n"
        "lock, an allowance or a label.\n\n"
        "Example:\n"
        "  tallyctl phones --locked\n",
    .option = {{CTL_OPT_LOCKED, "only phones with a manual or toll fraud lock"},
               {CTL_OPT_LABELS, LABEL_COLUMN_HELP},
               {CTL_OPT_FORMAT, CTL_FORMAT_HELP}},
    .run = phones_run,
};
