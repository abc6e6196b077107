/* common/request/msg_text.h: Compares the texts of requests and events. An empty one may have no bytes. */
#ifndef COMMON_REQUEST_MSG_TEXT_H
#define COMMON_REQUEST_MSG_TEXT_H
#include <string.h>

#include "common/request/msg.h"

static inline bool msg_text_equals(struct msg_text a, struct msg_text b)
{
    return a.len == b.len && (a.len == 0 || memcmp(a.bytes, b.bytes, a.len) == 0);
}

static inline bool msg_text_is(struct msg_text text, const char *string)
{
    return text.len == strlen(string) &&
           (text.len == 0 || memcmp(text.bytes, string, text.len) == 0);
}

#endif
