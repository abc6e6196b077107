/* replica/ctl/cmd/phones/locks.c: The command tallyctl locks, which lists the phones that
 * are locked for toll fraud. */
#include <stdio.h>

#include "common/rules/phone_setting.h"
#include "common/text/time_text.h"
#include "replica/ctl/cmd/phones/lock_hook.h"
#include "replica/ctl/lib/client/locked_phones.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"

static void print_line(const json_t *lock)
{
    char since[TIME_TEXT_SIZE];

    time_text_plain(json_get_unsigned(lock, "since_ms"), since);
    for (int at = ctl_print_key(json_get_text(lock, "phone", "")); at < 20; at++)
        putchar(' ');
    printf(" locked since %.19s, after too many %s\n", since,
           json_get_text(lock, "bound", "calls"));
}

static const struct table_layout layout = {
    .column = {{"phone", "phone", TABLE_KEY}, {"since", "since_ms", TABLE_TIME}},
    .print_plain = print_line,
};

struct listing {
    struct ctl *ctl;
    struct table *table;
};

static bool add_row(void *arg, const json_t *lock)
{
    const struct listing *listing = arg;

    if (!locked_phones_is_alert(lock))
        table_add(listing->table, lock);
    else if (table_is_text(listing->ctl->format))
        puts(NO_PHONE_ALERT);
    else
        ctl_complain("warning: " NO_PHONE_ALERT);
    return !ctl_out_broken();
}

static bool find_manual_lock(void *arg, const json_t *note)
{
    bool *found = arg;

    *found = phone_setting_parse(phone_text(json_get_text(note, "value", ""))).state ==
             SETTING_ON;
    return !*found;
}

static bool has_manual_locks(struct ctl *ctl)
{
    bool found = false;

    (void)listing_each(ctl, "notes", PHONE_MANUAL_LOCK, find_manual_lock, &found);
    return found;
}

static enum ctl_exit locks_run(struct ctl *ctl)
{
    const char *command = ctl->cmdline->option[CTL_OPT_RUN];
    struct table table;
    enum ctl_exit code;

    if (command != NULL && (*command == '\0' || !table_is_text(ctl->format)))
        ctl_die(CTL_USAGE, "--run: expected a command, and no --format or --json");
    if (command != NULL)
        return lock_hook_run(ctl, command);
    table_begin(&table, &layout, ctl->format);
    code = listing_each(ctl, "locks", NULL, add_row, &(struct listing){ctl, &table});
    table_end(&table);
    if (code == CTL_OK && table.rows == 0 && table_is_text(ctl->format))
        puts(
            has_manual_locks(ctl)
                ? "no phone is locked for toll fraud; for manual locks, see tallyctl phones --locked"
                : "no phone is locked");
    return code;
}

const struct ctl_command ctl_locks_command = {
    .name = "locks",
    .summary = "list toll fraud locks (all locks: phones --locked)",
    .description =
        "Omits the manual locks of tallyctl lock; tallyctl phones --locked lists both.\n"
        "With --run, waits for locks, and runs the shell command until it has succeeded\n"
        "once for each. It gets the phone in $TALLY_PHONE, the time in $TALLY_SINCE,\n"
        "and `calls` or `minutes` in $TALLY_BOUND.\n\n"
        "Example:\n"
        "  tallyctl locks\n",
    .option = {{CTL_OPT_FORMAT, CTL_FORMAT_HELP},
               {CTL_OPT_RUN, "run this shell command for each new lock"}},
    .run = locks_run,
};
