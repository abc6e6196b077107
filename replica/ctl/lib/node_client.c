#include "replica/ctl/lib/node_client.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/advice.h"
#include "common/base/clock.h"
#include "common/conf/conf.h"
#include "common/ipc/ipc.h"
#include "replica/ctl/lib/ctl.h"
#include "replica/ctl/lib/node_time_zone.h"
#include "replica/ctl/lib/operation.h"
#include "replica/ctl/lib/place.h"
#include "replica/engine/block/streams.h"
#include "replica/engine/dir/key.h"
#include "replica/engine/dir/state_dir.h"
#include "replica/engine/disk/dir_snapshot.h"
#include "replica/output/json_get.h"
#include "replica/output/out.h"

/* The oldest release whose responses tallyctl understands. */
#define OLDEST_NODE "0.12.0"
#define RESTART_ADVICE \
    "Read /usr/share/doc/tally/upgrades.md, and restart the node with this version: "

enum {
    /* A node that is ending closes a connection or two before the greeting, but not this many. */
    UNGREETED_MAX = 5,
    AGAIN_MS = 50, /* from an answer that there is no place to the next request */
    LAST_MS =
        500, /* is left for that one: with less it could end as if nobody answered */
};

/* Not ctl_complain(): a path is written as it was given, however long. */
static enum err complain(const char *what, const char *path)
{
    fprintf(stderr, "tallyctl: cannot %s %s: %s\n", what, path, strerror(errno));
    return errno == ENOENT ? ERR_NOT_FOUND : ERR_IO;
}

/* A tallyd holds the lock as long as any of its processes lives. To try it takes a moment only, and
 * a tallyd that starts in just that moment tries again. What is left of one that was killed needs a moment to
 * let go of it. */
static enum err see_lock(bool *held)
{
    enum { TRIES = 100, TRY_MS = 10 };
    int fd = open("lock", O_RDONLY | O_CLOEXEC | O_NOFOLLOW);

    *held = false;
    if (fd < 0)
        return errno == ENOENT ? ERR_OK : complain("open", "lock");
    for (int i = 0; i < TRIES; i++) {
        *held = flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
        if (!*held || state_dir_master() > 0)
            break;
        poll(NULL, 0, TRY_MS);
    }
    close(fd);
    return ERR_OK;
}

static enum err inspect_directory(struct ctl_node *node)
{
    node->is_backup = place_has_format(AT_FDCWD, BACKUP_FORMAT);
    return see_lock(&node->running);
}

enum err ctl_node_open(struct ctl_node *node, const char *state_dir, const char *name)
{
    enum err err;

    *node = (struct ctl_node){.running = false};
    snprintf(node->name, sizeof node->name, "%s", name);
    snprintf(node->state_dir, sizeof node->state_dir, "%s", state_dir);
    if (chdir(state_dir) != 0)
        return complain("enter", state_dir);
    if (access("FORMAT", F_OK) != 0 && errno == ENOENT) {
        fprintf(stderr,
                "tallyctl: %s is not a state directory: it has no FORMAT file. "
                "If the node failed at its first start, its log says why\n",
                state_dir);
        return ERR_NOT_FOUND;
    }
    if (place_has_format(AT_FDCWD, UNFINISHED_FORMAT)) {
        fprintf(stderr,
                "tallyctl: %s contains an unfinished restore or backup: run that "
                "command again\n",
                state_dir);
        return ERR_NOT_FOUND;
    }
    err = inspect_directory(node);
    node->needs_version_check = node->running;
    return err;
}

void ctl_node_open_socket(struct ctl_node *node, const char *socket)
{
    *node =
        (struct ctl_node){.running = true, .needs_version_check = true, .socket = socket};
}

enum err ctl_node_refresh(struct ctl_node *node)
{
    /* Until the new directory exists, the node may still be running in the renamed one. */
    if (chdir(node->state_dir) != 0 && errno != ENOENT)
        return ERR_IO;
    return inspect_directory(node);
}

void ctl_node_close(struct ctl_node *node)
{
    if (node->dial_ready)
        dial_free(&node->dial);
    node->dial_ready = false;
    json_decrefp(&node->status);
    ctl_node_unload(node);
}

void ctl_node_unload(struct ctl_node *node)
{
    if (node->files_loaded)
        look_close(&node->look);
    node->files_loaded = false;
}

/* ---- requests and replies ---- */

json_t *ctl_plain_request(const char *what)
{
    return json_pack("{s:s}", "do", what);
}

/* ERR_REFUSED: the reply was an "error", and is freed. */
static enum err check_reply(json_t **reply, bool tell)
{
    const char *error = json_get_text(*reply, "error", NULL);

