#include "common/request/correction.h"

#include <sodium.h>
#include <string.h>

/* Maximum wait for etcd to confirm the counter's new value (a FINAL number). It is short
 * because a manual correction changes the total with or without that confirmation. */
enum { FINAL_WAIT_MS = 1000 };

struct msg_request correction_request(const char *name, int32_t amount,
                                      const char *reason)
{
    struct msg_request request = {.verb = VERB_COUNT,
                                  .max = -1,
                                  .amount = amount,
                                  .waits = true,
                                  .wait_ms = FINAL_WAIT_MS,
                                  /* If etcd does not confirm in time, accept the node's
                                   * locally computed (PROVISIONAL) number, whatever
                                   * tally.conf says for calls. */
                                  .late_provisional = true,
                                  .name_len = (uint8_t)strlen(name)};

    randombytes_buf(&request.id, sizeof request.id);
    id_mark_correction(&request.id);
    randombytes_buf(&request.correlation_id, sizeof request.correlation_id);
    memcpy(request.name, name, request.name_len);
    request.tag_len = tag_write(reason, strlen(reason), request.tag);
    return request;
}

void correction_set_quota(struct msg_request *correction, const struct msg_request *get)
{
    correction->of = get->of;
    correction->key_form = get->key_form;
    correction->country = get->country;
    correction->for_ms = get->for_ms;
    correction->per = get->per;
}
