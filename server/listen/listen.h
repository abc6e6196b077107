/* server/listen/listen.h: all sockets at which a configuration is reached: by calls, and by clients of [metrics], [web] and [api]. The master
 * opens them before it forks, and its children share them. So a process can die or be replaced, and whoever waits in the
 * queue of its socket does not notice.
 * A reload is all or nothing. listeners_open() makes the next set, while the one in force goes on. Then either
 * listeners_replace() puts the next set in force, or listeners_drop() closes what is new in it. */
#ifndef SERVER_LISTEN_LISTEN_H
#define SERVER_LISTEN_LISTEN_H
#include <stdbool.h>
#include <sys/types.h>

#include "common/base/err.h"
#include "common/conf/conf.h"

/* Who is served at a socket. */
enum listen_use { LISTEN_CALLS, LISTEN_METRICS, LISTEN_WEB, LISTEN_API, LISTEN_NOBODY };

struct listener {
    enum listen_use use;
    struct conf_listen at;
    int fd;
    /* The file of a UNIX socket. If another file has its path, or none, nobody reaches the socket any longer. */
    dev_t device;
    ino_t file;
    /* The configuration no longer has this address for calls, and the socket gets no new callers. A worker that starts takes
     * those who wait there, then closes it. */
    bool left;
};

enum { LISTEN_ERROR_SIZE = 384 };

struct listen_failure {
    struct conf_listen at;
    char error[LISTEN_ERROR_SIZE]; /* the cause and its remedy; "" if nothing failed */
};

struct listeners {
    size_t count;
    struct listener all[2 * (CONF_LISTEN_MAX + 3)];
    /* The HTTP listeners that could not be opened, by use. Calls do not depend on them. */
    struct listen_failure missing[LISTEN_NOBODY];
    char error[LISTEN_ERROR_SIZE]; /* why listeners_open() failed */
    /* peer-listen. The state process has that socket. */
    char peers[CONF_ADDRESS_MAX + 1];
    /* Without peer-listen, the state process listens at an address of its own choice because of
     * an invitation or a cluster. The master sets this before a reload. */
    bool peers_implicit;
};

/* Open what conf asks for. What stands in `old` for the same use keeps its socket, with all that waits in its queue. A new
 * address may be one that has another use in `old`, or cover one of those, or be covered by it: 0.0.0.0 and 127.0.0.1, say.
 * While an address is in use by someone else, tries for up to wait_ms: the children of a master that was killed may just be
 * ending. An IPv6 address for calls on a machine without IPv6 is left out, with a warning, if another one is there. With
 * `old`, a new peer-listen is tried, too: the state process opens it later.
 * An HTTP listener that cannot be opened is logged and recorded in `missing`. It is an error only if a reload has changed its address.
 * On error all is as it was before, and it was logged with what to do: ERR_IO. */
enum err listeners_open(const struct conf *conf, const struct listeners *old,
                        unsigned wait_ms, struct listeners *listeners);

/* At a start: as listeners_open() without `old`, but with the sockets for calls that the last master listened on, fds[0..count).
 * Those that conf still asks for keep all who wait in their queues. The others become left ones. It takes the descriptors
 * over, and closes those that are no listening sockets. */
enum err listeners_inherit(const struct conf *conf, const int *fds, size_t count,
                           unsigned wait_ms, struct listeners *listeners);

/* Tries once to open the missing HTTP listener for `use`. Logs nothing. */
void listeners_retry(struct listeners *listeners, enum listen_use use);

/* Closes the connections that are queued at an HTTP listener which no process serves. */
void listeners_reject_queued(const struct listeners *listeners, enum listen_use use);

/* Put what listeners_open() opened, with *now as `old`, in the place of *now. Sockets for calls that are not in `next` stay in
 * *now as left ones until listeners_end_left(). If `next` takes no calls, they are closed, because no worker starts any more.
 * Other sockets end at once, for every process that still holds one. */
void listeners_replace(struct listeners *now, const struct listeners *next);

/* The other way: close what is in `next` and not in `now`. */
void listeners_drop(const struct listeners *next, const struct listeners *now);

/* End the sockets that were left, for every process that still holds one: their addresses are free from now on. */
void listeners_end_left(struct listeners *listeners);

/* Take no more calls: close their sockets, and forget them. */
void listeners_close_calls(struct listeners *listeners);

/* For a child: close the sockets of all other uses. */
void listeners_close_others(const struct listeners *listeners, enum listen_use kept);

/* The first socket for that use; -1: there is none. */
int listeners_fd(const struct listeners *listeners, enum listen_use use);

/* Where calls are taken: "127.0.0.1:4573, [::1]:4573". */
void listeners_text(const struct listeners *listeners, char *text, size_t size);

#endif
