#include "replica/etcd/errors.h"

#include <stdio.h>
#include <string.h>

/* The sentence is: the endpoint, the cause, in brackets the words of etcd or libcurl, a colon, and the cure. In the cure, URL
 * stands for the endpoint: etcdctl asks 127.0.0.1 unless it is told otherwise, and no member may listen there. */
static const struct {
    const char *cause, *cure;
    bool local;   /* another endpoint may do better */
    bool writing; /* only requests that write have it */
} troubles[] = {
    [TROUBLE_REFUSED] = {.cause = "refuses connections",
                         .cure = "start etcd there, or correct the endpoint",
                         .local = true},
    [TROUBLE_UNREACHABLE] = {.cause = "cannot be reached",
                             .cure = "check the network, the firewall and the endpoint",
                             .local = true},
    [TROUBLE_NAME] = {.cause = "has a name without an address",
                      .cure = "correct the endpoint, or the DNS",
                      .local = true},
    [TROUBLE_LATE] =
        {.cause = "did not answer in time",
         .cure = "more than half of etcd's members have to run and reach each other, on "
                 "fast disks, with no firewall before them",
         .local = true},
    [TROUBLE_UNTRUSTED] =
        {.cause = "has a certificate that is not accepted",
         .cure = "set the CA file that it was signed with, and an endpoint that the "
                 "certificate names",
         .local = true},
    [TROUBLE_FILES] = {.cause = "cannot be asked with this CA file, certificate and key",
                       .cure = "correct the one that is named"},
    [TROUBLE_NOT_ADMITTED] =
        {.cause = "does not accept this node's certificate",
         .cure = "set one that etcd's trusted CA has signed, and its key",
         .local = true},
    [TROUBLE_NOT_TLS] =
        {.cause = "does not speak the protocol of the endpoint",
         .cure = "write https:// if etcd uses TLS, and http:// if it does not",
         .local = true},
    [TROUBLE_BROKEN] =
        {.cause = "gave no answer that etcd would give",
         .cure = "see the log of etcd there, and write https:// if it uses TLS; it may "
                 "also want another certificate of this node",
         .local = true},
    [TROUBLE_PASSWORD] =
        {.cause = "refuses the user or the password",
         .cure =
             "correct the password in its file, which is then read again, or set this "
             "one with: etcdctl user passwd USER. After another user is set, reload"},
    [TROUBLE_NO_USER] = {.cause = "wants to know a user",
                         .cure = "set the user and the password, and reload"},
    [TROUBLE_COMMON_NAME] =
        {.cause = "takes no requests with a certificate that has a CommonName",
         .cure = "make a certificate without one, and set a user and a password"},
    [TROUBLE_PERMISSION] =
        {.cause = "does not permit this to the user",
         .cure = "run: etcdctl role grant-permission --prefix ROLE readwrite /tally/",
         .writing = true},
    [TROUBLE_GATEWAY] =
        {.cause = "has its JSON gateway switched off",
         .cure =
             "write enable-grpc-gateway: true into the configuration file of etcd, and "
             "restart it",
         .local = true},
    [TROUBLE_VERSION] = {.cause = "is older than etcd 3.4",
                         .cure = "install 3.4.22 or later, or 3.5.6 or later",
                         .local = true},
    [TROUBLE_FULL] =
        {.cause = "has a full database",
         .cure = "run " TROUBLE_MAKE_ROOM
                 " and etcdctl --endpoints=URL alarm disarm, and start etcd with "
                 "--auto-compaction-retention=24h. If it is soon full again, raise "
                 "--quota-backend-bytes, too",
         .writing = true},
    [TROUBLE_LEADER] = {.cause = "is not in agreement with the other members",
                        .cure = "more than half of them have to run and reach each other",
                        .local = true},
    [TROUBLE_LEARNER] = {.cause = "is a learner, which takes no requests",
                         .cure =
                             "run etcdctl member promote, or take it out of tally.conf",
                         .local = true},
    [TROUBLE_OTHER] = {.cause = "refuses a request", .cure = "see the log of etcd there"},
};

bool trouble_is_local(enum trouble trouble)
{
    return troubles[trouble].local;
}

bool trouble_is_of_writing(enum trouble trouble)
{
    return troubles[trouble].writing;
}

/* URL becomes the endpoint. */
static void add_cure(const char *cure, const char *endpoint, char text[TROUBLE_TEXT_MAX])
{
    static const char place[] = "URL";

    for (const char *found; (found = strstr(cure, place)) != NULL;
         cure = found + strlen(place)) {
        size_t len = strlen(text);

        snprintf(text + len, TROUBLE_TEXT_MAX - len, "%.*s%s", (int)(found - cure), cure,
                 endpoint);
    }
    snprintf(text + strlen(text), TROUBLE_TEXT_MAX - strlen(text), "%s", cure);
}

void trouble_name(enum trouble trouble, const char *endpoint, const char *detail,
                  char text[TROUBLE_TEXT_MAX])
{
    const char *open = *detail == '\0' ? "" : " (", *close = *detail == '\0' ? "" : ")";

    text[0] = '\0';
    if (trouble != TROUBLE_NONE)
        snprintf(text, TROUBLE_TEXT_MAX, "%s %s%s%s%s", endpoint, troubles[trouble].cause,
                 open, detail, close);
}

void trouble_explain(enum trouble trouble, const char *endpoint, const char *detail,
                     char text[TROUBLE_TEXT_MAX])
{
    trouble_name(trouble, endpoint, detail, text);
    if (trouble == TROUBLE_NONE)
        return;
    add_cure(": ", endpoint, text);
    add_cure(troubles[trouble].cure, endpoint, text);
}

enum trouble trouble_of_version(const char *version, const char **advice)
{
    unsigned major = 0, minor = 0, patch = 0;

    *advice = "";
    if (sscanf(version, "%u.%u.%u", &major, &minor, &patch) < 2)
        return TROUBLE_NONE;
    if (major < 3 || (major == 3 && minor < 4))
        return TROUBLE_VERSION;
    if (major == 3 && ((minor == 4 && patch < 22) || (minor == 5 && patch < 6)))
        *advice =
            "this version of etcd can lose data: install 3.4.22 or later, or 3.5.6 or "
            "later";
    return TROUBLE_NONE;
}
