/* replica/etcd/errors.h: why etcd does not do what it is asked, and what cures that, for people. No I/O. */
#ifndef REPLICA_ETCD_ERRORS_H
#define REPLICA_ETCD_ERRORS_H
#include <stdbool.h>
#include <stddef.h>

enum trouble {
    TROUBLE_NONE,
    /* No answer came: */
    TROUBLE_REFUSED,     /* nothing listens at the endpoint */
    TROUBLE_UNREACHABLE, /* there is no way to it */
    TROUBLE_NAME,        /* its name has no address */
    TROUBLE_LATE,        /* nothing came in time */
    TROUBLE_UNTRUSTED,   /* its certificate is not good for it */
    TROUBLE_FILES, /* the CA file, or this node's certificate or key, cannot be used */
    TROUBLE_NOT_ADMITTED, /* it wants another certificate of this node */
    TROUBLE_NOT_TLS, /* http:// was asked for, and it speaks https://, or the other way */
    TROUBLE_BROKEN,  /* the connection broke, or what came is no answer of etcd's */
    /* It answered, and did not do it: */
    TROUBLE_PASSWORD,    /* wrong user or password */
    TROUBLE_NO_USER,     /* it wants a user, and none is set */
    TROUBLE_COMMON_NAME, /* this node's certificate has a CommonName */
    TROUBLE_PERMISSION,  /* the user may not do it */
    TROUBLE_GATEWAY,     /* the JSON gateway is switched off */
    TROUBLE_VERSION,     /* it is older than 3.4 */
    TROUBLE_FULL,        /* its database has reached its quota */
    TROUBLE_LEADER,      /* too few members are connected to each other */
    TROUBLE_LEARNER,     /* it has no vote yet, and takes no requests */
    TROUBLE_OTHER,       /* its own words say what */
};

enum { TROUBLE_TEXT_MAX = 1024 };

/* What makes room in the databases of all members. URL stands for an endpoint. etcdctl gives a member 5 s unless told otherwise,
 * and 2 GiB may take longer. */
#define TROUBLE_MAKE_ROOM                                                        \
    "etcdctl --endpoints=URL compact $(etcdctl --endpoints=URL endpoint status " \
    "-w fields | awk '/Revision/ { print $3 }'), "                               \
    "etcdctl --endpoints=URL --command-timeout=10m defrag --cluster"

/* True if another endpoint of the same cluster may do better. */
bool trouble_is_local(enum trouble trouble);

/* True if only requests that write have it. */
bool trouble_is_of_writing(enum trouble trouble);

/* Write a sentence that names the cause and the cure. `detail`: the words of etcd or libcurl, "" if there are none. */
void trouble_explain(enum trouble trouble, const char *endpoint, const char *detail,
                     char text[TROUBLE_TEXT_MAX]);

/* The same without the cure. */
void trouble_name(enum trouble trouble, const char *endpoint, const char *detail,
                  char text[TROUBLE_TEXT_MAX]);

/* What to say of a version of etcd, as in "3.4.23": TROUBLE_VERSION if it is too old to work. Otherwise *advice is a sentence,
 * or "" if there is nothing to say. */
enum trouble trouble_of_version(const char *version, const char **advice);

#endif
