#include "replica/etcd/errors.h"

#include <stdio.h>
#include <string.h>

/* Texts for each error. A message reads "ENDPOINT CAUSE (DETAIL): REMEDY", where the
 * detail comes from etcd or libcurl. "URL" in a remedy is replaced by the endpoint,
 * because etcdctl defaults to 127.0.0.1, where there may be no member listening. */
static const struct {
    const char *cause, *remedy;
    bool local;      /* specific to one endpoint: failover may help */
    bool write_only; /* affects only requests that write */
} errors[] = {
    [ETCD_ERR_REFUSED] = {.cause = "refuses connections",
                          .remedy = "start etcd there, or correct the endpoint",
                          .local = true},
    [ETCD_ERR_UNREACHABLE] = {.cause = "cannot be reached",
                              .remedy =
                                  "check the network, the firewall and the endpoint",
                              .local = true},
    [ETCD_ERR_DNS] = {.cause = "has a name without an address",
                      .remedy = "correct the endpoint, or the DNS",
                      .local = true},
    [ETCD_ERR_TIMEOUT] =
        {.cause = "did not answer in time",
         .remedy =
             "more than half of etcd's members have to run and reach each other, on "
             "fast disks, with no firewall before them",
         .local = true},
    [ETCD_ERR_SERVER_CERT] =
        {.cause = "has a certificate that is not accepted",
         .remedy = "set the CA file that it was signed with, and an endpoint that the "
                   "certificate names",
         .local = true},
    [ETCD_ERR_TLS_FILES] = {.cause =
                                "cannot be asked with this CA file, certificate and key",
                            .remedy = "correct the one that is named"},
    [ETCD_ERR_CLIENT_CERT] =
        {.cause = "does not accept this node's certificate",
         .remedy = "set one that etcd's trusted CA has signed, and its key",
         .local = true},
    [ETCD_ERR_SCHEME] =
        {.cause = "does not speak the protocol of the endpoint",
         .remedy = "write https:// if etcd uses TLS, and http:// if it does not",
         .local = true},
    [ETCD_ERR_BROKEN] =
        {.cause = "gave no answer that etcd would give",
         .remedy = "see the log of etcd there, and write https:// if it uses TLS; it may "
                   "also want another certificate of this node",
         .local = true},
    [ETCD_ERR_PASSWORD] =
        {.cause = "refuses the user or the password",
         .remedy =
             "correct the password in its file, which is then read again, or set this "
             "one with: etcdctl user passwd USER. After another user is set, reload"},
    [ETCD_ERR_NO_USER] = {.cause = "wants to know a user",
                          .remedy = "set the user and the password, and reload"},
    [ETCD_ERR_COMMON_NAME] =
        {.cause = "takes no requests with a certificate that has a CommonName",
         .remedy = "make a certificate without one, and set a user and a password"},
    [ETCD_ERR_PERMISSION] =
        {.cause = "does not permit this to the user",
         .remedy = "run: etcdctl role grant-permission --prefix ROLE readwrite /tally/",
         .write_only = true},
    [ETCD_ERR_GATEWAY] =
        {.cause = "has its JSON gateway switched off",
         .remedy =
             "write enable-grpc-gateway: true into the configuration file of etcd, and "
             "restart it",
         .local = true},
    [ETCD_ERR_VERSION] = {.cause = "is older than etcd 3.4",
                          .remedy = "install 3.4.22 or later, or 3.5.6 or later",
                          .local = true},
    [ETCD_ERR_FULL] =
        {.cause = "has a full database",
         .remedy = "run " ETCD_RECLAIM_COMMANDS
                   " and etcdctl --endpoints=URL alarm disarm, and start etcd with "
                   "--auto-compaction-retention=24h. If it is soon full again, raise "
                   "--quota-backend-bytes, too",
         .write_only = true},
    [ETCD_ERR_NO_LEADER] = {.cause = "is not in agreement with the other members",
                            .remedy =
                                "more than half of them have to run and reach each other",
                            .local = true},
    [ETCD_ERR_LEARNER] = {.cause = "is a learner, which takes no requests",
                          .remedy =
                              "run etcdctl member promote, or take it out of tally.conf",
                          .local = true},
    [ETCD_ERR_OTHER] = {.cause = "refuses a request",
                        .remedy = "see the log of etcd there"},
};

bool etcd_error_is_local(enum etcd_error error)
{
    return errors[error].local;
}

bool etcd_error_is_write_only(enum etcd_error error)
{
    return errors[error].write_only;
}

/* Appends `remedy` to `text`, replacing each "URL" with the endpoint. */
static void append_remedy(const char *remedy, const char *endpoint,
                          char text[ETCD_ERROR_TEXT_MAX])
{
    static const char placeholder[] = "URL";

    for (const char *found; (found = strstr(remedy, placeholder)) != NULL;
         remedy = found + strlen(placeholder)) {
        size_t len = strlen(text);

        snprintf(text + len, ETCD_ERROR_TEXT_MAX - len, "%.*s%s", (int)(found - remedy),
                 remedy, endpoint);
    }
    snprintf(text + strlen(text), ETCD_ERROR_TEXT_MAX - strlen(text), "%s", remedy);
}

void etcd_error_describe(enum etcd_error error, const char *endpoint, const char *detail,
                         char text[ETCD_ERROR_TEXT_MAX])
{
    const char *open = *detail == '\0' ? "" : " (", *close = *detail == '\0' ? "" : ")";

    text[0] = '\0';
    if (error != ETCD_ERR_NONE)
        snprintf(text, ETCD_ERROR_TEXT_MAX, "%s %s%s%s%s", endpoint, errors[error].cause,
                 open, detail, close);
}

void etcd_error_explain(enum etcd_error error, const char *endpoint, const char *detail,
                        char text[ETCD_ERROR_TEXT_MAX])
{
    etcd_error_describe(error, endpoint, detail, text);
    if (error == ETCD_ERR_NONE)
        return;
    append_remedy(": ", endpoint, text);
    append_remedy(errors[error].remedy, endpoint, text);
}

enum etcd_error etcd_error_check_version(const char *version, const char **warning)
{
    unsigned major = 0, minor = 0, patch = 0;

    *warning = "";
    if (sscanf(version, "%u.%u.%u", &major, &minor, &patch) < 2)
        return ETCD_ERR_NONE;
    if (major < 3 || (major == 3 && minor < 4))
        return ETCD_ERR_VERSION;
    if (major == 3 && ((minor == 4 && patch < 22) || (minor == 5 && patch < 6)))
        *warning =
            "this version of etcd can lose data: install 3.4.22 or later, or 3.5.6 or "
            "later";
    return ETCD_ERR_NONE;
}
