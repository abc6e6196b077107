/* common/request/key_forms.h: The rule for keys: the form in which a key is stored, and the
 * other forms that name the same key. What only older releases stored is in key_legacy.h.
 * Used by key.c. No I/O. */
#ifndef COMMON_REQUEST_KEY_FORMS_H
#define COMMON_REQUEST_KEY_FORMS_H
#include "common/request/key.h"

/* voter_parse_number(), or the parser of an older release. */
typedef enum voter_number key_parser_fn(const char *text, size_t len, unsigned country,
                                        char number[PHONE_SIZE]);

/* What a request's key was taken for. */
struct key_reading {
    enum {
        KEY_IS_STORED, /* exactly one stored key */
        KEY_IS_TEXT,
        KEY_IS_LOOSE, /* text of digits and separators, such as 192.168.1.11 */
        KEY_IS_NUMBER,
        KEY_IS_PREFIX,
    } kind;
    char digits[PHONE_SPELLING_SIZE]; /* normalized; set for the last three kinds */
};

/* Sets *s to the forms of the request's key, in order of preference. */
struct key_reading key_forms_list(const struct msg_request *request, key_parser_fn *parse,
                                  struct key_spellings *s);
/* Sets *s to the forms of the request's key that prefixes are matched against. */
void key_forms_for_prefixes(const struct msg_request *request, key_parser_fn *parse,
                            struct key_spellings *s);

/* Adds a spelling unless it is already listed, and returns its index. */
size_t key_forms_add(struct key_spellings *s, const char *bytes, size_t len);
/* Adds a number or number prefix between `before` and `after`, and returns its index. */
size_t key_forms_add_number(struct key_spellings *s, const char *before,
                            const char *number, const char *after);
/* Adds the key that the request's number had while `country` was not set. */
void key_forms_add_without_country(struct key_spellings *s,
                                   const struct msg_request *request);

bool key_forms_is_digits(const struct msg_text *text);

#endif
