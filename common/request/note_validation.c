#include "common/request/note_validation.h"

#include <assert.h>
#include <string.h>

#include "common/request/msg.h"

static_assert((int)VOTER_KEY_MAX == (int)OF_MAX_BYTES, "a key is a question's `of`");

static bool is_one_of(const char *const words[], size_t count, const char *text,
                      size_t len)
{
    for (size_t i = 0; i < count; i++)
        if (strlen(words[i]) == len && memcmp(words[i], text, len) == 0)
            return true;
    return false;
}

static bool begins_with(const char *text, size_t len, const char *prefix)
{
    return len >= strlen(prefix) && memcmp(text, prefix, strlen(prefix)) == 0;
}

const char *note_check_name(const char *name, size_t len)
{
    static const char *const options[] = {"of", "for", "if", "default"};
    static const char *const asterisk_variables[] = {
        "CALLINGPRES", "CALLINGANI2", "CALLINGTON", "CALLINGTNS", "HINT",
        "HINTNAME",    "EXTEN",       "CONTEXT",    "PRIORITY",   "CHANNEL",
        "UNIQUEID",    "HANGUPCAUSE", "EPOCH",      "SYSTEMNAME", "ENTITYID"};

    if (!name_valid(name, len))
        return "expected a note name: 1 to 64 letters, digits and ._-";
    if (is_one_of(options, sizeof options / sizeof *options, name, len))
        return "this is an option: expected a note name";
    if (is_one_of(asterisk_variables,
                  sizeof asterisk_variables / sizeof *asterisk_variables, name, len) ||
        (begins_with(name, len, "AST") && begins_with(name + len - 3, 3, "DIR")))
        return "this is a read-only Asterisk variable: choose another name";
    if (begins_with(name, len, "TALLY_"))
        return "this name is reserved for Tally's variables: choose another";
    return NULL;
}

bool note_text_valid(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if ((unsigned char)text[i] < 0x20 || text[i] == 0x7f)
            return false;
    return len <= TEXT_MAX_BYTES;
}

const char *note_parse_key(const struct voter_text *text, char key[VOTER_KEY_MAX],
                           uint8_t *len)
{
    *len = 0;
    if (text->len > VOTER_KEY_MAX || !note_text_valid(text->at, text->len))
        return "expected a key of at most 128 bytes, such as a caller's number";
    if (voter_parse_key(text, key, len) == VOTER_CONSTANT)
        return "this is the same for all callers: expected a key, such as a caller's number";
    return NULL;
}
