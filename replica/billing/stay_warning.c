#include "replica/billing/stay_warning.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/text/time_text.h"
#include "replica/billing/stay_billed.h"
#include "replica/history/call_corrections.h"
#include "replica/history/reader/completeness.h"

__attribute__((format(printf, 2, 3))) static void say(char text[STAY_WARNING_SIZE],
                                                      const char *format, ...)
{
    size_t len = strlen(text);
    va_list args;

    if (len > 0 && len < STAY_WARNING_SIZE - 1)
        text[len++] = ' ';
    va_start(args, format);
    vsnprintf(text + len, STAY_WARNING_SIZE - len, format, args);
    va_end(args);
}

static const char *time_of(uint64_t ms, char time[TIME_TEXT_SIZE])
{
    time_text_plain(ms, time);
    return time;
}

static void warn_of_cleared_totals(const struct stay *stay, bool with_minutes, char *text)
{
    char time[TIME_TEXT_SIZE];

    if (stay->cleared_ms != 0)
        say(text,
            "A total was cleared on %.19s, which did not end this stay. "
            "If a guest left then, the earlier calls do not belong on this bill.",
            time_of(stay->cleared_ms, time));
    if (stay->cleared_ms != 0 && with_minutes && stay->to_bill > 0)
        say(text, "Minutes to bill since then: %" PRId64 " of %" PRId64 ".",
            stay->to_bill_since_cleared, stay->to_bill);
    if (stay->open_cleared_ms != 0)
        say(text,
            "A total was cleared on %.19s, but only a check-out ends a stay. "
            "If a guest left then, this is an earlier guest's bill.",
            time_of(stay->open_cleared_ms, time));
}

static void warn_of_earlier_stays(const struct stay *stay, bool with_minutes, char *text)
{
    char time[TIME_TEXT_SIZE];

    if (stay->unbilled_ms != 0) {
        say(text,
            "A merge has added another site's calls to earlier stays, from %.19s on. "
            "They may be on no bill: compare those stays with their bills.",
            time_of(stay->unbilled_ms, time));
    } else if ((stay->missed_minutes > 0 || stay->missed_credit > 0) &&
               !stay->is_incomplete) {
        say(text,
            "The check-out of %.19s missed calls that arrived later. "
            "Compare that stay with the previous guest's bill.",
            time_of(stay->from_ms, time));
        if (with_minutes && stay->missed_credit > 0)
            say(text,
                "Minutes that those calls took from this guest's credit: %" PRId64 ".",
                stay->missed_credit);
    } else if (with_minutes && stay->late_for_earlier > 0 && stay->restored_ms != 0) {
        say(text,
            "Minutes that earlier stays have gained since their check-outs: %" PRId64 ".",
            stay->late_for_earlier);
    } else if (with_minutes && stay->late_for_earlier > 0) {
        say(text,
            "Calls of an earlier guest arrived after that check-out. They are not on this "
            "bill, so reprint that guest's. Their minutes: %" PRId64 ".",
            stay->late_for_earlier);
    }
}

static void warn_of_amounts(const struct stay *stay, char *text)
{
    const struct billed_check_out check_out = stay_billed_of(stay);
    char amount[BILL_PART_TEXT_SIZE];

    if (stay->routes.estimated > 0)
        say(text,
            "Minutes that are estimated, because Asterisk has not reported their calls: %" PRId64
            ".",
            stay->routes.estimated);
    if (billed_check_out_differs(&check_out, stay->routes.is_priced))
        say(text, "This bill has changed since the check-out, which billed %s.",
            bill_part_format(&check_out.billed, stay->routes.is_priced, amount));
    if (billed_check_out_not_collected(&check_out) > 0)
        say(text,
            "Minutes that arrived after the check-out, and were not collected: %" PRId64
            ".",
            billed_check_out_not_collected(&check_out));
    if (billed_check_out_not_collected(&check_out) > 0 && stay->has_restore)
        say(text,
            "If this check-out repeats one that a restore has lost, this guest has already "
            "paid, and the calls after they left are the next guest's.");
}

static void warn_of_gaps(const struct stay *stay, char *text)
{
    char time[TIME_TEXT_SIZE], dismissed[SHORTFALL_MESSAGE_SIZE];

    if (stay->restored_ms != 0)
        say(text,
            "The node was restored from a backup on %.19s. If this guest was there before, "
            "their first calls are in the previous stay: add them to this bill. "
            "If that stay is incomplete, run: tallyctl gaps.",
            time_of(stay->restored_ms, time));
    if (stay->completeness != NULL &&
        completeness_describe_dismissed(stay->completeness, stay->from_ms + 1,
                                        stay->until_ms, dismissed))
        say(text, "%s", dismissed);
}

const char *stay_warning(const struct stay *stay, bool with_minutes,
                         char text[STAY_WARNING_SIZE])
{
    *text = '\0';
    warn_of_cleared_totals(stay, with_minutes, text);
    warn_of_earlier_stays(stay, with_minutes, text);
    if (with_minutes)
        warn_of_amounts(stay, text);
    if (*stay->refund_due != '\0')
        say(text, CALL_REFUND_DUE_FORMAT, stay->refund_due);
    warn_of_gaps(stay, text);
    return *text != '\0' ? text : NULL;
}
