/* server/relay/relay.c: tally-agi, a program for the dialplan's AGI(): it joins Asterisk's pipes with a node, which then
 * serves the call as one that came with agi://. It takes the next node if the first one is down or refuses the call.
 * Source: Asterisk's res/res_agi.c. launch_script() starts the program with the words of AGI() as its arguments; run_agi()
 * sends it SIGHUP when the caller has hung up, where a server gets the line HANGUP; its exit code sets AGISTATUS. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/std_fds.h"
#include "server/relay/connect.h"
#include "server/relay/greeting.h"

enum {
    GREETING_MAX = 1 << 20, /* bytes; that of a node's greeting-size at most */
    PIECE = 16 * 1024,
    EXIT_NO_NODE = 1, /* AGISTATUS is FAILURE, as with agi:// */
    EXIT_USAGE = 2,
};

static const char usage[] =
    "usage, in the dialplan: AGI(tally-agi,[-c,FILE,]SCRIPT[,ARGUMENT...])\n"
    "Has a node of Tally serve the call, as AGI(agi://NODE/SCRIPT,ARGUMENT...) does.\n"
    "FILE, /etc/tally/tally.conf unless told otherwise, names the nodes to try, in this order:\n"
    "  [tally-agi]\n"
    "  node = /run/tally/agi\n"
    "  node = 192.0.2.7\n"
    "Without such lines it is the node on this machine. AGISTATUS is FAILURE if no node takes the\n"
    "call; Asterisk's console says why.\n";

static bool write_all(int fd, const char *bytes, size_t len)
{
    while (len > 0) {
        ssize_t written = write(fd, bytes, len);

        if (written < 0 && errno != EINTR)
            return false;
        if (written > 0) {
            bytes += written;
            len -= (size_t)written;
        }
    }
    return true;
}

/* Up to size bytes; 0 at the end, or if the other end has gone. */
static size_t read_some(int fd, char *bytes, size_t size)
{
    ssize_t got;

    do
        got = read(fd, bytes, size);
    while (got < 0 && errno == EINTR);
    return got > 0 ? (size_t)got : 0;
}

/* ---- the greeting ---- */

/* Asterisk's, whole. What has come behind it is kept in `text`, too: *len bytes in all. Returns the greeting's length; 0 if
 * there was none. */
static size_t read_greeting(char text[GREETING_MAX], size_t *len)
{
    size_t end = 0, got = 1;

    *len = 0;
    while (end == 0 && got > 0 && *len < GREETING_MAX) {
        got = read_some(STDIN_FILENO, text + *len, GREETING_MAX - *len);
        *len += got;
        end = greeting_end(text, *len);
    }
    return end;
}

/* What a node is sent first. */
struct greeting {
    char *text; /* NULL: Asterisk has sent none */
    size_t len;
    bool followed; /* by something that Asterisk sent behind it */
};

static struct greeting make_greeting(const struct greeting_call *call)
{
    char *text = malloc(GREETING_MAX);
    size_t len = 0, end = text != NULL ? read_greeting(text, &len) : 0;
    struct greeting g = {.followed = len > end};

    if (end > 0)
        g.text = malloc(greeting_size(end, call) + len - end);
    if (g.text != NULL) {
        g.len = greeting_write(text, end, call, g.text);
        memcpy(g.text + g.len, text + end, len - end);
        g.len += len - end;
    }
    free(text);
    return g;
}

/* ---- the call ---- */

struct relay {
    int node, signals;
    bool mid_line; /* of what the node has been given */
    bool hung_up;  /* and the node has not been told */
    bool told;     /* the node was sent more than the greeting */
    bool heard;    /* the node has sent something */
    bool closed;   /* the node has closed the connection */
    bool reset;    /* it did so before it had read everything */
    bool over;     /* one of the two ends is closed */
};

static bool from_asterisk(struct relay *r)
{
    char piece[PIECE];
    size_t len = read_some(STDIN_FILENO, piece, sizeof piece);

    if (len == 0)
        return false;
    r->mid_line = piece[len - 1] != '\n';
    r->told = true;
    return write_all(r->node, piece, len);
}

static bool from_node(struct relay *r)
{
    char piece[PIECE];
    size_t len;

    errno = 0;
    len = read_some(r->node, piece, sizeof piece);
    r->heard |= len > 0;
    r->closed = len == 0;
    r->reset = len == 0 && (errno == ECONNRESET || errno == EPIPE);
    return len > 0 && write_all(STDOUT_FILENO, piece, len);
}

