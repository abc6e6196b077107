#include "replica/phones/payment.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/request/phone_lock.h"
#include "common/rules/quota_names.h"
#include "common/text/quantity.h"
#include "replica/phones/phone_directory.h"

enum { AMOUNT_SIZE = NAME_MAX_BYTES + 32 };

static const struct phone_balance *balance_of(const struct payment *p)
{
    static const struct phone_balance none = {.amount = 0};
    const struct phone_balance *b =
        phone_facts_find(p->facts, p->quota.name, stay_quota_period(&p->quota));

    return b != NULL ? b : &none;
}

int64_t payment_total(const struct payment *p)
{
    return balance_of(p)->amount;
}

static bool is_of(const struct payment *p, const char *quota)
{
    return strcmp(p->quota.name, quota) == 0;
}

/* A phone that is no longer prepaid keeps its credit. */
static bool is_credit(const struct payment *p)
{
    return p->quota.per == PER_NONE &&
           (is_of(p, PREPAID_QUOTA) || balance_of(p)->is_prepaid);
}

/* ---- wording ---- */

static const char *name_of(const char *key, char name[KEY_ESCAPED_SIZE])
{
    key_escape(key, strlen(key), name);
    return name;
}

/* Returns NULL for a site's own quota, whose unit is unknown. */
static const char *unit_of(const struct payment *p)
{
    if (is_of(p, CALLS_QUOTA))
        return "call";
    return is_of(p, MINUTES_QUOTA) || is_of(p, PREPAID_QUOTA) ? "minute" : NULL;
}

/* Writes the magnitude of an amount, as in "5 minutes" or "5 in sms". */
static const char *format_amount(const struct payment *p, int64_t amount,
                                 char text[AMOUNT_SIZE])
{
    const uint64_t count = amount < 0 ? -(uint64_t)amount : (uint64_t)amount;

    if (unit_of(p) != NULL)
        snprintf(text, AMOUNT_SIZE, "%" PRIu64 " %s%s", count, unit_of(p),
                 quantity_plural(count));
    else
        snprintf(text, AMOUNT_SIZE, "%" PRIu64 " in %s", count, p->quota.name);
    return text;
}

const char *payment_describe(const struct payment *p, int64_t total,
                             char text[PAYMENT_TEXT_SIZE])
{
    static const char *const periods[] = {[PER_NONE] = "",
                                          [PER_HOUR] = " this hour",
                                          [PER_DAY] = " today",
                                          [PER_WEEK] = " this week",
                                          [PER_MONTH] = " this month"};
    const struct phone_balance *b = balance_of(p);
    const int64_t left = (b->has_max ? b->max : 0) - total;
    const char *verb, *state = "", *end = "";
    char name[KEY_ESCAPED_SIZE], amount[AMOUNT_SIZE];

    if (is_credit(p)) {
        verb = left < 0 ? "owes" : "has";
        state = left < 0 ? "" : " of credit";
    } else if (b->has_max) {
        verb = left < 0 ? "is" : "has";
        state = left < 0 ? " over its allowance" : " left";
    } else {
        verb = left > 0 ? "has" : "has used";
        end = left > 0 ? " in addition to any allowance" : "";
    }
    if (is_credit(p) && left == 0)
        snprintf(text, PAYMENT_TEXT_SIZE, "%s has no credit",
                 name_of(p->facts->key, name));
    else
        snprintf(text, PAYMENT_TEXT_SIZE, "%s %s %s%s%s%s", name_of(p->facts->key, name),
                 verb, format_amount(p, left, amount), state, periods[p->quota.per], end);
    return text;
}

/* ---- checks: each returns false if it refuses the payment ---- */

__attribute__((format(printf, 4, 5))) static bool refuse(struct payment_refusal *refusal,
                                                         const char *type,
                                                         const char *force_if,
                                                         const char *format, ...)
{
    va_list args;

    refusal->type = type;
    refusal->force_if = force_if;
    va_start(args, format);
    vsnprintf(refusal->message, sizeof refusal->message, format, args);
    va_end(args);
    return false;
}

