#include "server/listen/listen.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/tcp_listener.h"
#include "common/conf/value.h"
#include "common/ipc/ipc.h"
#include "server/metrics/metrics.h"
#include "server/web/web.h"

/* No device ever has this number. */
enum { NO_DEVICE = INT_MAX };

static int set_shared(int fd, int on)
{
    return setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
}

static bool is_path(const struct conf_listen *at)
{
    return at->addr.ss_family == AF_UNIX;
}

/* errno, or 0 if the path is free: a socket that nobody serves is removed. */
static int free_path(const char *path)
{
    struct stat file;
    int fd = ipc_connect(path);

    if (fd >= 0) {
        close(fd);
        return EADDRINUSE;
    }
    if (errno == ENOENT)
        return 0;
    if (errno != ECONNREFUSED)
        return errno == EAGAIN ? EADDRINUSE : errno;
    if (lstat(path, &file) == 0 && !S_ISSOCK(file.st_mode))
        return EEXIST;
    return unlink(path) == 0 ? 0 : errno;
}

/* As bind_one(). Every program of this machine may connect, as at a port of loopback: the modes of the folders around it
 * decide. */
static int bind_path(const struct conf_listen *at, int *fd)
{
    enum { MODE = 0666 };
    const char *path = ((const struct sockaddr_un *)&at->addr)->sun_path;
    int error = free_path(path);

    if (error != 0)
        return error;
    *fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (*fd < 0)
        return errno;
    if (bind(*fd, (const struct sockaddr *)&at->addr, at->len) == 0) {
        if (chmod(path, MODE) == 0)
            return 0;
        error = errno;
        unlink(path);
    } else {
        error = errno;
    }
    close(*fd);
    return error;
}

