/* replica/ctl/lib/client/total_correction.h: Submits a correction (a manual adjustment of a
 * counter) to a running node, the same way that workers submit counts. Once acknowledged,
 * it is signed and durable in the log. A retry with the same id is counted only once. */
#ifndef REPLICA_CTL_LIB_CLIENT_TOTAL_CORRECTION_H
#define REPLICA_CTL_LIB_CLIENT_TOTAL_CORRECTION_H
#include "common/request/correction.h"
#include "replica/ctl/lib/ctl.h"

/* Gives the request the value of --id. If `text` is NULL, the request keeps its random id.
 * Exits if the text is invalid. */
void correction_parse_id(const char *text, struct msg_request *request);

/* Makes the node respond as soon as the change to the counter is durable. By default, a
 * node that uses etcd waits up to one second for etcd to confirm the new value (a FINAL
 * number). */
void correction_skip_final_wait(struct msg_request *request);

/* Submits the correction. Returns CTL_OK if *response is filled in; its status may still
 * be a rejection, or STATUS_UNKNOWN if no response arrived.
 * Errors: CTL_UNREACHABLE  nothing was counted; the reason is printed to standard
 *                          error */
enum ctl_exit correction_submit(const struct msg_request *request,
                                struct msg_response *response);

/* Returns the error message for a failed correction, valid until the next call. */
const char *correction_strerror(const struct msg_request *request,
                                const struct msg_response *response);

/* Reads the counters from which corrections will be computed. Consumes the array `names`.
 * The caller frees *response in any case.
 * Errors: as ctl_request(), and CTL_UNREACHABLE if the node is catching up */
enum ctl_exit correction_read_totals(struct ctl *ctl, json_t *names, json_t **response);
/* Reads a counter's total, which is 0 if the counter does not exist. If the node is not
 * running, the total comes from its files.
 * Errors: as correction_read_totals() */
enum ctl_exit correction_read_total(struct ctl *ctl, const char *name, int64_t *total);

#endif
