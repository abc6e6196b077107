/* replica/ctl/cmd/doctor/listeners.c: Checks optional listeners and TLS certificates. */
#include "common/base/clock.h"
#include "replica/ctl/cmd/doctor/doctor.h"
#include "replica/health/certificate_validity.h"
#include "replica/health/verdict.h"

static void check_certificate_file(struct doctor *d, const char *section,
                                   const char *path)
{
    const struct certificate_validity validity = certificate_validity_read(path);
    char text[CERTIFICATE_TEXT_SIZE];

    if (validity.ends_ms == 0)
        doctor_say(d, "network", CERTIFICATE_REMEDY,
                   "cannot read the TLS certificate of [%s] from %s", section, path);
    else if (!certificate_validity_check(&validity, section, clock_wall_ms(), text))
        doctor_say(d, "network", CERTIFICATE_REMEDY, "%s", text);
}

/* A running node reports the certificates that it has loaded, which may be older than the
 * files. */
void doctor_listeners(struct doctor *d)
{
    if (d->status != NULL) {
        doctor_say_problems(d, "network",
                            verdict_of_listeners(d->status, clock_wall_ms()));
    } else if (d->conf != NULL) {
        if (d->conf->api.listen.len > 0 && d->conf->api.cert[0] != '\0')
            check_certificate_file(d, "api", d->conf->api.cert);
        if (d->conf->etcd.endpoint_count > 0 && d->conf->etcd.cert[0] != '\0')
            check_certificate_file(d, "etcd", d->conf->etcd.cert);
    }
}
