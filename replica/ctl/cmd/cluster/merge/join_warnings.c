/* replica/ctl/cmd/cluster/merge/join_warnings.c: Warns of the prepaid credit, and of the phones'
 * locks, allowances and stays, that a join sets aside, and of nodes that differ. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/text/time_text.h"
#include "replica/ctl/cmd/cluster/merge/join_warnings.h"
#include "replica/ctl/lib/client/locked_phones.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"
#include "replica/ctl/lib/client/phone_settings.h"
#include "replica/health/differing_settings.h"

enum { ACCOUNTS_SHOWN = 20 };

/* Credit is a negative total that never expires. */
static bool print_credit(void *arg, const json_t *item)
{
    const json_int_t total = json_get_number(item, "amount");
    size_t *accounts = arg;

    if (json_object_get(item, "period") == NULL ||
        json_get_number(item, "ends_ms") != 0 || total >= 0)
        return true;
    if (++*accounts == 1)
        ctl_complain(
            "warning: without --merge, the join sets this node's prepaid credit aside:");
    if (*accounts <= ACCOUNTS_SHOWN)
        ctl_complain("  %s of %s: %" PRIu64, json_get_text(item, "name", ""),
                     json_get_text(item, "of", ""), -(uint64_t)total);
    return true;
}

static void warn_of_credit(struct ctl *ctl)
{
    size_t accounts = 0;

    (void)listing_each(ctl, "limits", NULL, print_credit, &accounts);
    if (accounts > ACCOUNTS_SHOWN)
        ctl_complain("  and %zu more", accounts - ACCOUNTS_SHOWN);
    if (accounts > 0)
        ctl_complain(
            "unless the cluster has that credit already, see \"Carry over prepaid credit\" in merging.md");
}

static void warn_of_locks(struct ctl *ctl)
{
    json_auto_t *locks = locked_phones_fetch(&ctl->node);

    for (size_t i = 0; i < json_array_size(locks); i++)
        ctl_complain(
            "warning: without --merge, the join drops this node's lock of phone %s",
            json_get_text(json_array_get(locks, i), "phone", "?"));
    if (json_array_size(locks) > 0)
        ctl_complain(
            "after the join, lock each phone again: tallyctl count toll-fraud --of PHONE --for 3650d --max 1");
}

/* Ends a command with a listed key, quoted for the shell. tallyctl reads the escapes back
 * (key_unescape()), so the command is right in any locale. */
static void print_phone_argument(const char *phone)
{
    fputs(phone[0] == '-' ? " -- '" : " '", stderr);
    for (; *phone != '\0'; phone++)
        if (*phone == '\'')
            fputs("'\\''", stderr);
        else
            fprintf(stderr, (uint8_t)*phone < 0x80 ? "%c" : "\\x%02x", (uint8_t)*phone);
    fputs("'\n", stderr);
}

static bool has_kind(const json_t *setting, const char *kind)
{
    return strcmp(json_get_text(setting, "kind", ""), kind) == 0;
}

/* The commands need --force, because the cluster may not know the phone yet. */
static void warn_of_settings(const json_t *settings)
{
    const json_t *setting;
    size_t i, printed = 0;

    json_array_foreach(settings, i, setting)
    {
        if (has_kind(setting, "stay"))
            continue;
        if (printed++ == 0)
            ctl_complain(
                "warning: without --merge, the join drops this node's manual locks and allowances. "
                "To set them again, run after the join:");
        if (has_kind(setting, "lock"))
            fputs("    tallyctl lock --force", stderr);
        else
            fprintf(stderr, "    tallyctl phone %s %s --force",
                    json_get_text(setting, "option", ""),
                    json_get_text(setting, "max", ""));
        print_phone_argument(json_get_text(setting, "phone", ""));
    }
}

static void warn_of_stays(const json_t *settings)
{
    const json_t *setting;
    size_t i, printed = 0;
    char since[TIME_TEXT_SIZE];

    json_array_foreach(settings, i, setting)
    {
        if (!has_kind(setting, "stay"))
            continue;
        if (printed++ == 0)
            ctl_complain(
                "warning: without --merge, the join sets these open stays aside, so their check-outs "
                "will lack the calls so far:");
        time_text_iso(json_get_unsigned(setting, "since_ms"), since);
        ctl_complain("  phone %s, since %s", json_get_text(setting, "phone", ""), since);
    }
    if (printed > 0)
        ctl_complain(
            "to bill those calls, see \"Carry over locks, allowances and stays\" in merging.md");
}

void ctl_cluster_warn_of_losses(struct ctl *ctl)
{
    json_auto_t *settings = ctl_list_phone_settings(ctl);

    warn_of_credit(ctl);
    warn_of_locks(ctl);
    warn_of_settings(settings);
    warn_of_stays(settings);
}

static void warn_of_difference(void *arg, const struct setting_difference *difference)
{
    (void)arg;
    ctl_complain("warning: %s. %s", difference->what, difference->advice);
}

void ctl_cluster_warn_of_settings(const json_t *status)
{
    differing_settings_find(status, warn_of_difference, NULL);
}
