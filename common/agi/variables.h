/* common/agi/variables.h: what a value such as "agi_callerid" stands for. Asterisk sends its variables under these names, so people
 * write them into AGI() and tally.conf. No I/O. */
#ifndef COMMON_AGI_VARIABLES_H
#define COMMON_AGI_VARIABLES_H
#include "common/agi/agi.h"

enum sent_kind {
    SENT_TEXT,     /* the value is no such name, and stands for itself */
    SENT_LINE,     /* a line of the environment: index is an enum agi_name */
    SENT_ARGUMENT, /* "agi_arg_N": index is N - 1 */
    SENT_MISTAKE, /* the value looks like a variable, but Asterisk sends none of that name */
    /* The value would make one of all callers: "id=uniqueid", which lacks the agi_ and stands for itself, or "once=agi_context".
     * index: the line of the environment, or AGI_NAME_COUNT. */
    SENT_SAME,
};

struct sent {
    enum sent_kind kind;
    uint16_t index;
    const char *
        meant; /* SENT_MISTAKE, SENT_SAME: the variable that was probably meant, without its agi_. NULL: none */
};

/* Find what the value of this option stands for. Letter case does not matter. "agi_1766349.12" is a text, and so is
 * "agi_web" as a tag: dialplans make such texts themselves. */
struct sent sent_find(const char *option, const struct agi_text *value);

enum { SENT_WHY_SIZE = 192 };

/* Write the reason for SENT_MISTAKE or SENT_SAME into why, with a NUL. */
void sent_explain(const struct sent *sent, const char *option,
                  const struct agi_text *value, char why[SENT_WHY_SIZE]);

#endif
