#include "replica/ctl/lib/client/component_verb_request.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/request/key.h"
#include "common/text/utf8.h"
#include "replica/ctl/lib/operation.h"
#include "replica/engine/block/component.h"

/* How long the node may wait before it responds with status UNKNOWN. Shorter than
 * tallyctl's own timeout, so that this response still arrives. */
enum { NODE_WAIT_MS = CTL_TIMEOUT_MS - 1000 };

static struct voter_text text_of(const char *text)
{
    return (struct voter_text){
        .at = text, .len = text != NULL ? strlen(text) : 0, .from = VOTER_FROM_USER};
}

/* The node validates requests too, but its error messages cannot name command-line
 * options such as --of. */
void ctl_component_parse_options(const struct ctl *ctl, const struct verb_spec *verb,
                                 const char *name, struct verb_args *given,
                                 struct msg_request *request)
{
    char error[VERB_ERROR_SIZE];

    given->name = text_of(name);
    for (enum verb_option o = 0; o < VERB_OPTIONS; o++)
        if (verb_accepts(verb, VERB_IN_CTL, o))
            given->option[o] =
                text_of(ctl_cmdline_option(ctl->cmdline, verb_options[o].name));
    if (!verb_parse_request(verb, VERB_IN_CTL, given, request, error))
        ctl_die(CTL_USAGE, "%s", error);
}

void ctl_component_parse(const struct ctl *ctl, const char *verb, const char *arg,
                         struct ctl_component_request *parsed)
{
    const struct verb_spec *row = component_verb_by_name(verb);
    const char *equals = row->has_value ? strchr(arg, '=') : NULL;
    const int len = (int)(equals != NULL ? (size_t)(equals - arg) : strlen(arg));
    struct msg_request request;

    if (row->writes)
        ctl_require_running(ctl, "cannot write");
    if (row->has_value && equals == NULL)
        ctl_die(CTL_USAGE, "%.80s: expected NAME=VALUE, such as %s", arg, row->example);
    *parsed = (struct ctl_component_request){
        .given.value = text_of(equals != NULL ? equals + 1 : NULL)};
    snprintf(parsed->name, sizeof parsed->name, "%.*s", len, arg);
    ctl_component_parse_options(ctl, row, parsed->name, &parsed->given, &request);
}

bool ctl_explain_unknown_country(const struct ctl *ctl)
{
    const char *of = ctl->cmdline->option[CTL_OPT_OF];
    const bool by_prefix = ctl_cmdline_option(ctl->cmdline, "match") != NULL;

    if (ctl->node.running || ctl->cmdline->option[CTL_OPT_DIR] == NULL || of == NULL ||
        !key_is_phone(of, strlen(of), 0) || (of[strspn(of, " ")] == '+' && !by_prefix))
        return false;
    ctl_complain(
        "%.128s was not found, but %s, so national and international formats do "
        "not match each other. Give the number as tallyctl notes or quotas lists "
        "it: usually in international format, with + and the country code",
        of,
        ctl->node.is_backup ? "a backup is read without the setting country"
                            : "-d does not read country from tally.conf");
    return true;
}

json_t *ctl_key_to_json(const char *text)
{
    char key[OF_MAX_BYTES + 1], escaped[KEY_ESCAPED_SIZE];
    const size_t len = text != NULL ? key_unescape(text, strlen(text), key) : 0;

    if (len == 0 || len > OF_MAX_BYTES)
        return json_string(text);
    key_escape(key, len, escaped);
    return json_string(escaped);
}

json_t *ctl_component_to_json(const struct verb_spec *verb, const struct verb_args *given)
{
    json_t *request =
        json_pack("{s:s, s:s}", "do", verb->name, verb->name_member, given->name.at);
    int failed = 0;

    if (verb->writes)
        failed |= json_object_set_new(request, "wait", json_integer(NODE_WAIT_MS));
    if (given->value.at != NULL)
        failed |= json_object_set_new(request, "value", json_string(given->value.at));
    for (enum verb_option o = 0; o < VERB_OPTIONS; o++) {
        const char *text = given->option[o].at;

        if (text != NULL)
            failed |= json_object_set_new(request, verb_options[o].name,
                                          verb_options[o].is_number
                                              ? json_integer(strtoll(text, NULL, 10))
                                          : o == VERB_OPTION_OF ? ctl_key_to_json(text)
                                                                : json_string(text));
    }
    for (enum verb_option o = 0; failed != 0 && o < VERB_OPTIONS; o++)
        if (given->option[o].at != NULL && !utf8_valid(given->option[o].at))
            ctl_die(CTL_USAGE, "--%s: expected text in UTF-8", verb_options[o].name);
    if (failed != 0)
        ctl_die(CTL_USAGE, "expected a value in UTF-8");
    return request;
}

enum ctl_exit ctl_component_submit(struct ctl *ctl, const char *verb,
                                   const struct ctl_component_request *parsed,
                                   json_t **response)
{
    json_t *request = ctl_component_to_json(component_verb_by_name(verb), &parsed->given);
    char id[ID_HEX + 1];

    /* The request is resent if the state process restarts. Without an id, a conditional write
     * would then fail on the value that it had stored itself. */
    if (parsed->given.option[VERB_OPTION_IF].at != NULL)
        json_object_set_new(request, "id", json_string(ctl_random_id(id)));
    return ctl_request(ctl, request, response);
}