/* Between two lines only, or it would end up inside an answer. */
static bool tell_hangup(struct relay *r)
{
    static const char line[] = "HANGUP\n";

    if (!r->hung_up || r->mid_line)
        return true;
    r->hung_up = false;
    r->told = true;
    return write_all(r->node, line, sizeof line - 1);
}

/* Wait for news from either side, and pass it on. */
static void relay(struct relay *r)
{
    enum { ASTERISK, NODE, SIGNALS, COUNT };
    struct pollfd from[COUNT] = {[ASTERISK] = {.fd = STDIN_FILENO, .events = POLLIN},
                                 [NODE] = {.fd = r->node, .events = POLLIN},
                                 [SIGNALS] = {.fd = r->signals, .events = POLLIN}};
    struct signalfd_siginfo signal;
    bool both = poll(from, COUNT, -1) >= 0 || errno == EINTR;

    if (from[SIGNALS].revents != 0 &&
        read(r->signals, &signal, sizeof signal) == sizeof signal)
        r->hung_up = true;
    if (both && from[ASTERISK].revents != 0)
        both = from_asterisk(r);
    if (both && from[NODE].revents != 0)
        both = from_node(r);
    r->over = !both || !tell_hangup(r);
}

/* Returns false if the node has certainly not begun with the call, because it has not read the whole greeting. Then another
 * node may take the call, and nothing is counted twice. A node that reads the greeting and closes without a word may have
 * counted: a script need not send Asterisk anything. */
static bool offer(struct relay *r, const struct greeting *greeting)
{
    r->told = greeting->followed;
    if (!write_all(r->node, greeting->text, greeting->len))
        return false;
    while (!r->heard && !r->over)
        relay(r);
    return r->heard || r->told || !r->closed || !(r->reset || reach_was_refused(r->node));
}

/* Find a node that takes the call. */
static bool find_node(struct relay *r, const struct conf *conf,
                      const struct greeting *greeting)
{
    const char *address;

    for (size_t i = 0; (address = reach_address(conf, i)) != NULL; i++) {
        *r = (struct relay){.signals = r->signals, .hung_up = r->hung_up};
        r->node = reach_node(address);
        if (r->node < 0)
            continue;
        if (offer(r, greeting))
            return true;
        close(r->node);
        fprintf(
            stderr,
            "tally-agi: the node at %s refuses the call: is this machine in allow= of "
            "its [fastagi]?\n",
            address);
    }
    return false;
}

/* SIGHUP is read where it fits, and a pipe without a reader is seen as such. */
static int take_signals(void)
{
    sigset_t hangup;

    signal(SIGPIPE, SIG_IGN);
    sigemptyset(&hangup);
    sigaddset(&hangup, SIGHUP);
    return sigprocmask(SIG_BLOCK, &hangup, NULL) == 0
               ? signalfd(-1, &hangup, SFD_CLOEXEC | SFD_NONBLOCK)
               : -1;
}

/* Returns false if the file does not tell where nodes are. A mistake is told on standard error, and others of its lines still
 * hold. *conf is NULL if this user may not read the standard file, or there is none. */
static bool read_conf(const char *path, bool asked_for, struct conf **conf)
{
    struct conf_error error;
    enum err err;

    *conf = NULL;
    if (!asked_for && access(path, R_OK) != 0)
        return true;
    err = conf_read_nodes(path, conf, &error);
    if (error.text[0] != '\0')
        fprintf(stderr, "tally-agi: %s\n", error.text);
    return err == ERR_OK;
}

int main(int argc, char **argv)
{
    struct greeting_call call = {argv + 1, argc > 1 ? (size_t)argc - 1 : 0};
    const char *path = "/etc/tally/tally.conf";
    bool asked_for = call.count > 1 && strcmp(call.words[0], "-c") == 0;
    bool help = call.count > 0 && strcmp(call.words[0], "--help") == 0;
    struct relay r = {0};
    struct greeting greeting;
    struct conf *conf;
    bool found;

    standard_fill();
    if (help || isatty(STDIN_FILENO)) {
        fputs(usage, help ? stdout : stderr);
        return help ? 0 : EXIT_USAGE;
    }
    r.signals = take_signals();
    if (asked_for) {
        path = call.words[1];
        call.words += 2;
        call.count -= 2;
    }
    if (r.signals < 0 || !read_conf(path, asked_for, &conf))
        return EXIT_NO_NODE;
    greeting = make_greeting(&call);
    found = greeting.text != NULL && find_node(&r, conf, &greeting);
    free(greeting.text);
    conf_free(conf);
    while (found && !r.over)
        relay(&r);
    return found ? 0 : EXIT_NO_NODE;
}
