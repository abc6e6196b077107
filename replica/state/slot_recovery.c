/* replica/state/slot_recovery.c: Decides which call slots in the log still count after the
 * state process has started. This node's own do if a worker has survived, or if nothing is
 * known about the previous run. Watched ones do unless their Asterisk has died in a reboot.
 * A peer's do if the previous process was in contact with it moments ago. */
#include "replica/state/internal.h"

#include <fcntl.h>
#include <sodium.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/ipc/ipc.h"

enum {
    SAVE_INTERVAL_MS = 2000,
    NAME_KEY_BYTES = 8,
};

/* An empty file per peer, whose mtime is the time until which the peer's slots count. It
 * is only a hint, so errors are ignored: without it, they count once the peer connects. */
#define PATH_PREFIX IPC_FOLDER "/slots-"
struct path {
    char text[sizeof PATH_PREFIX + 2 * (size_t)NAME_KEY_BYTES];
};

static struct path path_of(const struct network *network, size_t index)
{
    struct path path = {PATH_PREFIX};
    struct network_peer peer;

    network_peer(network, index, &peer);
    sodium_bin2hex(path.text + sizeof PATH_PREFIX - 1, 2 * NAME_KEY_BYTES + 1,
                   peer.key.byte, NAME_KEY_BYTES);
    return path;
}

/* Every run leaves this file, which declares that its slots end with its workers.
 * Version 0.1.0 does not: it granted slots that count for LEASE_TTL_MS after any start.
 * While there are slots, it holds a recent reading of the monotonic clock, which only a
 * reboot sets back. The service's sandbox hides the kernel's boot id. */
#define OWN_PATH PATH_PREFIX "own"

/* Returns true if the machine has certainly rebooted since the last save_uptime(). */
static bool has_rebooted(void)
{
    const int fd = open(OWN_PATH, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    uint8_t bytes[sizeof(uint64_t)];
    struct reader r = reader_of(bytes, sizeof bytes);
    bool rebooted;

    if (fd < 0)
        return false;
    rebooted =
        read(fd, bytes, sizeof bytes) == sizeof bytes && read_u64(&r) > clock_mono_ms();
    close(fd);
    return rebooted;
}

/* Errors are ignored: without the reading, slots expire after LEASE_TTL_MS. */
static void save_uptime(uint64_t now_ms)
{
    const int fd = open(OWN_PATH, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    uint8_t bytes[sizeof(uint64_t)];
    struct writer w = writer_of(bytes, sizeof bytes);

    if (fd < 0)
        return;
    write_u64(&w, now_ms);
    (void)!write(fd, bytes, sizeof bytes);
    close(fd);
}

void state_load_slots(struct state *s)
{
    const uint64_t wall_ms = clock_wall_ms();
    int fd;

    s->slots_end_with_workers = s->restored || access(OWN_PATH, F_OK) == 0;
    if (has_rebooted())
        core_release_loopback_slots(node_core(s->node));
    if ((fd = open(OWN_PATH, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC,
                   0600)) >= 0)
        close(fd);
    for (size_t i = 0; s->network != NULL && i < network_count(s->network); i++) {
        const struct path path = path_of(s->network, i);
        struct stat file;
        uint64_t until_ms;

        if (stat(path.text, &file) != 0)
            continue;
        until_ms = (uint64_t)file.st_mtim.tv_sec * 1000;
        if (until_ms > wall_ms && until_ms - wall_ms <= LEASE_TTL_MS)
            peers_set_slots_until(network_peers(s->network), i,
                                  clock_mono_ms() + (until_ms - wall_ms));
    }
}

static void save_peer_slots(const struct network *network, size_t index, uint64_t now_ms)
{
    const uint64_t until_ms = peers_slots_until(network_peers(network), index);
    const struct path path = path_of(network, index);
    struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}};
    int fd;

    if (until_ms <= now_ms ||
        (fd = open(path.text, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600)) < 0)
        return;
    times[1].tv_sec = (time_t)((clock_wall_ms() + (until_ms - now_ms)) / 1000);
    (void)futimens(fd, times);
    close(fd);
}

void state_save_slots(struct state *s, uint64_t now_ms)
{
    if (now_ms < s->slots_due_ms || !core_has_slots(node_core(s->node)))
        return;
    s->slots_due_ms = now_ms + SAVE_INTERVAL_MS;
    save_uptime(now_ms);
    for (size_t i = 0; s->network != NULL && i < network_count(s->network); i++)
        save_peer_slots(s->network, i, now_ms);
}

bool state_awaits_old_workers(const struct state *s)
{
    const enum old_calls old_calls =
        s->calls.old_calls != NULL && s->slots_end_with_workers
            ? (enum old_calls)atomic_load(s->calls.old_calls)
            : OLD_CALLS_SOME;

    if (old_calls == OLD_CALLS_NONE)
        node_end_earlier_calls(s->node);
    return old_calls == OLD_CALLS_UNKNOWN && core_has_inherited_slots(node_core(s->node));
}
