/* replica/ctl/cmd/doctor/host.c: what tallyctl doctor checks of the machine: clock,
 * descriptors, ports. */
#include <errno.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/timex.h>
#include <unistd.h>

#include "common/base/advice.h"
#include "common/base/clock.h"
#include "common/base/small_file.h"
#include "common/base/tcp_listener.h"
#include "common/ipc/ipc.h"
#include "replica/ctl/cmd/doctor/doctor.h"
#include "replica/health/verdict.h"

/* ---- the clock ---- */

void doctor_clock(struct doctor *d)
{
    struct timex now = {.modes = 0};
    int state = adjtimex(&now);

    if (state < 0)
        return;
    if (clock_wall_ms() < VERDICT_CLOCK_MIN_MS)
        doctor_say(d, "clock", "set the clock; see timedatectl", "off by years");
    else if (state == TIME_ERROR || (now.status & STA_UNSYNC) != 0)
        doctor_say(d, "clock",
                   "run chrony or systemd-timesyncd: log timestamps come from this clock",
                   "not synchronized, according to the kernel");
    else
        doctor_say(d, "clock", NULL, "synchronized, to within about %ld ms",
                   now.esterror / 1000 + 1);
}

/* ---- descriptors ---- */

/* The soft limit of a process; 0 where it cannot be read. */
static uint64_t limit_of(pid_t pid)
{
    char path[64], text[4096];

    snprintf(path, sizeof path, "/proc/%d/limits", (int)pid);
    small_file_read_text(path, text, sizeof text);
    return doctor_number_after(text, "Max open files");
}

void doctor_descriptors(struct doctor *d)
{
    enum { BESIDE_CALLS = 96 }; /* as tallyd reckons */
    struct rlimit own;
    uint64_t limit = d->processes.worker > 0 ? limit_of(d->processes.worker) : 0;
    uint64_t wanted;

    if (d->conf == NULL)
        return;
    wanted = (uint64_t)conf_calls_per_worker(d->conf) + BESIDE_CALLS;
    if (limit == 0 && getrlimit(RLIMIT_NOFILE, &own) == 0)
        limit = own.rlim_max;
    doctor_say(d, "descriptors",
               limit < wanted ? "raise LimitNOFILE= (systemd) or ulimit -Hn, or lower "
                                "calls in [fastagi]"
                              : NULL,
               "%" PRIu64 " per worker; %" PRIu64 " needed for %u calls", limit, wanted,
               conf_calls_per_worker(d->conf));
}

/* ---- ports ---- */

static const char port_remedy[] =
    "give Tally another port in tally.conf, and in the URL that the dialplan calls";

static bool node_holds(const struct doctor *d, const struct tcp_listener *listener)
{
    return tcp_listener_held_by(listener, d->processes.master) ||
           tcp_listener_held_by(listener, d->processes.state);
}

/* Of a node that runs. */
static void see_port(struct doctor *d, const char *what, const char *text,
                     const struct sockaddr_storage *address)
{
    struct tcp_listener found[TCP_LISTENERS_MAX];
    const size_t count = tcp_listeners_at(address, found);
    char program[TCP_PROGRAM_SIZE];
    bool ours = false;

    for (size_t i = 0; i < count; i++)
        ours = ours || node_holds(d, &found[i]);
    if (ours)
        doctor_say(d, "port", NULL, "%s: this node is listening on %s", what, text);
    else if (count == 0)
        doctor_say(d, "port",
                   ADVICE("check tallyd's log. If you have changed tally.conf, run: ",
                          RELOAD, " (it sends SIGHUP)"),
                   "%s: nothing is listening on %s", what, text);
    else if (tcp_listener_program(address, program) || geteuid() == 0)
        doctor_say(d, "port", port_remedy, "%s: another process is listening on %s: %s",
                   what, text, program);
    else
        doctor_say(d, "port", NULL,
                   "%s: a process is listening on %s; run as root to identify it", what,
                   text);
}

/* Checks that a stopped node could listen at `place`. `what` names the listener. */
static void try_port(struct doctor *d, const char *what, const struct conf_listen *place,
                     const char *busy_remedy)
{
    char program[TCP_PROGRAM_SIZE];
    int on = 1;
    int fd = socket(place->addr.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(fd, (const struct sockaddr *)&place->addr, place->len) == 0 &&
        listen(fd, 1) == 0)
        doctor_say(d, "port", NULL, "%s: %s is free", what, place->text);
    else if (errno == EADDRINUSE)
        doctor_say(
            d, "port", busy_remedy,
            "%s: %s is in use by %s, and this node is not running", what, place->text,
            tcp_listener_program(&place->addr, program) ? program : "another program");
    else
        doctor_say(d, "port",
                   "correct listen in tally.conf, or assign the address to this machine",
                   "%s: cannot listen on %s: %s", what, place->text, strerror(errno));
    close(fd);
}

/* A running node reports these listeners itself: see doctor_listeners(). */
static void try_optional_port(struct doctor *d, const char *section,
                              const struct conf_listen *place)
{
    char remedy[64];

    snprintf(remedy, sizeof remedy, "give Tally another port with listen in %s", section);
    if (place->len > 0)
        try_port(d, section, place, remedy);
}

/* peer-listen may name a host, so any address with its port counts. */
static void see_peer_port(struct doctor *d, const char *text)
{
    struct sockaddr_storage any = {.ss_family = AF_INET6};

    ((struct sockaddr_in6 *)&any)->sin6_port =
        htons((uint16_t)strtoul(strrchr(text, ':') + 1, NULL, 10));
    see_port(d, "peers", text, &any);
}

/* Of tally-agi. The program that listens there is this node: no other program may make a file in its folder. */
static void see_socket(struct doctor *d, const struct conf_listen *place)
{
    int fd = ipc_connect(place->text);

    if (fd >= 0)
        doctor_say(d, "port", NULL, "FastAGI: accepting calls on %s", place->text);
    else if (d->ctl->node.running)
        doctor_say(d, "port", "restart the node", "FastAGI: cannot connect to %s: %s",
                   place->text, strerror(errno));
    if (fd >= 0)
        close(fd);
}

void doctor_ports(struct doctor *d)
{
    const struct conf *conf = d->conf;
    bool running = d->ctl->node.running;

    if (conf == NULL)
        return;
    for (size_t i = 0; i < conf->listen_count && conf->workers > 0; i++)
        if (conf->listen[i].addr.ss_family == AF_UNIX)
            see_socket(d, &conf->listen[i]);
        else if (running && (conf->listen[i].line > 0 || i == 0))
            see_port(d, "FastAGI", conf->listen[i].text, &conf->listen[i].addr);
        else if (!running &&
                 (conf->listen[i].line > 0 || i == 0)) /* ::1 may not be here */
            try_port(d, "FastAGI", &conf->listen[i], port_remedy);
    if (!running) {
        try_optional_port(d, "[web]", &conf->web.listen);
        try_optional_port(d, "[metrics]", &conf->metrics.listen);
        try_optional_port(d, "[api]", &conf->api.listen);
    }
    if (running && conf->peer_listen[0] != '\0')
        see_peer_port(d, conf->peer_listen);
}
