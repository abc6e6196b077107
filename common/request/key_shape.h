/* common/request/key_shape.h: Judges what a cell of a list looks like, to find the column
 * of keys and the keys that would never match a caller. tallyctl calls it directly, and the
 * console through POST /v1/keys. key.h decides what is a phone number. No I/O. */
#ifndef COMMON_REQUEST_KEY_SHAPE_H
#define COMMON_REQUEST_KEY_SHAPE_H
#include "common/request/voter_identity.h"
#include "common/text/slice.h"

enum { KEY_SHAPE_SIZE = VOTER_KEY_MAX + 1 };

enum key_shape {
    KEY_SHAPE_NUMBER,
    KEY_SHAPE_PREFIX,       /* 0900* */
    KEY_SHAPE_CODE,         /* other keys that can be dialed: 201, *98 */
    KEY_SHAPE_FRAGMENT,     /* the start of a number, without a star: +53, 0900 */
    KEY_SHAPE_INCOMPLETE,   /* a number without its area code or leading 0 */
    KEY_SHAPE_TRUNK_PREFIX, /* a 0 after a foreign country code: +44 020 7946 0104 */
    KEY_SHAPE_JOINED,       /* two fields: "0305550101 201" */
    KEY_SHAPE_TEXT,         /* other text with digits: 555-0100, SIP/201 */
    KEY_SHAPE_WORD,         /* text without digits */
    KEY_SHAPES
};

/* `country` is the node's country calling code, or 0. */
enum key_shape key_shape_of(struct slice text, unsigned country);
/* Returns true for the shape of a phone number or a prefix. */
bool key_shape_matches_callers(enum key_shape shape);
/* Returns the shape's name in the HTTP API. */
const char *key_shape_name(enum key_shape shape);
/* Returns true if two cells are the parts of one number, such as 212 and 5550100. */
bool key_shape_is_split(struct slice head, struct slice tail, unsigned country);
/* Removes invisible characters from a pasted extension or prefix, as the node does from a
 * whole number. Returns `text`, or a NUL-terminated string in `buffer`. */
struct slice key_shape_clean(struct slice text, char buffer[KEY_SHAPE_SIZE]);

size_t key_shape_count_digits(struct slice text);
/* Returns true for what can be dialed: "201", "*98", "+49 (30) 555-0101", "0900*". */
bool key_shape_is_number(struct slice text);
/* Returns true for a number that is too long for an extension. */
bool key_shape_is_phone(struct slice text);
/* Returns true if the text starts like a date, in any order of day, month and year. */
bool key_shape_is_date(struct slice text);
/* Returns true for "Anna" or "van Dijk", but not for identifiers: "anna", "SALES". */
bool key_shape_is_name(struct slice text);
/* Returns true if a spreadsheet has converted a long number to floating point, as in
 * 4,93012E+11 or 301234567.0. */
bool key_shape_is_mangled(struct slice text);
/* Also recognizes the formats that are valid for an amount, and so for a value:
 * 301234567.00 and 2,125,550,100. */
bool key_shape_is_mangled_key(struct slice text);
extern const char key_shape_mangled_error[];
/* Returns true for what a spreadsheet saves in place of a failed formula, such as #N/A. */
bool key_shape_is_error_value(struct slice text);

/* Returns true for a number with text before or after it, such as "030 5550100 Anna". */
bool key_shape_is_number_with_text(struct slice text);

/* If the text is a pattern, a range, an error value or more than one number, returns a
 * static phrase that follows it in an error message. Otherwise returns NULL. */
const char *key_shape_check(struct slice text);
/* Names a character in UTF-8 text that looks like a more common one, such as "a no-break
 * space". Returns NULL if there is none. */
const char *key_shape_lookalike(struct slice text);

#endif