/* errno, or 0 with *fd bound. It hears of no caller before listen(). */
static int bind_one(const struct conf_listen *at, bool shared, int *fd)
{
    const int on = 1;
    int error;

    if (is_path(at))
        return bind_path(at, fd);
    *fd = socket(at->addr.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (*fd < 0)
        return errno;
    /* Accepted sockets inherit TCP_NODELAY: a call is spared a system call. */
    if (setsockopt(*fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
        setsockopt(*fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0 &&
        (at->addr.ss_family != AF_INET6 ||
         setsockopt(*fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on) == 0) &&
        (!shared || set_shared(*fd, 1) == 0) &&
        bind(*fd, (const struct sockaddr *)&at->addr, at->len) == 0)
        return 0;
    error = errno;
    close(*fd);
    return error;
}

/* Tries again while the address is in use. */
static int bind_patiently(const struct conf_listen *at, bool shared, unsigned wait_ms,
                          int *fd)
{
    enum { STEP_MS = 50 };
    const struct timespec step = {0, STEP_MS * 1000000L};
    int error;

    for (unsigned waited = 0;; waited += STEP_MS) {
        error = bind_one(at, shared, fd);
        if (error != EADDRINUSE || waited >= wait_ms)
            return error;
        if (waited == 0)
            log_info("%s is in use: retrying for %u s", at->text, wait_ms / 1000);
        nanosleep(&step, NULL);
    }
}

/* -- What is in a set -- */

static bool is_same(const struct conf_listen *a, const struct conf_listen *b)
{
    return a->len == b->len && memcmp(&a->addr, &b->addr, a->len) == 0;
}

/* Returns false if the file of a UNIX socket was removed, or another one is in its place. While the socket is open, no other file
 * gets the number of its file. */
static bool is_reached(const struct listener *listener)
{
    struct stat file;

    return !is_path(&listener->at) ||
           (lstat(listener->at.text, &file) == 0 && file.st_dev == listener->device &&
            file.st_ino == listener->file);
}

/* NULL: it has none for that use at this address. */
static const struct listener *find(const struct listeners *listeners, enum listen_use use,
                                   const struct conf_listen *at)
{
    for (size_t i = 0; i < listeners->count; i++) {
        const struct listener *listener = &listeners->all[i];

        if (listener->use == use && !listener->left && is_same(&listener->at, at))
            return listener;
    }
    return NULL;
}

static bool holds(const struct listeners *listeners, int fd)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (listeners->all[i].fd == fd)
            return true;
    return false;
}

int listeners_fd(const struct listeners *listeners, enum listen_use use)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (listeners->all[i].use == use && !listeners->all[i].left)
            return listeners->all[i].fd;
    return -1;
}

/* -- Sockets of ours beside each other -- */

static bool overlaps_any(const struct listeners *ours, const struct conf_listen *at)
{
    for (size_t i = 0; i < ours->count; i++)
        if (conf_clash(&ours->all[i].at, at))
            return true;
    return false;
}

/* Linux binds a socket beside one that listens on the same address, on one that covers it, or on one that it covers, only if
 * both have SO_REUSEPORT and the same owner. A caller then reaches the one with the more exact address. Gives SO_REUSEPORT to
 * those of ours that need it beside `at`; returns true if there are any. */
static bool share(const struct listeners *ours, const struct conf_listen *at)
{
    bool any = false;

    for (size_t i = 0; i < ours->count; i++)
        if (conf_clash(&ours->all[i].at, at))
            any = set_shared(ours->all[i].fd, 1) == 0 || any;
    return any;
}

/* As soon as all listen: a second tallyd must not get in beside them. */
static void stop_sharing(const struct listeners *ours)
{
    for (size_t i = 0; i < ours->count; i++)
        set_shared(ours->all[i].fd, 0);
}

/* share() needs this once tallyd has become that user. If there is no such user,
 * sandbox_become() says so. */
static void give_to(const struct listeners *listeners, const char *user)
{
    const struct passwd *to = getpwnam(user);

    for (size_t i = 0; to != NULL && i < listeners->count; i++)
        if (fchown(listeners->all[i].fd, to->pw_uid, (gid_t)-1) != 0)
            err_errno("change the owner of the socket for", listeners->all[i].at.text);
}

/* -- The next set -- */

struct opening {
    const struct conf *conf;
    const struct listeners *old; /* empty at the start */
    struct listeners *new;
    unsigned wait_ms;
    bool reloads;
    bool clashes; /* two settings of conf want one port */
    /* What could not be opened, and the setting that asks for it. */
    struct conf_listen failed;
    const char *setting;
};

static const char *const settings[] = {[LISTEN_CALLS] = "listen= in [fastagi]",
                                       [LISTEN_METRICS] = "listen= in [metrics]",
                                       [LISTEN_WEB] = "listen= in [web]",
                                       [LISTEN_API] = "listen= in [api]"};

static int fail(struct opening *o, const struct conf_listen *at, const char *setting,
                int error)
{
    o->failed = *at;
    o->setting = setting;
    return error;
}

/* Notes which file the socket has. */
static int note_file(struct listener *listener)
{
    struct stat file;

    if (!is_path(&listener->at))
        return 0;
    if (lstat(listener->at.text, &file) != 0)
        return errno;
    listener->device = file.st_dev;
    listener->file = file.st_ino;
    return 0;
}

/* errno, or 0 with the socket in the new set. */
static int bind_for(struct opening *o, enum listen_use use, const struct conf_listen *at)
{
    const struct listener *kept = find(o->old, use, at);
    struct listener *new = &o->new->all[o->new->count];
    bool shared;
    int error;

    if (find(o->new, use, at) != NULL)
        return 0;
    if (kept != NULL && is_reached(kept)) {
        *new = *kept;
        o->new->count++;
        return 0;
    }
    *new = (struct listener){.use = use, .at = *at};
    shared = share(o->old, at);
    shared = share(o->new, at) || shared;
    error = bind_patiently(at, shared, o->wait_ms, &new->fd);
    if (error == 0)
        o->new->count++;
    if (error == 0)
        error = note_file(new);
    return error == 0 ? 0 : fail(o, at, settings[use], error);
}

static int bind_calls(struct opening *o)
{
    const struct conf *conf = o->conf;
    size_t count = conf->workers > 0 ? conf->listen_count : 0; /* A witness has none. */
    int failure = 0;

    for (size_t i = 0; i < count; i++) {
        int error = bind_for(o, LISTEN_CALLS, &conf->listen[i]);

        if (error != 0 && !conf_lacks_ipv6(&conf->listen[i], error))
            return error;
        if (error != 0)
            failure = error;
    }
    if (failure == 0 || o->new->count == 0)
        return failure;
    log_warn("IPv6 is not available: skipping %s", o->failed.text);
    return 0;
}

static void log_failure(const struct opening *o, int error, char text[LISTEN_ERROR_SIZE])
{
    const struct conf_listen *at = &o->failed;
    char program[TCP_PROGRAM_SIZE];

    if (is_path(at))
        snprintf(text, LISTEN_ERROR_SIZE, "cannot listen on %s: %s%s; see %s", at->text,
                 strerror(error),
                 error == EADDRINUSE
                     ? ": another program is listening there (ss -lxp shows which)"
                 : error == ENOENT ? ": its directory does not exist"
                                   : "",
                 o->setting);
    else if (o->clashes)
        snprintf(
            text, LISTEN_ERROR_SIZE,
            "cannot listen on %s: another section of tally.conf uses this port; change %s",
            at->text, o->setting);
    else if (error == EADDRINUSE && conf_clashes_with_peers(o->old->peers, at))
        snprintf(text, LISTEN_ERROR_SIZE,
                 "cannot listen on %s: the port is in use for peers; first change only "
                 "peer-listen= in [node] and reload, then set %s",
                 at->text, o->setting);
    else if (error == EADDRINUSE)
        snprintf(text, LISTEN_ERROR_SIZE,
                 "cannot listen on %s: %s: another program is listening there: %s; give "
                 "Tally another port with %s",
                 at->text, strerror(error),
                 tcp_listener_program(&at->addr, program) ? program
                                                          : "ss -ltnp shows which",
                 o->setting);
    else if (error == EADDRNOTAVAIL)
        snprintf(text, LISTEN_ERROR_SIZE,
                 "cannot listen on %s: %s: this machine has no such address; change %s",
                 at->text, strerror(error), o->setting);
    else
        snprintf(text, LISTEN_ERROR_SIZE, "cannot listen on %s: %s%s", at->text,
                 strerror(error),
                 error == EACCES ? ": ports below 1024 require root; use a higher one"
                                 : "");
    log_error("%s", text);
}

static int bind_site(struct opening *o, enum listen_use use, const struct conf_listen *at)
{
    const int error = at->len > 0 ? bind_for(o, use, at) : 0;

    if (error == 0 || (o->reloads && !is_same(&o->old->missing[use].at, at)))
        return error;
    o->new->missing[use].at = *at;
    log_failure(o, error, o->new->missing[use].error);
    return 0;
}

/* A socket like that of the state process. */
static int try_to_bind(const struct conf_listen *at, bool shared)
{
    int fd = socket(at->addr.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0), error = 0;
    const int on = 1;

    if (fd < 0)
        return errno;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        (shared && set_shared(fd, 1) != 0) ||
        bind(fd, (const struct sockaddr *)&at->addr, at->len) != 0)
        error = errno;
    close(fd);
    return error;
}

