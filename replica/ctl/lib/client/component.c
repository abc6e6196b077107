#include "replica/ctl/lib/client/component.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/block/component.h"

/* tallyctl waits for CTL_REPLY_MS: the node is to have said by then that it cannot be known yet. */
enum { WAIT_MS = CTL_REPLY_MS - 1000 };

static struct voter_text text_of(const char *text)
{
    return (struct voter_text){
        .at = text, .len = text != NULL ? strlen(text) : 0, .from = VOTER_GIVEN};
}

/* The node refuses what makes no sense, too, but knows nothing of --of and the like. */
enum ctl_exit question_read(const struct ctl *ctl, const char *verb, const char *word,
                            struct question *question)
{
    const struct verb_row *row = component_verb_named(verb);
    const char *equals = row->has_value ? strchr(word, '=') : NULL;
    const int len = (int)(equals != NULL ? (size_t)(equals - word) : strlen(word));
    char error[VERB_ERROR_SIZE];
    struct msg_request request;

    if (row->writes && !ctl->node.running) {
        ctl_complain("the node does not run: only a running node writes its log");
        return CTL_UNREACHABLE;
    }
    if (row->has_value && equals == NULL)
        return ctl_usage("%.80s: expected NAME=VALUE, such as %s", word, row->example);
    *question =
        (struct question){.given.value = text_of(equals != NULL ? equals + 1 : NULL)};
    snprintf(question->name, sizeof question->name, "%.*s", len, word);
    question->given.name = text_of(question->name);
    for (enum verb_option o = 0; o < VERB_OPTIONS; o++)
        if (verb_takes(row, IN_CTL, o))
            question->given.option[o] =
                text_of(ctl_words_named(ctl->words, verb_options[o].name));
    return verb_read(row, IN_CTL, &question->given, &request, error)
               ? CTL_FINE
               : ctl_usage("%s", error);
}

/* NULL: a text is no UTF-8. */
static json_t *make_request(const struct verb_row *row, const struct verb_given *given)
{
    json_t *request =
        json_pack("{s:s, s:s}", "do", row->name, row->subject, given->name.at);
    int failed = 0;

    if (row->writes)
        failed |= json_object_set_new(request, "wait", json_integer(WAIT_MS));
    if (given->value.at != NULL)
        failed |= json_object_set_new(request, "value", json_string(given->value.at));
    for (enum verb_option o = 0; o < VERB_OPTIONS; o++) {
        const char *text = given->option[o].at;

        if (text != NULL)
            failed |= json_object_set_new(request, verb_options[o].name,
                                          verb_options[o].is_number
                                              ? json_integer(strtoll(text, NULL, 10))
                                              : json_string(text));
    }
    if (failed == 0)
        return request;
    json_decref(request);
    return NULL;
}

enum ctl_exit question_ask(struct ctl *ctl, const char *verb,
                           const struct question *question, json_t **reply)
{
    json_t *request = make_request(component_verb_named(verb), &question->given);

    *reply = NULL;
    return request != NULL ? ctl_request(ctl, request, reply)
                           : ctl_usage("expected texts in UTF-8");
}
