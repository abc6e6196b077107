#include "server/call/count.h"

#include <stdlib.h>
#include <string.h>

#include "common/request/note.h"
#include "server/call/error.h"
#include "server/call/interpolate.h"
#include "server/call/voter.h"

/* A variable that is empty makes no name: "vote-" is not what "vote-${digit}" was meant
 * to count. */
bool question_name(struct call *call, const char *what, const struct script_text *text,
                   int64_t unix_s, char name[NAME_MAX_BYTES], uint8_t *len)
{
    struct agi_text cited = {name, 0};
    bool gap = false;
    bool fits = text_expand(call, text, unix_s, name, NAME_MAX_BYTES, &cited.len, &gap) &&
                text_put_time(call, unix_s, name, NAME_MAX_BYTES, &cited.len);

    if (fits && !gap && name_valid(name, cited.len)) {
        *len = (uint8_t)cited.len;
        return true;
    }
    if (gap && cited.len == 0)
        why_set(call, "no %s is named", what);
    else if (!fits)
        why_set(call, "the %s's name '%.*s...' has more than %d bytes", what,
                CITED(&cited), NAME_MAX_BYTES);
    else if (gap)
        why_set(call, "the %s's name is '%.*s': a variable in it is empty", what,
                CITED(&cited));
    else
        why_set(call, "'%.*s' is no %s's name: expected letters, digits and ._-",
                CITED(&cited), what);
    return false;
}

/* Put an option together, and read it. What comes out empty was not given. */
static bool expand_option(struct call *call, const struct script_step *step,
                          enum verb_option option, int64_t unix_s,
                          struct msg_request *request)
{
    char word[32]; /* Nothing longer makes sense. */
    size_t len;
    const char *expected;
    bool gap = false, fits = text_expand(call, &step->option[option], unix_s, word,
                                         sizeof word, &len, &gap);

    if (len == 0)
        return true;
    expected = fits ? verb_read_option(option, word, len, request)
                    : verb_options[option].expected;
    if (expected == NULL)
        return true;
    why_refuse(call, option, word, len, expected);
    return false;
}

/* Whatever the caller is called, the call counts. */
static void expand_tag(const struct call *call, const struct script_text *text,
                       int64_t unix_s, struct msg_request *request)
{
    char tag[TAG_MAX_BYTES + 1]; /* One more shows what has to be cut. */
    bool gap = false;
    size_t len;

    text_expand(call, text, unix_s, tag, sizeof tag, &len, &gap);
    request->tag_len = tag_write(tag, len, request->tag);
}

/* Whose quota it is. A caller without a number must not share one with all others of his kind. */
static bool expand_of(struct call *call, const struct script_text *of, int64_t unix_s,
                      struct msg_request *request)
{
    char word[OF_MAX_BYTES + 1]; /* One more shows that it is too long. */
    struct voter_text given = {.at = word,
                               .country = call->limits->country,
                               .from = text_is_callers(call, of) ? VOTER_FROM_CALLER
                                                                 : VOTER_GIVEN};
    const char *expected = "there is no memory left for it";
    bool gap = false;

    if (!text_is_given(call, of))
        return true;
    text_expand(call, of, unix_s, word, sizeof word, &given.len, &gap);
    if (call->key == NULL)
        call->key = malloc(OF_MAX_BYTES);
    if (call->key != NULL)
        expected = note_read_key(&given, call->key, &request->of.len);
    request->of.bytes = call->key;
    if (expected == NULL && request->of.len == 0)
        expected = "a caller without a number has no quota";
    if (expected != NULL)
        why_refuse(call, OPTION_OF, word, given.len, expected);
    return expected == NULL;
}

static bool fits_quota(struct call *call, const struct script_step *step,
                       const struct msg_request *request)
{
    for (enum verb_option o = 0;
         o < VERB_OPTIONS && (request->of.len > 0 || request->for_ms > 0); o++) {
        if (verb_quota_takes(o) || !text_is_given(call, &step->option[o]))
            continue;
        why_set(call, "%s=: %s", verb_options[o].name, verb_not_of_quotas);
        return false;
    }
    return true;
}

bool question_count(struct call *call, const struct script_step *step, int64_t unix_s,
                    struct msg_request *request)
{
    const unsigned most = call->limits->answer_ms / 4 * 3; /* of what a count may take */

    *request = (struct msg_request){.verb = VERB_COUNT, .amount = 1, .max = -1};
    if (!question_name(call, "counter", &step->text, unix_s, request->name,
                       &request->name_len) ||
        !expand_option(call, step, OPTION_BY, unix_s, request) ||
        !call_name_request(call, &step->option[OPTION_ID], unix_s, request) ||
        !expand_option(call, step, OPTION_MAX, unix_s, request) ||
        !expand_option(call, step, OPTION_WAIT, unix_s, request) ||
        !expand_option(call, step, OPTION_LATE, unix_s, request) ||
        !expand_option(call, step, OPTION_FOR, unix_s, request) ||
        !expand_of(call, &step->option[OPTION_OF], unix_s, request) ||
        !fits_quota(call, step, request) || !call_name_voter(call, step, unix_s, request))
        return false;
    if (request->wait_ms > most)
        request->wait_ms = most;
    expand_tag(call, &step->option[OPTION_TAG], unix_s, request);
    return true;
}

bool question_get(struct call *call, const struct script_step *step, int64_t unix_s,
                  struct msg_request *request)
{
    *request = (struct msg_request){.verb = VERB_GET};
    return question_name(call, "counter", &step->text, unix_s, request->name,
                         &request->name_len) &&
           expand_of(call, &step->option[OPTION_OF], unix_s, request);
}
