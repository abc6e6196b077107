#include "common/request/key.h"

#include <assert.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "common/request/key_forms.h"
#include "common/request/key_legacy.h"
#include "common/request/note_validation.h"
#include "common/text/utf8.h"

const char *key_check(const char *text, size_t len)
{
    if (len > OF_MAX_BYTES)
        return "expected a key of at most 128 bytes, such as a caller's number";
    return note_text_valid(text, len)
               ? NULL
               : "the key contains a control character, such as a tab or a line break";
}

const char *key_set(struct msg_request *request, const struct voter_text *text,
                    enum key_form form, char buffer[OF_MAX_BYTES])
{
    const char *error = key_check(text->at, text->len);
    const struct voter_text key = voter_trim(*text);

    if (error != NULL)
        return error;
    if (key.len > 0)
        memcpy(buffer, key.at, key.len);
    request->of = (struct msg_text){buffer, (uint8_t)key.len};
    request->key_form = (uint8_t)form;
    request->country = (uint16_t)text->country;
    return NULL;
}

/* ---- listed keys ---- */

/* Returns the byte that the escape at the start of `text` stands for, or 0 if there is no
 * escape. */
static uint8_t escaped_byte(const char *text, size_t len)
{
    uint8_t byte = 0;

    if (len < 4 || text[0] != '\\' || text[1] != 'x' ||
        sodium_hex2bin(&byte, 1, text + 2, 2, NULL, NULL, NULL) != 0)
        return 0;
    return byte >= 0x80 || byte == '\\' ? byte : 0;
}

void key_escape(const char *key, size_t len, char text[KEY_ESCAPED_SIZE])
{
    bool is_utf8;

    assert(len <= OF_MAX_BYTES);
    memcpy(text, key, len);
    text[len] = '\0';
    is_utf8 = utf8_valid(text);
    for (size_t i = 0; i < len; i++)
        if ((!is_utf8 && (uint8_t)key[i] >= 0x80) || escaped_byte(key + i, len - i) != 0)
            text += sprintf(text, "\\x%02x", (uint8_t)key[i]);
        else
            *text++ = key[i];
    *text = '\0';
}

size_t key_unescape(const char *text, size_t len, char key[OF_MAX_BYTES + 1])
{
    size_t key_len = 0;

    for (size_t i = 0; i < len && key_len <= OF_MAX_BYTES; key_len++) {
        const uint8_t byte = escaped_byte(text + i, len - i);

        key[key_len] = (char)(byte != 0 ? byte : text[i]);
        i += byte != 0 ? 4 : 1;
    }
    return key_len;
}

void key_set_listed(struct msg_request *request, const char *listed,
                    char buffer[OF_MAX_BYTES])
{
    char key[OF_MAX_BYTES + 1];
    const size_t len = key_unescape(listed, strlen(listed), key);

    request->of =
        (struct msg_text){buffer, len < OF_MAX_BYTES ? (uint8_t)len : OF_MAX_BYTES};
    request->key_form = KEY_STORED;
    memcpy(buffer, key, request->of.len);
}

/* ---- spellings ---- */

void key_spellings(const struct msg_request *request, struct key_spellings *s)
{
    const struct key_reading reading = key_forms_list(request, voter_parse_number, s);

    key_legacy_add(request, &reading, s);
}

void key_prefix_spellings(const struct msg_request *request, struct key_spellings *s)
{
    key_forms_for_prefixes(request, voter_parse_number, s);
    key_legacy_add_for_prefixes(request, s);
}

/* Returns true if a call with the key `text` also looks for the request's key as it is given. */
static bool finds_as_given(const struct msg_request *request, struct msg_text text)
{
    struct msg_request call = *request;
    struct key_spellings s;

    call.of = text;
    call.key_form = KEY_FROM_CALL;
    key_spellings(&call, &s);
    for (size_t i = 0; i < s.count; i++)
        if (s.key[i].len == request->of.len &&
            memcmp(s.key[i].bytes, request->of.bytes, request->of.len) == 0)
            return true;
    return false;
}

enum key_fate key_fate_of(const struct msg_request *request)
{
    const struct msg_text given = request->of;
    char international[1 + OF_MAX_BYTES] = "+";
    const struct key_spelling *fresh;
    struct key_spellings s;

    if (given.len == 0 || given.bytes[0] == '+' || given.bytes[given.len - 1] == '*')
        return KEY_UNCHANGED;
    key_spellings(request, &s);
    fresh = &s.key[s.fresh];
    if (fresh->len == given.len && memcmp(fresh->bytes, given.bytes, given.len) == 0)
        return KEY_UNCHANGED;
    if (!key_forms_is_digits(&given) || !finds_as_given(request, given))
        return KEY_NORMALIZED;
    memcpy(international + 1, fresh->bytes, fresh->len);
    return finds_as_given(request,
                          (struct msg_text){international, (uint8_t)(1 + fresh->len)})
               ? KEY_KEEPABLE
               : KEY_KEEPABLE_AS_DIGITS;
}
