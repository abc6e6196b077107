/* replica/etcd/errors.h: The reasons why a request to etcd can fail, and messages that
 * tell the operator the cause and the remedy. No I/O. */
#ifndef REPLICA_ETCD_ERRORS_H
#define REPLICA_ETCD_ERRORS_H
#include <stdbool.h>
#include <stddef.h>

enum trouble {
    TROUBLE_NONE,
    /* Transport errors: etcd did not respond. */
    TROUBLE_REFUSED,      /* nothing listens at the endpoint */
    TROUBLE_UNREACHABLE,  /* the connection failed for another reason */
    TROUBLE_NAME,         /* the host name does not resolve */
    TROUBLE_LATE,         /* no response before the deadline */
    TROUBLE_UNTRUSTED,    /* the server's certificate failed verification */
    TROUBLE_FILES,        /* the CA file, client certificate or key is unusable */
    TROUBLE_NOT_ADMITTED, /* the server rejected this node's certificate */
    TROUBLE_NOT_TLS,      /* http:// used with a TLS server, or the reverse */
    TROUBLE_BROKEN,       /* the connection broke, or the response is malformed */
    /* etcd responded with an error. */
    TROUBLE_PASSWORD,    /* wrong user or password */
    TROUBLE_NO_USER,     /* etcd requires a user, and none is configured */
    TROUBLE_COMMON_NAME, /* this node's certificate has a CommonName */
    TROUBLE_PERMISSION,  /* the etcd user lacks permission */
    TROUBLE_GATEWAY,     /* etcd's JSON gateway is disabled */
    TROUBLE_VERSION,     /* etcd is older than 3.4 */
    TROUBLE_FULL,        /* etcd's database has reached its quota */
    TROUBLE_LEADER,      /* the member has no leader: quorum is lost */
    TROUBLE_LEARNER,     /* a non-voting member, which serves no requests */
    TROUBLE_OTHER,       /* any other error; see etcd's message */
};

enum { TROUBLE_TEXT_MAX = 1024 };

/* Commands that reclaim space in the databases of all members. "URL" stands for an
 * endpoint. The timeout is raised because defragmenting 2 GiB can take longer than
 * etcdctl's default of 5 s. */
#define TROUBLE_MAKE_ROOM                                                        \
    "etcdctl --endpoints=URL compact $(etcdctl --endpoints=URL endpoint status " \
    "-w fields | awk '/Revision/ { print $3 }'), "                               \
    "etcdctl --endpoints=URL --command-timeout=10m defrag --cluster"

/* Returns true if the error is specific to one endpoint, so that failing over to another
 * may help. */
bool trouble_is_local(enum trouble error);

/* Returns true if the error affects only requests that write. */
bool trouble_is_of_writing(enum trouble error);

/* Formats a message with the error's cause and remedy. `detail` is the message from etcd
 * or libcurl, or "". */
void trouble_explain(enum trouble error, const char *endpoint, const char *detail,
                     char text[TROUBLE_TEXT_MAX]);

/* Like etcd_error_explain(), but formats only the cause, without the remedy. */
void trouble_name(enum trouble error, const char *endpoint, const char *detail,
                  char text[TROUBLE_TEXT_MAX]);

/* Checks an etcd version such as "3.4.23". Returns ETCD_ERR_VERSION if it is too old to
 * work. Sets *warning to a message if the version works but can lose data, and otherwise
 * to "". */
enum trouble trouble_of_version(const char *version, const char **warning);

#endif
