#include "replica/ctl/lib/client/total_correction.h"

#include <stdlib.h>
#include <string.h>

#include "common/request/refusal.h"
#include "replica/ctl/lib/client/batch.h"

void correction_parse_id(const char *text, struct msg_request *request)
{
    enum { COPY_ERROR_DIGITS = 4 };
    const size_t len = text != NULL ? strlen(text) : 0;

    if (text == NULL)
        return;
    if (len == 0)
        ctl_die(CTL_USAGE, "--id: expected text, such as a ticket number");
    correction_set_key(request, CORRECTION_TALLYCTL, text);
    /* Taking a miscopied ID for a new key would apply the correction twice. */
    if (strspn(text, "0123456789abcdefABCDEF") == len &&
        abs((int)len - ID_HEX) <= COPY_ERROR_DIGITS &&
        (len != ID_HEX || id_is_zero(&request->id)))
        ctl_die(
            CTL_USAGE,
            "--id %s looks like a miscopied ID: expected the %d hexadecimal digits that were printed",
            text, ID_HEX);
}

void correction_skip_final_wait(struct msg_request *request)
{
    request->wait_ms = 0;
}

enum ctl_exit correction_submit(const struct msg_request *request,
                                struct msg_response *response)
{
    struct ctl_batch_item item = {.request = *request};
    enum ctl_exit code = ctl_batch_submit(&item, 1);

    *response = item.response;
    response->text = (struct msg_text){.len = 0};
    return code;
}

const char *correction_strerror(const struct msg_request *request,
                                const struct msg_response *response)
{
    static const struct refusal_wording wording = {
        .unknown = "the node did not say whether it counted this",
        .error = REFUSAL_ID_REUSED_TEXT,
        .unchanged = "nothing was counted: "};
    static char text[REFUSAL_TEXT_SIZE];

    return refusal_format(&wording, request, response, text);
}

enum ctl_exit correction_read_totals(struct ctl *ctl, json_t *names, json_t **response)
{
    const enum ctl_exit code = ctl_request(
        ctl, json_pack("{s:s, s:o, s:b}", "do", "counters", "names", names, "all", 1),
        response);

    if (code != CTL_OK || !json_get_true(*response, "catching_up"))
        return code;
    ctl_complain("%s, so its totals may be too low: try later, or on another node",
                 refusal_unavailable_text(REFUSAL_NOT_READY));
    return CTL_UNREACHABLE;
}

enum ctl_exit correction_read_total(struct ctl *ctl, const char *name, int64_t *total)
{
    json_auto_t *response = NULL;
    enum ctl_exit code = correction_read_totals(ctl, json_pack("[s]", name), &response);

    if (code != CTL_OK)
        return code;
    *total = json_get_number(json_array_get(json_object_get(response, "counters"), 0),
                             "total");
    return CTL_OK;
}
