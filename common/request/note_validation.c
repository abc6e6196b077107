#include "common/request/note_validation.h"

#include <assert.h>
#include <string.h>

#include "common/request/msg.h"

static_assert((int)VOTER_KEY_MAX == (int)OF_MAX_BYTES, "a key is a question's `of`");

/* Returns true if the name is one of the space-separated `words` followed by `suffix`. */
static bool is_one_of(const char *words, const char *suffix, const char *name, size_t len)
{
    const size_t suffix_len = strlen(suffix);

    if (len <= suffix_len || memcmp(name + len - suffix_len, suffix, suffix_len) != 0)
        return false;
    len -= suffix_len;
    while (*words != '\0') {
        const size_t word_len = strcspn(words, " ");

        if (word_len == len && memcmp(words, name, len) == 0)
            return true;
        words += word_len + (words[word_len] == ' ');
    }
    return false;
}

static bool begins_with(const char *text, size_t len, const char *prefix)
{
    return len >= strlen(prefix) && memcmp(text, prefix, strlen(prefix)) == 0;
}

static bool is_read_only_variable(const char *name, size_t len)
{
    return is_one_of(
               "CALLINGPRES CALLINGANI2 CALLINGTON CALLINGTNS HINT HINTNAME EXTEN "
               "CONTEXT PRIORITY CHANNEL UNIQUEID HANGUPCAUSE EPOCH SYSTEMNAME ENTITYID",
               "", name, len) ||
           (begins_with(name, len, "AST") && begins_with(name + len - 3, 3, "DIR"));
}

/* Returns true for the variables in which Asterisk's applications return their results.
 * Source: Asterisk's documentation, "Asterisk Standard Channel Variables". */
static bool is_result_variable(const char *name, size_t len)
{
    return is_one_of("AGI AMD AQM AVAIL BACKGROUND CHANNELREDIRECT_ CPLAYBACK DIAL FAX "
                     "ORIGINATE_ PARKING_ PLAYBACK PQM PRIVACYMGR QUEUE READ READEXTEN "
                     "RECORD_ RQM SENDTEXT SYSTEM TRANSFER TRY UPQM VM WAIT",
                     "STATUS", name, len) ||
           is_one_of("DIALED ANSWERED RING PROGRESS", "TIME", name, len) ||
           is_one_of("DIALED ANSWERED RING PROGRESS", "TIME_MS", name, len) ||
           is_one_of(
               "DIALEDPEERNAME DIALEDPEERNUMBER BRIDGEPEER BRIDGEPVTCALLID "
               "BLINDTRANSFER ATTENDEDTRANSFER INVALID_EXTEN DB_RESULT GOSUB_RETVAL "
               "ARGC MACRO_DEPTH MACRO_EXTEN MACRO_CONTEXT MACRO_PRIORITY "
               "RECORDED_FILE MIXMONITOR_FILENAME QUEUEPOSITION ABANDONED AMDCAUSE "
               "AVAILCHAN SIPCALLID SIPDOMAIN SIPURI",
               "", name, len) ||
           (len == 4 && begins_with(name, len, "ARG") && is_digit(name[3]));
}

const char *note_check_stored_name(const char *name, size_t len)
{
    return name_valid(name, len)
               ? NULL
               : "expected a note name: 1 to 64 letters, digits and ._-";
}

const char *note_check_name(const char *name, size_t len)
{
    if (!name_valid(name, len))
        return note_check_stored_name(name, len);
    if (is_one_of("of for if default", "", name, len))
        return "this is an option: expected a note name";
    /* Leading underscores only make Asterisk pass a variable on to other channels. */
    for (; len > 0 && *name == '_'; len--)
        name++;
    if (len == 0 || *name < 'A' || *name > 'Z')
        return NULL; /* All reserved names start with a capital letter. */
    if (is_read_only_variable(name, len))
        return "this is a read-only Asterisk variable: choose another name";
    if (is_result_variable(name, len))
        return "Asterisk sets a variable of this name: choose another name";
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