static bool check_name(const struct payment *p, struct payment_refusal *refusal)
{
    char meant[OF_MAX_BYTES + 1], name[KEY_ESCAPED_SIZE];
    struct phone_directory directory;

    if (strcmp(p->facts->key, PHONE_NONE) == 0)
        return refuse(
            refusal, "no_phone", NULL,
            PHONE_NONE
            " stands for all calls without a phone, and has no credit or maximum");
    if (phone_is_misspelled(p->scope, p->facts, meant))
        return refuse(refusal, "other_case", NULL,
                      "the case of a phone's name matters. Did you mean %s?",
                      name_of(meant, name));
    phone_directory_open(&directory, p->scope, PHONES_OF_RULES);
    phone_directory_add_labels(&directory);
    return phone_directory_lists(&directory, p->facts) ||
           refuse(refusal, "unknown_phone", "If it is new", "the node knows no phone %s",
                  name_of(p->facts->key, name));
}

/* The node knows a phone's rules only from its calls. */
static bool check_terms(const struct payment *p, struct payment_refusal *refusal)
{
    char name[KEY_ESCAPED_SIZE];

    if (!phone_has_called(p->facts) || balance_of(p)->has_max)
        return true;
    name_of(p->facts->key, name);
    if (is_credit(p))
        return refuse(refusal, "not_prepaid", "If TALLY_PREPAID lists it now",
                      "%s was not prepaid at its last call", name);
    return refuse(refusal, "no_maximum", "If it has one now",
                  "%s had no %smaximum of %s%s at its last call", name,
                  p->quota.per == PER_MONTH ? "monthly " : "",
                  unit_of(p) != NULL ? unit_of(p) : p->quota.name,
                  unit_of(p) != NULL ? "s" : "");
}

bool payment_check_debt(const struct payment *p, int64_t total,
                        struct payment_refusal *refusal)
{
    char name[KEY_ESCAPED_SIZE], left[AMOUNT_SIZE], debt[AMOUNT_SIZE];

    if (p->is_forced || !is_credit(p) || p->amount < 0 || total + p->amount <= 0)
        return true;
    return refuse(refusal, "leaves_debt", "If that is right",
                  "%s has %s%s%s credit, so this leaves a debt of %s",
                  name_of(p->facts->key, name), total < 0 ? "only " : "no",
                  total < 0 ? format_amount(p, total, left) : "", total < 0 ? " of" : "",
                  format_amount(p, total + p->amount, debt));
}

/* A check-out has settled the corrections of the totals that it clears. A reversal would go to the
 * next guest's total. */
static bool check_stay(const struct payment *p, struct payment_refusal *refusal)
{
    const struct stay_note *stay = &p->facts->stay;
    const char *person = stay_note_is_removal(stay) ? "user" : "guest";
    char name[KEY_ESCAPED_SIZE];

    if (p->undoes_ms > stay_note_open_ms(stay))
        return true;
    for (enum stay_total total = 0; total < STAY_TOTALS; total++)
        if (is_of(p, stay_total_quota(&stay->quota, total).name))
            return refuse(
                refusal, "stay_closed", NULL,
                "%s has been %s since, so this would change the next %s's balance. Settle it with the former %s, or undo the %s first",
                name_of(p->facts->key, name),
                stay_note_is_removal(stay) ? "removed" : "checked out", person, person,
                stay_note_is_removal(stay) ? "removal" : "check-out");
    return true;
}

bool payment_check(const struct payment *p, struct payment_refusal *refusal)
{
    /* An undo corrects a mistake, which may have been the wrong phone. */
    if (p->undoes_ms != 0
            ? !check_stay(p, refusal)
            : !p->is_forced && (!check_name(p, refusal) ||
                                (p->amount < 0 && !check_terms(p, refusal))))
        return false;
    return payment_check_debt(p, payment_total(p), refusal);
}
