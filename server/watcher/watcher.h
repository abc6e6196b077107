/* server/watcher/watcher.h: The worker's side of watched slots (common/request/watch.h),
 * as a state machine. No I/O, no clock, no random numbers.
 *
 * It runs one task at a time on a FastAGI connection. watcher_next() says what to do, and
 * one of the watcher_on_*() functions takes the result. Three short tasks are for a call
 * that uses a limit. The fourth is the whole life of a watcher's connection, which
 * deploy/asterisk/extensions_tally.conf opens, and opens again if it breaks. */
#ifndef SERVER_WATCHER_WATCHER_H
#define SERVER_WATCHER_WATCHER_H
#include "common/agi/agi.h"
#include "common/request/watch.h"

/* A watcher's URL has this path, followed by the tag in hexadecimal. */
#define WATCHER_PATH        "@watch/"
/* The global variable with an Asterisk's tag, and the channel variable that keeps it for
 * a holder or a watcher, because a reload can clear globals. Both names end with the
 * node's mark. */
#define WATCHER_TAG_GLOBAL  "TALLY_PBX_"
#define WATCHER_TAG_OF_CALL "TALLY_TAG_"

enum {
    WATCHER_ROUND_MS = 1000, /* interval between a watcher's checks */
    /* A holder must be missing twice, this far apart. A masquerade, as in a call pickup,
     * hides a channel for a few milliseconds. */
    WATCHER_SECOND_LOOK_MS = 100,
    WATCHER_ARRIVAL_MS = 3000,      /* how long a call waits for a new watcher */
    WATCHER_SILENCE_MS = 25 * 1000, /* how long a watcher waits for Asterisk */
    WATCHER_HOST_SIZE = 80,
};

/* What only the worker knows about a connection. */
struct watcher_link {
    struct id random;
    bool loopback; /* Asterisk has connected from a loopback address */
    /* HOST or HOST:PORT, at which Asterisk reaches this node; empty if unknown */
    char host[WATCHER_HOST_SIZE];
};

struct watcher;

/* Returns NULL if out of memory. `link` and `node_mark` must outlive the result. */
struct watcher *watcher_new(const struct watcher_link *link, const char *node_mark);
void watcher_free(struct watcher *w);

/* Sets the tag from its hexadecimal form. Returns false if the text is no tag. */
bool watcher_set_tag(struct watcher *w, const struct agi_text *text);
/* Returns WATCH_TAG_BYTES bytes, or NULL if there is no tag. */
const uint8_t *watcher_tag(const struct watcher *w);

/* Gives Asterisk a tag, unless it has just got one from another call. If a watcher is
 * running, its tag is reused, so that a refused call can check all of Asterisk's holders. */
void watcher_begin_tagging(struct watcher *w);
/* Releases the slots that ended calls of this Asterisk have in the limit that `refused`
 * names. Its key must stay valid during the task. */
void watcher_begin_check(struct watcher *w, const struct msg_request *refused);
/* Makes sure that Asterisk has a watcher. If it has, and with `mark_call`, also sets
 * WATCHER_TAG_OF_CALL. */
void watcher_begin_open(struct watcher *w, bool mark_call);
/* Checks the tag's holders for as long as there are any. */
void watcher_begin_watching(struct watcher *w);

/* The result of the last watcher_begin_open(). */
enum watcher_result {
    WATCHER_UNDECIDED,
    WATCHER_PRESENT,
    WATCHER_ABSENT,
    WATCHER_FAILED, /* absent, and this call's attempt to open it is the reason */
};
enum watcher_result watcher_result(const struct watcher *w);

struct watcher_todo {
    enum { WATCHER_IDLE, WATCHER_COMMAND, WATCHER_REQUEST, WATCHER_WAIT } what;
    /* These are valid until the next call of any function here. */
    struct agi_text command;
    const struct msg_request *request;
    unsigned ms; /* of WATCHER_WAIT */
};
struct watcher_todo watcher_next(struct watcher *w);
bool watcher_is_busy(const struct watcher *w);
void watcher_on_agi_response(struct watcher *w, const struct agi_response *r);
/* The response's id is zero if the request timed out. */
void watcher_on_response(struct watcher *w, const struct msg_response *response);
void watcher_on_wait_over(struct watcher *w);
/* Call when Asterisk has closed the connection. Returns the request that releases its
 * slots, or NULL if the close does not show that Asterisk has ended. */
const struct msg_request *watcher_on_close(struct watcher *w);

#endif
