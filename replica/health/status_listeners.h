/* replica/health/status_listeners.h: The members "listener_errors" and "certificates" of the
 * "status" response. The processes that know them publish them in shared memory. Outside
 * tallyd that memory is not mapped, and nothing is published or reported. */
#ifndef REPLICA_HEALTH_STATUS_LISTENERS_H
#define REPLICA_HEALTH_STATUS_LISTENERS_H
#include <jansson.h>

#include "common/base/err.h"

enum { STATUS_LISTENERS = 3, STATUS_LISTENER_ERROR_SIZE = 448 };
enum status_certificate {
    STATUS_CERTIFICATE_API,
    STATUS_CERTIFICATE_ETCD,
    STATUS_CERTIFICATES
};

/* Maps the shared memory. The master calls this before it forks. Errors: ERR_MEMORY. */
enum err status_listeners_map(void);
/* Publishes why an HTTP listener is not serving, or "". Only the master may call this. */
void status_listeners_set_error(size_t index, const char *error);
/* Publishes the validity of the certificate that is being loaded from `path`, or that there
 * is none if that is "". Only one process at a time may call this for each certificate. */
void status_listeners_set_certificate(enum status_certificate which, const char *path);
/* Adds both members to `status`. Returns 0, or -1 if out of memory. */
int status_listeners_add(json_t *status);

#endif
