/* common/request/note.h: what people may write of notes: their names, their texts, and whose they are. No I/O. */
#ifndef COMMON_REQUEST_NOTE_H
#define COMMON_REQUEST_NOTE_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/request/voter.h"

/* The longest time after which a note may end, in milliseconds: 100 years. */
#define NOTE_FOR_MAX_MS (UINT64_C(36525) * 24 * 3600 * 1000)

#define NOTE_EXPECTED_TEXT \
    "expected a text of at most 255 bytes without control characters"

/* Returns NULL if a note may have this name, or what was expected. A dialplan reads a note from the channel variable of its name, so
 * Asterisk's own variables are none. Source: Asterisk main/pbx_variables.c, ast_str_retrieve_variable(). */
const char *note_refuse_name(const char *name, size_t len);

/* True if it can be a note's value. */
bool note_text_valid(const char *text, size_t len);

/* Write the key under which the notes of this person, phone or thing are, and its length. Returns NULL, or what was expected. The key
 * is empty for a caller who hides his number: he has no notes, which is no mistake of the dialplan's. */
const char *note_read_key(const struct voter_text *text, char key[VOTER_KEY_MAX],
                          uint8_t *len);

#endif
