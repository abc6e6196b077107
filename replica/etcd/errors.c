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
    [TROUBLE_REFUSED] = {.cause = "refuses connections",
                         .remedy = "start etcd there, or correct the endpoint",
                         .local = true},
    [TROUBLE_UNREACHABLE] = {.cause = "cannot be reached",
                             .remedy = "check the network, the firewall and the endpoint",
                             .local = true},
    [TROUBLE_NAME] = {.cause = "has a name without an address",
                      .remedy = "correct the endpoint, or the DNS",
                      .local = true},
    [TROUBLE_LATE] =
        {.cause = "did not answer in time",
         .remedy =
             "more than half of etcd's members have to run and reach each other, on "
             "fast disks, with no firewall before them",
         .local = true},
    [TROUBLE_UNTRUSTED] =
        {.cause = "has a certificate that is not accepted",
         .remedy = "set the CA file that it was signed with, and an endpoint that the "
                   "certificate names",
         .local = true},
    [TROUBLE_FILES] = {.cause = "cannot be asked with this CA file, certificate and key",
                       .remedy = "correct the one that is named"},
    [TROUBLE_NOT_ADMITTED] =
        {.cause = "does not accept this node's certificate",
         .remedy = "set one that etcd's trusted CA has signed, and its key",
         .local = true},
    [TROUBLE_NOT_TLS] =
        {.cause = "does not speak the protocol of the endpoint",
         .remedy = "write https:// if etcd uses TLS, and http:// if it does not",
         .local = true},
    [TROUBLE_BROKEN] =
        {.cause = "gave no answer that etcd would give",
         .remedy = "see the log of etcd there, and write https:// if it uses TLS; it may "
                   "also want another certificate of this node",
         .local = true},
    [TROUBLE_PASSWORD] =
        {.cause = "refuses the user or the password",
         .remedy =
             "correct the password in its file, which is then read again, or set this "
             "one with: etcdctl user passwd USER. After another user is set, reload"},
    [TROUBLE_NO_USER] = {.cause = "wants to know a user",
                         .remedy = "set the user and the password, and reload"},
    [TROUBLE_COMMON_NAME] =
        {.cause = "takes no requests with a certificate that has a CommonName",
         .remedy = "make a certificate without one, and set a user and a password"},
    [TROUBLE_PERMISSION] =
        {.cause = "does not permit this to the user",
         .remedy = "run: etcdctl role grant-permission --prefix ROLE readwrite /tally/",
         .write_only = true},
    [TROUBLE_GATEWAY] =
        {.cause = "has its JSON gateway switched off",
         .remedy =
             "write enable-grpc-gateway: true into the configuration file of etcd, and "
             "restart it",
         .local = true},
    [TROUBLE_VERSION] = {.cause = "is older than etcd 3.4",
                         .remedy = "install 3.4.22 or later, or 3.5.6 or later",
                         .local = true},
    [TROUBLE_FULL] =
        {.cause = "has a full database",
         .remedy = "run " TROUBLE_MAKE_ROOM
                   " and etcdctl --endpoints=URL alarm disarm, and start etcd with "
                   "--auto-compaction-retention=24h. If it is soon full again, raise "
                   "--quota-backend-bytes, too",
         .write_only = true},
    [TROUBLE_LEADER] = {.cause = "is not in agreement with the other members",
                        .remedy =
                            "more than half of them have to run and reach each other",
                        .local = true},
    [TROUBLE_LEARNER] = {.cause = "is a learner, which takes no requests",
                         .remedy =
                             "run etcdctl member promote, or take it out of tally.conf",
                         .local = true},
    [TROUBLE_OTHER] = {.cause = "refuses a request",
                       .remedy = "see the log of etcd there"},
};

bool trouble_is_local(enum trouble error)
{
    return errors[error].local;
}

bool trouble_is_of_writing(enum trouble error)
{
    return errors[error].write_only;
}

/* Appends `remedy` to `text`, replacing each "URL" with the endpoint. */
static void append_remedy(const char *remedy, const char *endpoint,
                          char text[TROUBLE_TEXT_MAX])
{
    static const char placeholder[] = "URL";

    for (const char *found; (found = strstr(remedy, placeholder)) != NULL;
         remedy = found + strlen(placeholder)) {
        size_t len = strlen(text);

        snprintf(text + len, TROUBLE_TEXT_MAX - len, "%.*s%s", (int)(found - remedy),
                 remedy, endpoint);
    }
    snprintf(text + strlen(text), TROUBLE_TEXT_MAX - strlen(text), "%s", remedy);
}

void trouble_name(enum trouble error, const char *endpoint, const char *detail,
                  char text[TROUBLE_TEXT_MAX])
{
    const char *open = *detail == '\0' ? "" : " (", *close = *detail == '\0' ? "" : ")";

    text[0] = '\0';
    if (error != TROUBLE_NONE)
        snprintf(text, TROUBLE_TEXT_MAX, "%s %s%s%s%s", endpoint, errors[error].cause,
                 open, detail, close);
}

void trouble_explain(enum trouble error, const char *endpoint, const char *detail,
                     char text[TROUBLE_TEXT_MAX])
{
    trouble_name(error, endpoint, detail, text);
    if (error == TROUBLE_NONE)
        return;
    append_remedy(": ", endpoint, text);
    append_remedy(errors[error].remedy, endpoint, text);
}

enum trouble trouble_of_version(const char *version, const char **warning)
{
    unsigned major = 0, minor = 0, patch = 0;

    *warning = "";
    if (sscanf(version, "%u.%u.%u", &major, &minor, &patch) < 2)
        return TROUBLE_NONE;
    if (major < 3 || (major == 3 && minor < 4))
        return TROUBLE_VERSION;
    if (major == 3 && ((minor == 4 && patch < 22) || (minor == 5 && patch < 6)))
        *warning =
            "this version of etcd can lose data: install 3.4.22 or later, or 3.5.6 or "
            "later";
    return TROUBLE_NONE;
}
