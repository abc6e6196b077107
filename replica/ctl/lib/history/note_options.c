#include "replica/ctl/lib/history/note_options.h"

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
    code = ctl_request(ctl, ctl_plain_request("status"), &status);
    if (code != CTL_OK)
        return code;
    *country = (unsigned)json_get_number(json_object_get(status, "settings"), "country");
    json_decref(status);
    return CTL_OK;
}

/* Reads --of as tallyctl recall does. The note's name has no effect on its keys. */
enum ctl_exit note_filter_parse_key(struct ctl *ctl, struct key_spellings *keys)
{
    struct verb_args args = {0};
    struct msg_request request;
    unsigned country;
    enum ctl_exit code = ctl_component_parse_options(ctl, &verb_specs[VERB_RECALL], "any",
                                                     &args, &request);

    if (code == CTL_OK)
        code = read_country(ctl, &request.of, &country);
    if (code != CTL_OK)
        return code;
    request.country = (uint16_t)country;
    key_spellings(&request, keys);
    return CTL_OK;
}
