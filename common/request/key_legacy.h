/* common/request/key_legacy.h: Keeps the keys that older releases stored reachable. Used by
 * key.c. No I/O.
 *
 * 0.1.0 stores a number without "+", a prefix as it was given, and any text of digits and
 * separators as a number. 0.1.0 and 0.2.0 misread the irregular forms of phone numbers. */
#ifndef COMMON_REQUEST_KEY_LEGACY_H
#define COMMON_REQUEST_KEY_LEGACY_H
#include "common/request/key_forms.h"

/* Adds the spellings of older releases to the result of key_forms_list(), and sets the
 * members of *s that describe them. */
void key_legacy_add(const struct msg_request *request, const struct key_reading *reading,
                    struct key_spellings *s);
/* Adds the spellings of older releases to the result of key_forms_for_prefixes(). */
void key_legacy_add_for_prefixes(const struct msg_request *request,
                                 struct key_spellings *s);

#endif
