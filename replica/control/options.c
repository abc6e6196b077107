#include "replica/control/options.h"

#include <jansson.h>
#include <stdio.h>

#include "replica/control/count.h"
#include "replica/control/settings.h"

/* The member as it would stand behind tallyctl. False: it has the wrong type. */
static bool read_member(const json_t *value, enum verb_option option,
                        struct control_given *given, struct voter_text *text)
{
    const struct verb_option_row *row = &verb_options[option];
    char *digits = given->digits[option];

    if (value == NULL)
        return true;
    if (json_is_string(value) && !row->is_number) {
        text->at = json_string_value(value);
        text->len = json_string_length(value);
        return true;
    }
    if (!json_is_integer(value) || !row->is_number)
        return false;
    text->at = digits;
    text->len = (size_t)snprintf(digits, sizeof given->digits[option],
                                 "%" JSON_INTEGER_FORMAT, json_integer_value(value));
    return true;
}

static struct voter_text text_of(const json_t *request, const char *member)
{
    const json_t *value = json_object_get(request, member);

    return (struct voter_text){.at = json_string_value(value),
                               .len = json_string_length(value)};
}

bool control_given_read(const json_t *request, const struct verb_row *verb,
                        struct control_given *given, char error[VERB_ERROR_SIZE])
{
    struct control_settings settings = {.country = 0};

    *given = (struct control_given){.given = {.name = text_of(request, verb->subject),
                                              .value = text_of(request, "value")}};
    (void)control_settings_look(&settings);
    for (enum verb_option o = 0; o < VERB_OPTIONS; o++) {
        const struct verb_option_row *row = &verb_options[o];
        struct voter_text *text = &given->given.option[o];

        if (!verb_takes(verb, IN_REQUEST, o))
            continue;
        text->from = VOTER_GIVEN;
        text->country = settings.country;
        if (read_member(json_object_get(request, row->name), o, given, text))
            continue;
        snprintf(error, VERB_ERROR_SIZE, "\"%s\": write %s quotation marks; %s",
                 row->name, row->is_number ? "a whole number, without" : "it in",
                 row->expected);
        return false;
    }
    return true;
}

bool control_given_wait(const json_t *request, unsigned *wait_ms,
                        char error[VERB_ERROR_SIZE])
{
    const json_t *value = json_object_get(request, "wait");
    json_int_t wait = value != NULL ? json_integer_value(value) : CONTROL_WAIT_MS;

    *wait_ms = (unsigned)wait;
    if ((value == NULL || json_is_integer(value)) && wait >= CONTROL_WAIT_MIN_MS &&
        wait <= CONTROL_WAIT_MAX_MS)
        return true;
    snprintf(error, VERB_ERROR_SIZE,
             "\"wait\": expected milliseconds, a whole number from 100 to 50000");
    return false;
}
