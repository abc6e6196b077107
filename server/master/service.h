/* server/master/service.h: what the service manager that started tallyd, systemd, is told: sd_notify(3). Started by anything
 * else (NOTIFY_SOCKET is not set), these do nothing. For the master alone. */
#ifndef SERVER_MASTER_SERVICE_H
#define SERVER_MASTER_SERVICE_H
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "replica/health/readiness.h"
#include "server/listen/listen.h"

/* All is recovered, and calls are taken there, as `systemctl status` shows; NULL: by a witness, nowhere. note: what else the
 * administrator has to know, or "". */
void service_ready(const char *where, const char *note);
/* After service_ready(): whether the node serves. Told if it is not as before. */
void service_served(const struct readiness *readiness);
/* True if there is a service manager. */
bool service_listens(void);
/* A new tally.conf is being put into force; service_ready() ends it, also where it was refused. */
void service_reloading(void);
/* No more calls are taken. */
void service_stopping(void);

/* How long tallyd may say nothing, in milliseconds (WatchdogSec=); 0: for ever. */
uint64_t service_watchdog_ms(void);
/* Returns how long a start may last without progress, in milliseconds; 0 for no limit. The
 * unit sets it with TALLY_START_TIMEOUT. */
uint64_t service_start_timeout_ms(void);
/* tallyd lives: to be said more often than that. more_ms: how much longer a start or an end may take from now on; 0
 * asks for nothing. systemd ends tallyd after TimeoutStartSec= or TimeoutStopSec=, or when the last more_ms is over,
 * whichever is later. So a long start or end says this again and again, and one that hangs is ended. A reload needs no
 * more time: systemd ends nothing when one is late. */
void service_alive(uint64_t more_ms);

/* ---- From one master to the next. Without service_keeps(), the other functions do nothing. ---- */

/* True if workers outlive the master. The unit says so with TALLY_KEEP=1, and it has KillMode=process,
 * RestartKillSignal=SIGINT and FileDescriptorStoreMax= for that. */
bool service_keeps(void);
/* Take the sockets for calls that the manager has kept: returns how many. The manager keeps them no longer. So if this start
 * fails, callers are refused and go to another node, and do not wait for a master that may never come. */
size_t service_take_sockets(int fds[CONF_LISTEN_MAX]);
/* The manager is to keep these sockets for calls, and no others. Callers then wait in their queues while no master runs. */
void service_keep_sockets(const struct listeners *listeners);
/* It is to keep none. Returns when it has closed them, or after a second. */
void service_drop_sockets(void);

/* Writes the path of the file `name` in the unit's RuntimeDirectory=, which survives a
 * restart but not a stop. Returns `path`, or NULL if there is no such directory. */
const char *service_runtime_path(const char *name, char path[PATH_MAX]);

#endif