/* True if the state process that runs has a socket where the new one is to listen. */
static bool is_in_the_way(const char *peers, const struct conf_listen *next)
{
    struct conf_listen now;

    return peers[0] != '\0' && value_listen_parse(peers, &now) == ERR_OK &&
           (conf_clashes_with_peers(peers, next) ||
            conf_clashes_with_peers(next->text, &now));
}

static struct conf_listen at_any_port(struct conf_listen at)
{
    if (at.addr.ss_family == AF_INET6)
        ((struct sockaddr_in6 *)&at.addr)->sin6_port = 0;
    else
        ((struct sockaddr_in *)&at.addr)->sin_port = 0;
    return at;
}

/* For a new peer-listen. Sockets that the old set alone has are free in a moment, and then the state process gets the port. If the
 * one that runs is in the way itself, nobody can tell whether another program is, too; then only the address is tried. */
static int try_peers(struct opening *o)
{
    static const char setting[] = "peer-listen= in [node]";
    const char *text = o->conf->peer_listen;
    struct conf_listen at, tried;
    bool shared = false;
    int error;

    if (text[0] == '\0' || strcmp(text, o->old->peers) == 0 ||
        value_listen_parse(text, &at) != ERR_OK)
        return 0;
    for (size_t i = 0; i < o->new->count; i++) {
        if (conf_clashes_with_peers(text, &o->new->all[i].at)) {
            o->clashes = true;
            return fail(o, &at, setting, EADDRINUSE);
        }
    }
    for (size_t i = 0; i < o->old->count; i++)
        if (conf_clashes_with_peers(text, &o->old->all[i].at))
            shared = set_shared(o->old->all[i].fd, 1) == 0 || shared;
    tried = o->old->peers_implicit || is_in_the_way(o->old->peers, &at) ? at_any_port(at)
                                                                        : at;
    error = try_to_bind(&tried, shared);
    return error == 0 ? 0 : fail(o, &at, setting, error);
}

