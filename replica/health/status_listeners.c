#include "replica/health/status_listeners.h"

#include <string.h>

#include "common/ipc/shmem.h"
#include "replica/health/certificate_validity.h"
#include "replica/output/json_text.h"

static struct {
    SHMEM_BUFFER(STATUS_LISTENER_ERROR_SIZE) errors[STATUS_LISTENERS];
    SHMEM_BUFFER(sizeof(struct certificate_validity)) certificates[STATUS_CERTIFICATES];
} * shared;

enum err status_listeners_map(void)
{
    shared = shmem_map(sizeof *shared);
    return shared != NULL ? ERR_OK : ERR_MEMORY;
}

void status_listeners_set_error(size_t index, const char *error)
{
    if (shared != NULL)
        SHMEM_PUBLISH(shared->errors[index], error,
                      strnlen(error, STATUS_LISTENER_ERROR_SIZE - 1) + 1);
}

void status_listeners_set_certificate(enum status_certificate which, const char *path)
{
    struct certificate_validity validity = {.ends_ms = 0};

    if (*path != '\0')
        validity = certificate_validity_read(path);
    if (shared != NULL)
        SHMEM_PUBLISH(shared->certificates[which], &validity, sizeof validity);
}

static json_t *json_errors(void)
{
    json_t *all = json_array();

    for (size_t i = 0; i < STATUS_LISTENERS; i++) {
        char error[STATUS_LISTENER_ERROR_SIZE] = "";

        if (SHMEM_READ(shared->errors[i], error, sizeof error - 1) && *error != '\0')
            json_array_append_new(all, json_of_bytes(error, strlen(error)));
    }
    return all;
}

static json_t *json_certificates(void)
{
    static const char *const sections[] = {
        [STATUS_CERTIFICATE_API] = "api", [STATUS_CERTIFICATE_ETCD] = "etcd"};
    json_t *all = json_array();

    for (size_t i = 0; i < STATUS_CERTIFICATES; i++) {
        struct certificate_validity validity = {.ends_ms = 0};

        if (SHMEM_READ(shared->certificates[i], &validity, sizeof validity) &&
            validity.ends_ms != 0)
            json_array_append_new(all,
                                  json_pack("{s:s, s:I, s:I}", "section", sections[i],
                                            "begins_ms", (json_int_t)validity.begins_ms,
                                            "ends_ms", (json_int_t)validity.ends_ms));
    }
    return all;
}

int status_listeners_add(json_t *status)
{
    if (shared == NULL)
        return 0;
    if (json_object_set_new(status, "listener_errors", json_errors()) != 0)
        return -1;
    return json_object_set_new(status, "certificates", json_certificates());
}
