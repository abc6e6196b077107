#include "server/master/site_health.h"

#include <stdio.h>

static_assert((int)SITES == (int)STATUS_LISTENERS, "status reports every site");

void site_health_failed(const struct master *m, struct site *site, uint64_t now)
{
    site->failing_until_ms = now + BACKOFF_FORGOTTEN_MS;
    listeners_reject_queued(&m->listeners, site->use);
}

static void check_site(struct listeners *listeners, struct site *site, uint64_t now)
{
    const char *missing = listeners->missing[site->use].error, *role = site->slot.role;

    if (*missing != '\0')
        listeners_retry(listeners, site->use);
    if (*missing != '\0')
        snprintf(site->error, sizeof site->error, "[%s] is not serving: %s", role,
                 missing);
    else if (now < site->failing_until_ms)
        snprintf(site->error, sizeof site->error,
                 "[%s]: the %s process has crashed or cannot start", role,
                 site->use == LISTEN_API ? "HTTP API" : role);
    else
        site->error[0] = '\0';
}

void site_health_check(struct master *m, uint64_t now)
{
    for (size_t i = 0; i < SITES && m->phase == PHASE_RUN; i++) {
        check_site(&m->listeners, &m->site[i], now);
        status_listeners_set_error(i, m->site[i].error);
    }
    if (m->site[SITE_API].slot.now.pid == 0 &&
        listeners_fd(&m->listeners, LISTEN_API) < 0)
        status_listeners_set_certificate(STATUS_CERTIFICATE_API, "");
}

bool site_health_is_degraded(const struct master *m)
{
    for (size_t i = 0; i < SITES; i++)
        if (m->site[i].error[0] != '\0')
            return true;
    return false;
}
