#include "common/import/findings.h"

#include <string.h>

#include "common/text/name.h"

const struct finding_type finding_types[FINDING_KINDS] = {
    [FINDING_NONE] = {"", "", ""},
    [FINDING_NO_KEY] = {"no_key", "no key", ""},
    [FINDING_WORD] = {"word", "text in place of a number",
                      "to store such keys, use --keys as-is"},
    [FINDING_NO_PHONE] = {"no_phone", "a total or a placeholder in place of a phone",
                          "if it is a phone, use --keys as-is"},
    [FINDING_TOTAL] = {"total", "a total, a heading or a footer in place of a key",
                       "if it is a key, add its note separately"},
    [FINDING_REMOVED_USER] =
        {"removed_user", "a user who was removed from that phone",
         "correct the file, or label the phone by hand if they have returned"},
    [FINDING_EXPIRED] = {"expired", "an expiry time in the past", ""},
    [FINDING_MALFORMED] = {"malformed", "an invalid format", ""},
    [FINDING_DAMAGED] = {"damaged", "a number that a spreadsheet has damaged",
                         "format its column as text"},
    [FINDING_NOT_A_KEY] = {"not_a_key", "a pattern, a range or another invalid key", ""},
    [FINDING_NO_VALUE] = {"no_value", "a missing or invalid value", ""},
    [FINDING_BAD_EXPIRY] = {"bad_expiry", "an invalid expiry time", ""},
    [FINDING_FRAGMENT] = {"fragment",
                          "a key that would not match the numbers that start with it",
                          "end each prefix with *, or use --prefixes"},
    [FINDING_INCOMPLETE] =
        {"incomplete", "a key that seems to lack its area code or leading 0",
         "if it is a phone number, write it with + and its country code"},
    [FINDING_TRUNK_PREFIX] = {"trunk_prefix", "a key that has a 0 after its country code",
                              "remove the 0, or it matches no caller"},
    [FINDING_NATIONAL] =
        {"national", "a phone number, although no country is set",
         "its national and international formats do not match each other, unless you set country in [node] of tally.conf and reload"},
    [FINDING_TWO_FIELDS] = {"two_fields", "a key that seems to be two fields",
                            "separate them with a comma"},
    [FINDING_TEXT] =
        {"text", "a key that is text in a list of numbers",
         "it matches no caller: remove the text around the number, and write an outside number with + and its country code"},
    [FINDING_SEVERAL] =
        {"several", "several phone numbers in one key",
         "use --keys phone to store each number, or confirm with --keys as-is"},
    [FINDING_RANGE] =
        {"range", "a key that may be a range or a list",
         "give each number or prefix a line of its own, or confirm with --keys as-is"},
    [FINDING_NOT_A_PREFIX] =
        {"not_a_prefix", "a key that is not the start of a phone number",
         "choose another column, or write it with + and the country code"},
    [FINDING_BARE_PREFIX] =
        {"bare_prefix", "a prefix that may be national or international",
         "use --prepend + for country codes, --prepend 0 for area codes that lack their 0, or --prepend none"},
    [FINDING_NORMALIZED] =
        {"normalized", "a key that the node reads as a phone number",
         "it is listed in international form, and calls still find it"},
    [FINDING_PHONE_OR_CODE] =
        {"phone_or_code", "a key that may be a phone number or a code",
         "it is stored as a phone number, unless you use --prepend none"},
    [FINDING_TITLES] = {"titles", "a key that may be a title or a footer",
                        "if it is one, remove it from the file and from the list"},
    [FINDING_OVERRIDES] =
        {"overrides", "a key that an earlier line has with another value",
         "the last line wins, so check whether the keys are in another column"},
    [FINDING_NO_NAME] = {"no_name", "no name", "the value is 1"},
    [FINDING_ERROR_VALUE] =
        {"error_value", "a spreadsheet's error in place of the value",
         "a stored note keeps its value, and a new one gets the default"},
    [FINDING_LOOKALIKE] = {"lookalike", "an unusual character", "it is stored unchanged"},
};

void findings_add(struct findings *findings, enum finding_kind kind, unsigned line,
                  struct slice text)
{
    struct finding *finding = &findings->kind[kind];

    if (kind != FINDING_NONE && finding->count++ < FINDING_EXAMPLES) {
        struct finding_example *example = &finding->example[finding->count - 1];

        if (finding->advice == NULL)
            finding->advice = finding_types[kind].advice;
        *example = (struct finding_example){.line = line};
        memcpy(example->text, text.at,
               text_cut(text.at, text.len, sizeof example->text - 1));
    }
}

bool finding_is_refused(enum finding_kind kind)
{
    return kind >= FINDING_EXPIRED && !finding_is_stored(kind);
}

bool finding_is_stored(enum finding_kind kind)
{
    return kind >= FINDING_TEXT;
}
