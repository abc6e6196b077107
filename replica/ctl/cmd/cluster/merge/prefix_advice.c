#include "replica/ctl/cmd/cluster/merge/prefix_advice.h"

#include "common/request/key.h"
#include "replica/output/out.h"

void prefix_advice_print(struct prefix_finding finding, const char *prefix)
{
    char phone[KEY_ESCAPED_SIZE] = "";

    if (finding.phone != NULL)
        key_escape(finding.phone->name.bytes, finding.phone->name.len, phone);
    switch (finding.problem) {
    case PREFIX_OK:
        break;
    case PREFIX_MISSING:
        ctl_complain(
            "this site's calls have TALLY_SITE=%s, but earlier phones such as %s lack that "
            "prefix, so their credit, locks and stays would not apply. Add --prefix %s",
            prefix, phone, prefix);
        break;
    case PREFIX_SUSPECTED:
        ctl_complain(
            "warning: the name %s suggests that this site has set TALLY_SITE. If so, the merge "
            "needs --prefix, or the earlier phones keep their names, and their credit, locks "
            "and stays do not apply",
            phone);
        break;
    case PREFIX_UNTESTED:
        ctl_complain(
            "no call shows that this site's Asterisk has the prefix. Set TALLY_SITE=%s "
            "there, reload it, and make an answered test call",
            prefix);
        break;
    case PREFIX_LAST_CALL:
        ctl_complain(
            "the last call was counted for %s, without the prefix. Set TALLY_SITE=%s in "
            "this site's Asterisk, reload it, let the earlier calls end, and make an "
            "answered test call",
            phone, prefix);
        break;
    case PREFIX_CHECK_OUT:
        ctl_complain(
            "phone %s was checked out after TALLY_SITE was set, so a merge would bill its "
            "stays wrongly. Check out %s and then %s%s, keep both bills, and add --force",
            phone, phone, prefix, phone);
        break;
    case PREFIX_UNDECIDED:
        ctl_complain(
            "cannot tell whether keys such as %s are phones. Name those that are not, as in "
            "--keep office, or use --keep '' if all are",
            phone);
        break;
    case PREFIX_NUMBER:
        ctl_complain(
            "phone %s is stored as an international number, which the PBX may spell "
            "differently. Make a test call from it. If tallyctl phones then lists another "
            "name than %s%s, add --force, and move its credit and locks to that name",
            phone, prefix, phone);
        break;
    }
}
