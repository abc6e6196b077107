/* replica/ctl/cmd/cluster/join_warnings.c: Warns of the prepaid credit and the phone locks that
 * a join sets aside. */
#include <inttypes.h>

#include "replica/ctl/cmd/cluster/cluster.h"
#include "replica/ctl/lib/client/locked_phones.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"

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
            "warning: the join sets this node's prepaid credit aside, even with --add:");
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
            "unless the cluster has that credit already, see \"Carry over prepaid credit\" in cluster.md");
}

static void warn_of_locks(struct ctl *ctl)
{
    json_t *locks = locked_phones_fetch(&ctl->node);

    for (size_t i = 0; i < json_array_size(locks); i++)
        ctl_complain("warning: the join drops this node's lock of phone %s",
                     json_get_text(json_array_get(locks, i), "phone", "?"));
    if (json_array_size(locks) > 0)
        ctl_complain(
            "after the join, lock each phone again: tallyctl count toll-fraud --of PHONE --for 3650d --max 1");
    json_decref(locks);
}

void ctl_cluster_warn_of_losses(struct ctl *ctl)
{
    warn_of_credit(ctl);
    warn_of_locks(ctl);
}
