#include "replica/ctl/lib/history/note_options.h"

#include <string.h>

#include "replica/ctl/lib/client/component_verb_request.h"

/* The node's country determines how national numbers are read. */
static void spell(struct ctl *ctl, struct msg_request request, struct key_spellings *keys)
{
    json_auto_t *status = ctl->node.running ? ctl_must_status(ctl) : NULL;

    if (status == NULL && ctl->cmdline->option[CTL_OPT_DIR] != NULL &&
        key_is_phone(request.of.bytes, request.of.len, 0))
        ctl_complain("the node is stopped, so its country is unknown: to match all "
                     "formats of the number, use -c FILE instead of -d");
    request.country =
        (uint16_t)(status != NULL ? ctl_status_country(status) : ctl->country);
    key_spellings(&request, keys);
}

/* Reads --of as tallyctl recall does. The note's name has no effect on its keys. */
void note_filter_parse_key(struct ctl *ctl, struct key_spellings *keys)
{
    struct verb_args args = {0};
    struct msg_request request;

    ctl_component_parse_options(ctl, &verb_specs[VERB_RECALL], "any", &args, &request);
    spell(ctl, request, keys);
}

void note_filter_spell_key(struct ctl *ctl, const char *given, struct key_spellings *keys)
{
    char key[OF_MAX_BYTES + 1], trimmed[OF_MAX_BYTES];
    const struct voter_text text = {.at = key,
                                    .len = key_unescape(given, strlen(given), key)};
    struct msg_request request = {.verb = VERB_RECALL};

    (void)key_set(&request, &text, KEY_FROM_CLIENT, trimmed);
    spell(ctl, request, keys);
}