    if (error == NULL)
        return ERR_OK;
    if (tell)
        ctl_complain("%s", error);
    json_decrefp(reply);
    return ERR_REFUSED;
}

/* ---- from the state process ---- */

/* Errors: ERR_MALFORMED; ERR_FULL: nothing was done. */
static enum err read_reply(struct ctl_node *node, const uint8_t *bytes, size_t len,
                           json_t **reply)
{
    *reply = json_loadb((const char *)bytes, len, JSON_REJECT_DUPLICATES, NULL);
    if (!json_is_object(*reply))
        return ERR_MALFORMED;
    if (!json_is_true(json_object_get(*reply, "again")))
        return ERR_OK;
    snprintf(node->busy_reason, sizeof node->busy_reason, "%s",
             json_get_text(*reply, "error", "Busy"));
    json_decrefp(reply);
    return ERR_FULL;
}

static enum err exchange_once(struct ctl_node *node, const char *text, uint64_t end_ms,
                              json_t **reply)
{
    const uint8_t *bytes;
    size_t len;
    enum err err = dial_connect(&node->dial, end_ms);

    if (err != ERR_OK)
        return err;
    err = dial_send(&node->dial, text, strlen(text), end_ms);
    if (err == ERR_TOO_LONG)
        return err; /* Nothing was sent. */
    if (err == ERR_OK)
        err = dial_receive(&node->dial, &bytes, &len, end_ms);
    if (err == ERR_OK)
        err = read_reply(node, bytes, len, reply);
    /* Even if sending failed, the whole request may have arrived. */
    node->outcome_unknown = node->outcome_unknown || (err != ERR_OK && err != ERR_FULL);
    return err;
}

/* A process that is stopped, or just ending, still takes connections. So what bounds the wait is the reply's limit;
 * where the connection is lost in the middle, the next process is asked: every request may be made twice. */
static enum err exchange(struct ctl_node *node, const char *text, uint64_t end_ms,
                         json_t **reply)
{
    unsigned ungreeted = 0;
    enum err err;

    while ((err = exchange_once(node, text, end_ms, reply)) == ERR_NOT_FOUND)
        ungreeted = node->dial.frames.heard ? 0 : ungreeted + 1;
    if (err == ERR_AGAIN && ungreeted > UNGREETED_MAX && !node->dial.frames.heard)
        err = ERR_VERSION;
    /* A command that asks again later, such as tallyctl top, does not hold a place in between. */
    dial_close(&node->dial);
    return err;
}

static enum err ready_dial(struct ctl_node *node)
{
    if (!node->dial_ready)
        node->dial_ready =
            dial_init(&node->dial, node->socket != NULL ? node->socket : IPC_CONTROL_PATH,
                      SP_REQ, CONTROL_REQUEST_MAX, CONTROL_REPLY_MAX) == ERR_OK;
    return node->dial_ready ? ERR_OK : ERR_MEMORY;
}

/* Returns the text to send, or NULL if out of memory. */
static char *format_request(const struct ctl_node *node, const json_t *request)
{
    json_auto_t *copy = json_copy((json_t *)request);

    if (node->logs_authors) {
        const struct author_claim claim = ctl_operation();

        json_object_set_new(copy, "operation", json_string(claim.key.at));
        json_object_set_new(copy, "token_user", json_string(claim.user.at));
    }
    return json_dumps(copy, JSON_COMPACT);
}

/* Errors: as in common/ipc/dial.h; ERR_MALFORMED; ERR_FULL: it said all the time that it could not yet;
 * ERR_VERSION: it closed every connection at the greeting. */
static enum err ask_until(struct ctl_node *node, const json_t *request, uint64_t end_ms,
                          json_t **reply)
{
    char *text = format_request(node, request);
    enum err err = text == NULL ? ERR_MEMORY : ready_dial(node);

    node->outcome_unknown = false;
    if (err == ERR_OK)
        err = exchange(node, text, end_ms, reply);
    while (err == ERR_FULL && clock_mono_ms() + AGAIN_MS + LAST_MS < end_ms) {
        poll(NULL, 0, AGAIN_MS);
        err = exchange(node, text, end_ms, reply);
    }
    free(text);
    return err;
}

/* tallyctl would take the members that an old node omits for zeros, and print wrong results. This
 * is its first contact with the node, so there is nothing to undo, and no caller could continue. */
