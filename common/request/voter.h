/* common/request/voter.h: who is calling. What Asterisk, a dialplan, a program or a person gives for once= or id= becomes an id here,
 * and nowhere else: the same one for each spelling of a phone's number. No I/O. */
#ifndef COMMON_REQUEST_VOTER_H
#define COMMON_REQUEST_VOTER_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/id.h"

enum voter_kind {
    VOTER_KNOWN,  /* somebody who can be told from others */
    VOTER_NOBODY, /* a caller without a number, or who hides it */
    VOTER_EVERYBODY, /* the same for all: "UNIQUEID" in the place of "${UNIQUEID}", or "yes" */
};

enum voter_source {
    VOTER_FROM_CALLER, /* Asterisk says it of the caller: it is no slip, whatever it is */
    VOTER_GIVEN,       /* it stood in AGI(), in a request, or behind tallyctl */
};

struct voter_text {
    const char *at;
    size_t len;
    enum voter_source from;
    unsigned country; /* as phone_read() takes it */
};

enum { VOTER_SPELLINGS = 4 };

/* How a request, or a voter, is known. */
struct voter_names {
    struct id id;
    /* Earlier versions knew him by what was given, in that spelling. So he may be known by one of these, too. The first is of
     * the text as it was given now. 0: the text has one spelling only, and `id` is of it. */
    uint8_t count;
    struct id spelling[VOTER_SPELLINGS];
};

enum voter_use {
    VOTER_ONCE, /* once=: the ids are those of id_of_voter(), and the name is the vote's */
    /* id=: they are those of id_of_text(), and the name is the counter's. Only a caller's number, and what begins with +, is a
     * telephone number then: an order may have the number 0012. */
    VOTER_ID,
};

/* Only VOTER_KNOWN writes to *names. */
enum voter_kind voter_read(enum voter_use use, const char *name, uint8_t name_len,
                           const struct voter_text *text, struct voter_names *names);

/* The names of a text that is known already: `text` has the caller's number in its one spelling, and `given` as it came. */
struct voter_names voter_names_of(enum voter_use use, const char *name, uint8_t name_len,
                                  const struct voter_text *text,
                                  const struct voter_text *given);

enum { VOTER_KEY_MAX = 128 }; /* bytes */

/* Write the text by which somebody's notes are found: a phone's number in its one spelling, or the text without the blanks
 * around it. Only VOTER_KNOWN writes to key. A text that is longer than VOTER_KEY_MAX names nobody. */
enum voter_kind voter_read_key(const struct voter_text *text, char key[VOTER_KEY_MAX],
                               uint8_t *len);

#endif
