#include "replica/ctl/lib/history/note_options.h"

#include <string.h>

#include "replica/ctl/lib/client/component_verb_request.h"

/* Gets the country in which national numbers are read. */
static enum ctl_exit read_country(struct ctl *ctl, const struct msg_text *key,
                                  unsigned *country)
{
    json_t *status;
    enum ctl_exit code;

    *country = ctl->country;
    if (!ctl->node.running) {
        if (ctl->cmdline->option[CTL_OPT_DIR] != NULL &&
            key_is_phone(key->bytes, key->len, 0))
            ctl_complain("the node is stopped, so its country is unknown: to match all "
                         "formats of the number, use -c FILE instead of -d");
        return CTL_OK;
    }
    code = ctl_status(ctl, &status);
    if (code != CTL_OK)
        return code;
    *country = (unsigned)json_get_number(json_object_get(status, "settings"), "country");
    json_decref(status);
    return CTL_OK;
}

static enum ctl_exit spell(struct ctl *ctl, struct msg_request request,
                           struct key_spellings *keys)
{
    unsigned country;
    const enum ctl_exit code = read_country(ctl, &request.of, &country);

    request.country = (uint16_t)country;
    key_spellings(&request, keys);
    return code;
}

/* Reads --of as tallyctl recall does. The note's name has no effect on its keys. */
enum ctl_exit note_filter_parse_key(struct ctl *ctl, struct key_spellings *keys)
{
    struct verb_args args = {0};
    struct msg_request request;
    const enum ctl_exit code = ctl_component_parse_options(ctl, &verb_specs[VERB_RECALL],
                                                           "any", &args, &request);

    return code == CTL_OK ? spell(ctl, request, keys) : code;
}

enum ctl_exit note_filter_spell_key(struct ctl *ctl, const char *given,
                                    struct key_spellings *keys)
{
    char key[OF_MAX_BYTES + 1], trimmed[OF_MAX_BYTES];
    const struct voter_text text = {.at = key,
                                    .len = key_unescape(given, strlen(given), key)};
    struct msg_request request = {.verb = VERB_RECALL};

    (void)key_set(&request, &text, KEY_FROM_CLIENT, trimmed);
    return spell(ctl, request, keys);
}