static void exit_if_too_old(const json_t *status)
{
    const char *version = json_get_text(status, "version", OLDEST_NODE);

    if (strverscmp(version, OLDEST_NODE) < 0)
        ctl_die(
            CTL_FAILED,
            ADVICE(
                "the running node has version %.32s, but this tallyctl needs " OLDEST_NODE
                " or later, so nothing was done. " RESTART_ADVICE,
                RESTART, ""),
            version);
}

static enum err ask_status(struct ctl_node *node, uint64_t end_ms)
{
    json_auto_t *request = ctl_plain_request("status"), *reply = NULL;
    const enum err err = ask_until(node, request, end_ms, &reply);

    if (err != ERR_OK)
        return err;
    if (node->needs_version_check) {
        exit_if_too_old(reply);
        node->logs_authors =
            node->socket == NULL &&
            strverscmp(json_get_text(reply, "version", OLDEST_NODE), "0.13") >= 0;
    }
    if (node->status == NULL)
        node_time_zone_adopt(reply);
    node->needs_version_check = false;
    json_decref(node->status);
    node->status = json_incref(reply);
    return ERR_OK;
}

void ctl_node_greet(struct ctl_node *node)
{
    if (node->needs_version_check)
        node->greeting_err = ask_status(node, clock_mono_ms() + CTL_TIMEOUT_MS);
}

/* As ask_until(). The first request to a node is preceded by "status", unless it is that. */
static enum err ask_within(struct ctl_node *node, const json_t *request, unsigned wait_ms,
                           json_t **reply)
{
    const uint64_t end_ms = clock_mono_ms() + wait_ms;
    const bool is_status = strcmp(json_get_text(request, "do", ""), "status") == 0;
    enum err err = node->greeting_err;

    node->greeting_err = ERR_OK;
    if (err == ERR_OK && (is_status || node->needs_version_check))
        err = ask_status(node, end_ms);
    if (err != ERR_OK)
        return err;
    if (!is_status)
        return ask_until(node, request, end_ms, reply);
    *reply = json_incref(node->status);
    return ERR_OK;
}

/* Errors: as ask_within(). The request is freed. */
static enum err get_reply(struct ctl_node *node, json_t *request, unsigned wait_ms,
                          json_t **reply)
{
    enum err err;

    *reply = NULL;
    if (request == NULL)
        return ERR_MEMORY;
    err = ask_within(node, request, wait_ms, reply);
    json_decref(request);
    if (err != ERR_OK)
        json_decrefp(reply);
    return err;
}

enum err ctl_node_request_raw(struct ctl_node *node, json_t *request, json_t **response)
{
    return get_reply(node, request, CTL_TIMEOUT_MS, response);
}

enum err ctl_node_try_request(struct ctl_node *node, json_t *request, unsigned wait_ms,
                              json_t **response)
{
    enum err err = get_reply(node, request, wait_ms, response);

    if (err == ERR_OK)
        return check_reply(response, false);
    return err == ERR_MEMORY ? ERR_MEMORY : ERR_AGAIN;
}

/* The socket of a process that hangs is there, and the kernel takes connections for it until its queue is full. */
void ctl_node_diagnose(struct readiness *readiness)
{
    struct readiness_facts facts = {.down = false};
    int fd = ipc_connect(IPC_CONTROL_PATH);

    facts.hung = fd >= 0 || errno == EAGAIN;
    facts.down = !facts.hung;
    if (fd >= 0)
        close(fd);
    readiness_evaluate(&facts, readiness);
}

const char *ctl_node_strerror(enum err err)
{
    switch (err) {
    case ERR_AGAIN:
        return "Timed out";
    case ERR_REFUSED:
        return "Permission denied";
    case ERR_MEMORY:
        return "Out of memory";
    case ERR_FULL:
        return "Busy";
    case ERR_VERSION:
        return "Connection closed at the greeting";
    default:
        return err_name(err);
    }
}

/* The socket's folder belongs to the group whose programs may use it (replica/engine/dir/api_socket_dir.h). Returns NULL if this
 * user cannot see that, or if the group has no name. */
static const char *group_of(const char *socket)
{
    char folder[CONF_SOCKET_MAX + 1];
    const struct group *group;
    struct stat st;

    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(socket, '/') - socket), socket);
    group = stat(folder, &st) == 0 ? getgrgid(st.st_gid) : NULL;
    return group != NULL ? group->gr_name : NULL;
}

/* Errors at the socket of [programs]. Returns false if the cause is not there. */
static bool complain_of_socket(const char *socket, enum err err, const char *before)
{
    const char *group = group_of(socket);

    if (err == ERR_REFUSED)
        ctl_complain("%sonly members of the group %s may count and read counters here. "
                     "After joining it, log in again",
                     before, group != NULL ? group : "named in [programs] of tally.conf");
    else if (err == ERR_AGAIN)
        ctl_complain(
            "%sno node responds at %s: check that tallyd is running, and see its log",
            before, socket);
    else
        return false;
    return true;
}