static int bind_all(struct opening *o)
{
    enum { HTTP_WAIT_MS = 1000 }; /* short, because it delays calls */
    int error = bind_calls(o);

    if (o->wait_ms > HTTP_WAIT_MS)
        o->wait_ms = HTTP_WAIT_MS;
    if (error == 0)
        error = bind_site(o, LISTEN_METRICS, &o->conf->metrics.listen);
    if (error == 0)
        error = bind_site(o, LISTEN_WEB, &o->conf->web.listen);
    if (error == 0)
        error = bind_site(o, LISTEN_API, &o->conf->api.listen);
    /* At the start the state process waits for an address that comes up late. */
    return error == 0 && o->reloads ? try_peers(o) : error;
}

static int http_backlog(enum listen_use use)
{
    return use == LISTEN_METRICS ? METRICS_CONNECTIONS : WEB_CONNECTIONS_MAX;
}

/* Whoever reaches a new socket is lost if a later one fails. So those come first which nobody could reach before, and those
 * last that stay: Linux lets a socket that listens already do so again, which changes its backlog. */
static int listen_all(struct opening *o)
{
    enum { NEW, NEW_BESIDE_OLD, KEPT, TURNS };

    for (int turn = NEW; turn < TURNS; turn++) {
        for (size_t i = 0; i < o->new->count; i++) {
            const struct listener *new = &o->new->all[i];
            int its_turn = holds(o->old, new->fd)           ? KEPT
                           : overlaps_any(o->old, &new->at) ? NEW_BESIDE_OLD
                                                            : NEW;
            int backlog =
                new->use == LISTEN_CALLS ? (int)o->conf->backlog : http_backlog(new->use);

            if (turn == its_turn && listen(new->fd, backlog) != 0)
                return fail(o, &new->at, settings[new->use], errno);
        }
    }
    return 0;
}

static enum err open_set(struct opening *o)
{
    int error;

    memset(o->new, 0, sizeof *o->new);
    memcpy(o->new->peers, o->conf->peer_listen, sizeof o->new->peers);
    error = bind_all(o);
    if (error == 0)
        error = listen_all(o);
    stop_sharing(o->old);
    stop_sharing(o->new);
    if (error != 0) {
        log_failure(o, error, o->new->error);
        listeners_drop(o->new, o->old);
        return ERR_IO;
    }
    if (!o->reloads && geteuid() == 0 && o->conf->user[0] != '\0')
        give_to(o->new, o->conf->user);
    return ERR_OK;
}

enum err listeners_open(const struct conf *conf, const struct listeners *old,
                        unsigned wait_ms, struct listeners *listeners)
{
    static const struct listeners none;
    struct opening o = {.conf = conf,
                        .old = old != NULL ? old : &none,
                        .new = listeners,
                        .reloads = old != NULL,
                        .wait_ms = wait_ms};

    return open_set(&o);
}

void listeners_retry(struct listeners *listeners, enum listen_use use)
{
    struct listener new = {.use = use, .at = listeners->missing[use].at};

    if (bind_one(&new.at, false, &new.fd) != 0)
        return;
    if (listen(new.fd, http_backlog(use)) != 0) {
        close(new.fd);
        return;
    }
    listeners->all[listeners->count++] = new;
    listeners->missing[use] = (struct listen_failure){.error = ""};
}

void listeners_reject_queued(const struct listeners *listeners, enum listen_use use)
{
    const int listener = listeners_fd(listeners, use);

    /* The bound keeps clients that reconnect at once from occupying the master. */
    for (int i = 0; listener >= 0 && i <= http_backlog(use); i++) {
        const int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

        if (fd < 0)
            return;
        close(fd);
    }
}

/* Writes the address as tally.conf has it. The kernel tells a path with a length of its own. */
static bool name_address(struct conf_listen *at)
{
    char host[sizeof at->text], port[8];

    if (is_path(at)) {
        const struct sockaddr_un *un = (const struct sockaddr_un *)&at->addr;

        snprintf(host, sizeof host, "%.*s", (int)sizeof host - 1, un->sun_path);
        return value_socket_parse(host, at) == ERR_OK;
    }
    return getnameinfo((const struct sockaddr *)&at->addr, at->len, host, sizeof host,
                       port, sizeof port, NI_NUMERICHOST | NI_NUMERICSERV) == 0 &&
           snprintf(at->text, sizeof at->text,
                    at->addr.ss_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host,
                    port) < (int)sizeof at->text;
}

