/* replica/phones/phone_notices.h: Says where a lock, an allowance or credit is not in force,
 * and what to change. The node knows the globals only from the phone's terms. No I/O. */
#ifndef REPLICA_PHONES_PHONE_NOTICES_H
#define REPLICA_PHONES_PHONE_NOTICES_H
#include "replica/phones/phone_facts.h"

enum notice_topic {
    NOTICE_MINUTES = ALLOWANCE_MINUTES,
    NOTICE_CALLS = ALLOWANCE_CALLS,
    NOTICE_CREDIT,
    NOTICE_MANUAL_LOCK,
    NOTICE_TOPICS
};
extern const char *const notice_topic_names[NOTICE_TOPICS];

enum { NOTICE_SIZE = 320 };

/* Writes whole sentences to `message`. Returns false if the phone has no such thing, or if that
 * is in force. */
bool phone_notice(const struct phone_facts *facts, enum notice_topic topic,
                  char message[NOTICE_SIZE]);

#endif