void ctl_node_print_error(const struct ctl_node *node, enum err err, const char *prefix)
{
    if (node->socket != NULL && complain_of_socket(node->socket, err, prefix))
        return;
    if (err == ERR_VERSION)
        ctl_complain(
            ADVICE(
                "%sthe running node closes every connection. Unless its log reports a lack of "
                "file descriptors, it is older than " OLDEST_NODE
                ", which this tallyctl needs. " RESTART_ADVICE,
                RESTART, ""),
            prefix);
    else
        ctl_complain(
            "%stallyd is running, but its state process does not respond: %s; see tallyd's log",
            prefix, err == ERR_FULL ? node->busy_reason : ctl_node_strerror(err));
}

static enum err ask_process(struct ctl_node *node, const json_t *request, json_t **reply)
{
    enum err err = ask_within(node, request, CTL_TIMEOUT_MS, reply);

    if (err == ERR_OK)
        return ERR_OK;
    ctl_node_print_error(node, err, "");
    return ERR_AGAIN;
}

/* ---- from the files ---- */

static void take_name(struct ctl_node *node)
{
    const struct stream *own = streams_last_own(core_streams(node->look.core));

    if (node->name[0] == '\0' && own != NULL) {
        memcpy(node->name, own->name, own->name_len);
        node->name[own->name_len] = '\0';
    }
}

static enum err read_files(struct ctl_node *node)
{
    struct disk *disk;
    enum err err = ctl_read_public_key(&node->view.about.key);

    if (err != ERR_OK && err != ERR_NOT_FOUND)
        return err;
    node->view.about.key_known = err == ERR_OK;
    err = disk_snapshot_open("log", &disk);
    if (err != ERR_OK)
        return err;
    err = look_open(disk, &node->view.about.key, &node->look);
    disk_snapshot_close(disk);
    if (err != ERR_OK)
        return err;
    node->files_loaded = true;
    take_name(node);
    node->view.about.node_name = node->name;
    node->view.core = node->look.core;
    node->view.figures = node->look.figures;
    return ERR_OK;
}

static enum err ask_files(struct ctl_node *node, const json_t *request, json_t **reply)
{
    enum err err = node->files_loaded ? ERR_OK : read_files(node);

    if (err != ERR_OK) {
        ctl_complain(
            "cannot read the state directory: %s; run tallyctl fsck for a diagnosis",
            err_name(err));
        return err;
    }
    *reply = control_do(&node->view, request);
    return *reply != NULL ? ERR_OK : ERR_MEMORY;
}

enum err ctl_node_request(struct ctl_node *node, json_t *request, json_t **response)
{
    enum err err;

    *response = NULL;
    if (request == NULL)
        return ERR_MEMORY;
    err = node->running ? ask_process(node, request, response)
                        : ask_files(node, request, response);
    json_decref(request);
    /* A node that does not know yet must not look like one that has nothing stored. */
    if (err == ERR_OK && json_get_true(*response, "joining"))
        return check_reply(response, true) == ERR_OK ? ERR_OK : ERR_AGAIN;
    if (err == ERR_OK)
        return check_reply(response, true);
    json_decrefp(response);
    return err;
}

enum err ctl_node_status(struct ctl_node *node, json_t **status)
{
    if (!node->running || node->status == NULL ||
        json_object_get(node->status, "error") != NULL)
        return ctl_node_request(node, ctl_plain_request("status"), status);
    *status = json_incref(node->status);
    return ERR_OK;
}

/* ---- the node's key ---- */

enum err ctl_read_public_key(struct public_key *key)
{
    struct key_pair pair = {0};
    enum err err = key_read(false, &pair);

    *key = pair.public;
    sodium_memzero(&pair, sizeof pair);
    return err;
}

unsigned ctl_status_country(const json_t *status)
{
    return (unsigned)json_get_number(json_object_get(status, "settings"), "country");
}

const json_t *ctl_status_nodes(const json_t *status)
{
    return json_object_get(json_object_get(status, "nodes"), "list");
}

bool ctl_status_key(const json_t *status, struct public_key *key)
{
    const char *hex = json_get_text(status, "key", NULL);
    size_t len;

    return hex != NULL &&
           sodium_hex2bin(key->byte, sizeof key->byte, hex, strlen(hex), NULL, &len,
                          NULL) == 0 &&
           len == sizeof key->byte;
}
