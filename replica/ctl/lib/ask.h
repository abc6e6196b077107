/* replica/ctl/lib/ask.h: the node that tallyctl talks to: its state process where one runs, else its
 * files, which are only read. The process's working directory is then the state directory. */
#ifndef REPLICA_CTL_LIB_ASK_H
#define REPLICA_CTL_LIB_ASK_H
#include <jansson.h>
#include <stdbool.h>

#include "common/base/err.h"
#include "common/ipc/dial.h"
#include "replica/control/control.h"
#include "replica/health/readiness.h"
#include "replica/node/look.h"

/* Until the reply: a state process that is being restarted is waited for. */
enum { CTL_REPLY_MS = 10000 };

struct ctl_node {
    bool running;
    bool backup;        /* it is none, but what tallyctl backup has made */
    bool dialled;       /* dial is one */
    const char *socket; /* to ask at; NULL: IPC_CONTROL_PATH */
    struct dial dial;
    bool unsure; /* the node may have done what it was asked last, though no reply came */
    bool looked; /* look and view are filled in */
    struct look look;
    struct control_view view;
    char name[NODE_NAME_MAX + 1];
};

/* Enter the state directory, and see whether a tallyd uses it. name: the node's, "" where it is not
 * known. What is wrong is written to standard error.
 * Errors: ERR_NOT_FOUND  there is no such folder, or it is no state directory
 *         ERR_IO */
enum err ctl_node_open(struct ctl_node *node, const char *state_dir, const char *name);
void ctl_node_close(struct ctl_node *node);
/* For users who may not enter the state directory: asks the node at the socket of [programs]. The socket's path is kept. */
void ctl_node_open_socket(struct ctl_node *node, const char *socket);

/* Look again whether a tallyd uses the directory: for whoever waits for one. Errors: ERR_IO. */
enum err ctl_node_look(struct ctl_node *node);

/* A request, as replica/control/control.h has them, that only says what to do. It is the
 * caller's; NULL without memory. */
json_t *ctl_plain_request(const char *what);

/* Make a request and free it. *reply is the caller's if this returns ERR_OK, else NULL.
 * What goes wrong, or why the node refuses, is written to standard error.
 * Errors: ERR_AGAIN  the node runs, and does not answer
 *         others     it refuses (its reply is an "error"), or its files cannot be read */
enum err ctl_ask(struct ctl_node *node, json_t *request, json_t **reply);

/* Make a request of a running node and free it. A refusal is a reply like any other: it has "error", and beside it what
 * else the node says. Writes nothing. On an error *reply is NULL, and node->unsure tells whether the node may have done
 * it all the same.
 * Errors: those that ctl_node_complain() explains */
enum err ctl_get_reply(struct ctl_node *node, json_t *request, json_t **reply);
/* Write to standard error why a running node gave no reply. `before` begins the sentence: "nothing was counted: ", or "". */
void ctl_node_complain(const struct ctl_node *node, enum err err, const char *before);

/* As ctl_ask() for a caller that asks again and again: of a running node only, with a time
 * limit of its own, and without a message.
 * Errors: ERR_AGAIN    the node does not answer
 *         ERR_REFUSED  its reply is an "error"
 *         ERR_MEMORY */
enum err ctl_try(struct ctl_node *node, json_t *request, unsigned wait_ms,
                 json_t **reply);

/* Read the public half of the node's key from the state directory. Errors: as key_read();
 * the key is then all zeros. */
enum err ctl_read_public_key(struct public_key *key);
/* Take it from the node's status. Returns false if the status has none. */
bool ctl_status_key(const json_t *status, struct public_key *key);

/* Of a node that runs and gave no reply: whether its state process hangs or has yet to recover. */
void ctl_node_judge_silence(struct readiness *served);

/* For people: why a dial failed. Static. */
const char *ctl_node_why(enum err err);

#endif
