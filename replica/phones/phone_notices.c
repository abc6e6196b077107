#include "replica/phones/phone_notices.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/rules/quota_names.h"

static_assert((int)NOTICE_CREDIT == (int)ALLOWANCES, "each allowance needs a topic");

const char *const notice_topic_names[NOTICE_TOPICS] = {[NOTICE_MINUTES] = MINUTES_QUOTA,
                                                       [NOTICE_CALLS] = CALLS_QUOTA,
                                                       [NOTICE_CREDIT] = PREPAID_QUOTA,
                                                       [NOTICE_MANUAL_LOCK] =
                                                           "manual_lock"};

#define NOT_KNOWN(subject)                     \
    "It is not known yet whether the " subject \
    " is in force, because the node has not seen the phone's outbound rules. "

static bool explain_allowance(const struct phone_facts *facts, enum allowance allowance,
                              char message[NOTICE_SIZE])
{
    const char *variable =
        rules_setting_specs[allowance_specs[allowance].setting].variable;
    const char *unit = allowance == ALLOWANCE_MINUTES ? "minutes" : "calls";

    if (!phone_setting_is_allowance(&facts->allowance[allowance]) ||
        phone_terms_allowance(&facts->terms, allowance).counts)
        return false;
    if (facts->terms.at_ms == 0)
        snprintf(message, NOTICE_SIZE,
                 NOT_KNOWN("allowance of %s") "It applies if %s counts the phone.", unit,
                 variable);
    else
        snprintf(
            message, NOTICE_SIZE,
            "The allowance of %s is not in force, because %s did not count the phone at its last call. "
            "Set %s=unlimited in Asterisk's globals, keep any entries for phones after a comma, and reload the dialplan.",
            unit, variable, variable);
    return true;
}

#define NOT_LISTED \
    "The credit is not in force, because TALLY_PREPAID did not list the phone at its last call. "

/* The globals of a PBX with a prefix name its phones without it. */
static bool explain_credit(const struct phone_facts *facts, char message[NOTICE_SIZE])
{
    const char *site = facts->terms.site;
    const struct slice local =
        site_prefix_strip((struct slice){site, strlen(site)},
                          (struct slice){facts->key, strlen(facts->key)});

    if (!phone_has_credit(facts) || facts->terms.value[TERM_PREPAID] != TERM_NO)
        return false;
    if (*site == '\0')
        snprintf(
            message, NOTICE_SIZE,
            NOT_LISTED
            "Add the phone to that global in Asterisk, unless that has been done since.");
    else
        snprintf(
            message, NOTICE_SIZE,
            NOT_LISTED
            "Add %.*s to that global on the PBX with TALLY_SITE=%s, unless that has been done since.",
            (int)local.len, local.at, site);
    return true;
}

bool phone_notice(const struct phone_facts *facts, enum notice_topic topic,
                  char message[NOTICE_SIZE])
{
    const char *text = NULL;

    if (topic == NOTICE_MINUTES || topic == NOTICE_CALLS)
        return explain_allowance(facts, (enum allowance)topic, message);
    if (topic == NOTICE_CREDIT)
        return explain_credit(facts, message);
    if (topic == NOTICE_MANUAL_LOCK && facts->manual_lock.state == SETTING_ON &&
        facts->terms.at_ms == 0)
        text = NOT_KNOWN(
            "lock") "It applies if Asterisk sets any rule, such as TALLY_MONTHLY_MINUTES=unlimited, but not on routes that only call tally-minutes.";
    if (text != NULL)
        snprintf(message, NOTICE_SIZE, "%s", text);
    return text != NULL;
}
