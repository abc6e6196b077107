/* replica/ctl/lib/node_client.h: Sends tallyctl's requests to a node. If tallyd is running, its
 * state process serves them; otherwise they are served from the node's files, read-only.
 * ctl_node_open() makes the state directory the working directory.
 *
 * The first request to a running node checks its version. If the node is too old, tallyctl
 * prints what to do, and exits with CTL_FAILED. */
#ifndef REPLICA_CTL_LIB_NODE_CLIENT_H
#define REPLICA_CTL_LIB_NODE_CLIENT_H
#include <jansson.h>
#include <limits.h>
#include <stdbool.h>

#include "common/base/err.h"
#include "common/ipc/dial.h"
#include "replica/control/control.h"
#include "replica/engine/node/look.h"
#include "replica/health/readiness.h"

/* Timeout for a response. It is long enough to wait out a restart of the state
 * process. */
enum { CTL_TIMEOUT_MS = 10000 };

struct ctl_node {
    bool running;
    bool needs_version_check; /* It was running when opened, and has not responded yet. */
    bool logs_authors;        /* Its control socket accepts an author's claim. */
    json_t *status;        /* the running node's latest response to "status", or NULL */
    enum err greeting_err; /* why ctl_node_greet() failed, until a request reports it */
    /* the directory is a backup made by tallyctl backup, not a live state directory */
    bool is_backup;
    bool dial_ready;    /* the IPC connection state, `dial`, has been initialized */
    const char *socket; /* path of the socket to connect to; NULL for IPC_CONTROL_PATH */
    struct dial dial;
    /* the last request got no response, but the node may have executed it */
    bool outcome_unknown;
    char busy_reason[128]; /* why the node last told tallyctl to retry */
    /* the stopped node's state has been read from its files, to serve requests locally */
    bool files_loaded;
    struct look look;
    struct control_view view;
    char name[NODE_NAME_MAX + 1];
    char state_dir[PATH_MAX]; /* as given to ctl_node_open(); "" with `socket` */
};

/* Changes into the state directory and checks whether a tallyd is using it. `name` is the
 * node's name, or "" if unknown. Errors are printed to standard error.
 * Errors: ERR_NOT_FOUND  the directory does not exist or is not a state directory
 *         ERR_IO */
enum err ctl_node_open(struct ctl_node *node, const char *state_dir, const char *name);
void ctl_node_close(struct ctl_node *node);
/* Frees the state that was loaded from a stopped node's files. A later request loads it
 * again. */
void ctl_node_unload(struct ctl_node *node);
/* Alternative to ctl_node_open() for users without access to the state directory:
 * requests go to the node's API socket for local programs ([programs] in tally.conf). The
 * path `socket` is not copied. */
void ctl_node_open_socket(struct ctl_node *node, const char *socket);

/* Checks again whether a tallyd is using the state directory, for commands that wait for
 * one to start. A restore replaces that directory, so this first changes into it again,
 * which requires that ctl_node_open() got an absolute path. Errors: ERR_IO. */
enum err ctl_node_refresh(struct ctl_node *node);

/* Builds the control request {"do": what}, without arguments (see
 * replica/control/control.h). The caller owns it. Returns NULL if out of memory. */
json_t *ctl_plain_request(const char *what);

/* Sends `request` and frees it. On ERR_OK the caller owns *response; otherwise it is
 * NULL. Failures, including the node's reason for a rejection, are printed to standard
 * error.
 * Errors: ERR_AGAIN  the node is running but does not respond
 *         others     the response has an "error" member, or the node's files cannot be
 *                    read */
enum err ctl_node_request(struct ctl_node *node, json_t *request, json_t **response);

/* Makes the first contact with a running node: checks its version, keeps its status, and adopts its
 * time zone. Any request does that too, so call this only to parse a time before the first one.
 * Prints nothing: if the node does not respond, the next request fails at once. */
void ctl_node_greet(struct ctl_node *node);
/* As ctl_node_request() for "status", but returns the latest response if there is one. */
enum err ctl_node_status(struct ctl_node *node, json_t **status);

/* Sends `request` to a running node and frees it. Prints nothing. A rejection counts as
 * success: *response then has "error" and any other members that the node sent. On
 * failure *response is NULL, and node->outcome_unknown is set if the node may still have
 * executed the request.
 * Errors: those that ctl_node_print_error() describes */
enum err ctl_node_request_raw(struct ctl_node *node, json_t *request, json_t **response);
/* Prints to standard error why a running node did not respond. `prefix` starts the
 * message, for example "nothing was counted: "; it may be "". */
void ctl_node_print_error(const struct ctl_node *node, enum err err, const char *prefix);

/* Like ctl_node_request(), but for polling: it only contacts a running node, times out
 * after wait_ms, and prints nothing.
 * Errors: ERR_AGAIN    the node does not respond
 *         ERR_REFUSED  the response has an "error" member
 *         ERR_MEMORY */
enum err ctl_node_try_request(struct ctl_node *node, json_t *request, unsigned wait_ms,
                              json_t **response);

/* Reads the node's public key from the state directory. On error (see key_read()), *key
 * is all zeros. */
enum err ctl_read_public_key(struct public_key *key);
/* Extracts the node's public key from a "status" response. Returns false if it has
 * none. */
bool ctl_status_key(const json_t *status, struct public_key *key);
/* Returns the country calling code in a "status" response, or 0 if it has none. */
unsigned ctl_status_country(const json_t *status);
/* Returns its array of the cluster's members, or NULL if the node has no roster. */
const json_t *ctl_status_nodes(const json_t *status);

/* For a running node that did not respond: determines whether its state process is hung
 * or has not finished recovery yet, and stores the result in *readiness. */
void ctl_node_diagnose(struct readiness *readiness);

/* Returns a static, human-readable description of why a request to the node failed. */
const char *ctl_node_strerror(enum err err);

#endif