/* True if fd listens. If the file of a UNIX socket is gone, is_reached() is false later. */
static bool describe(int fd, struct listener *listener)
{
    int listens = 0;
    socklen_t len = sizeof listens;
    struct conf_listen *at = &listener->at;

    *listener =
        (struct listener){.use = LISTEN_CALLS, .fd = fd, .at.len = sizeof at->addr};
    if (getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &len) != 0 || !listens ||
        getsockname(fd, (struct sockaddr *)&at->addr, &at->len) != 0 || !name_address(at))
        return false;
    (void)note_file(listener);
    return true;
}

enum err listeners_inherit(const struct conf *conf, const int *fds, size_t count,
                           unsigned wait_ms, struct listeners *listeners)
{
    struct listeners next;
    struct opening o = {.conf = conf, .old = listeners, .new = &next, .wait_ms = wait_ms};
    enum err err;

    assert(count <= CONF_LISTEN_MAX);
    memset(listeners, 0, sizeof *listeners);
    for (size_t i = 0; i < count; i++) {
        if (describe(fds[i], &listeners->all[listeners->count]))
            listeners->count++;
        else
            close(fds[i]);
    }
    err = open_set(&o);
    if (err == ERR_OK)
        listeners_replace(listeners, &next);
    return err;
}

static void remove_file(const struct listener *listener)
{
    if (is_path(&listener->at) && is_reached(listener) && unlink(listener->at.text) != 0)
        err_errno("remove", listener->at.text);
}

void listeners_drop(const struct listeners *next, const struct listeners *now)
{
    for (size_t i = 0; i < next->count; i++) {
        if (holds(now, next->all[i].fd))
            continue;
        remove_file(&next->all[i]);
        close(next->all[i].fd);
    }
}

/* -- The change -- */

/* A socket that is bound to a device gets callers from that device alone: socket(7). Bound
 * to none that exists, it keeps those who wait, and new callers reach the socket that now
 * covers the address, or are refused. Linux before 5.7 lets only root do this; then callers
 * still come here until listeners_end_left(). */
static void turn_callers_away(const struct listener *listener)
{
    const int device = NO_DEVICE;

    remove_file(listener);
    (void)setsockopt(listener->fd, SOL_SOCKET, SO_BINDTOIFINDEX, &device, sizeof device);
}

/* For every process that holds it. */
static void end(const struct listener *listener)
{
    shutdown(listener->fd, SHUT_RD);
    close(listener->fd);
}

void listeners_replace(struct listeners *now, const struct listeners *next)
{
    const struct listeners old = *now;
    bool takes_calls = listeners_fd(next, LISTEN_CALLS) >= 0;

    *now = *next;
    for (size_t i = 0; i < old.count; i++) {
        const struct listener *listener = &old.all[i];

        assert(!listener->left);
        if (holds(next, listener->fd))
            continue;
        turn_callers_away(listener);
        if (listener->use != LISTEN_CALLS) {
            end(listener);
        } else if (takes_calls) {
            now->all[now->count] = *listener;
            now->all[now->count++].left = true;
        } else {
            close(listener->fd); /* The workers that end take those who wait there. */
        }
    }
}

void listeners_end_left(struct listeners *listeners)
{
    size_t kept = 0;

    for (size_t i = 0; i < listeners->count; i++) {
        if (listeners->all[i].left)
            end(&listeners->all[i]); /* A worker that is stopped may hold it for long. */
        else
            listeners->all[kept++] = listeners->all[i];
    }
    listeners->count = kept;
}

void listeners_close_calls(struct listeners *listeners)
{
    size_t kept = 0;

    for (size_t i = 0; i < listeners->count; i++) {
        if (listeners->all[i].use == LISTEN_CALLS)
            close(listeners->all[i].fd);
        else
            listeners->all[kept++] = listeners->all[i];
    }
    listeners->count = kept;
}

void listeners_close_others(const struct listeners *listeners, enum listen_use kept)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (listeners->all[i].use != kept)
            close(listeners->all[i].fd);
}

void listeners_text(const struct listeners *listeners, char *text, size_t size)
{
    const char *between = "";
    size_t len = 0;

    text[0] = '\0';
    for (size_t i = 0; i < listeners->count && len < size; i++) {
        const struct listener *listener = &listeners->all[i];

        if (listener->use != LISTEN_CALLS || listener->left)
            continue;
        len +=
            (size_t)snprintf(text + len, size - len, "%s%s", between, listener->at.text);
        between = ", ";
    }
}
