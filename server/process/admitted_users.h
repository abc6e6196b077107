/* server/process/admitted_users.h: The user ids that allow-user of [fastagi] admits. A sandboxed
 * worker cannot look up a name, so the master does that, and publishes the ids in shared memory. */
#ifndef SERVER_PROCESS_ADMITTED_USERS_H
#define SERVER_PROCESS_ADMITTED_USERS_H
#include "common/conf/conf.h"

/* Interval between calls of admitted_users_refresh(), in milliseconds. */
enum { ADMITTED_USERS_REFRESH_MS = 250 };

/* The kernel does not show which socket of this machine is the client's. */
#define LOCAL_USER_UNKNOWN ((uid_t)UINT32_MAX)
/* The client has closed its socket. Its request is dropped, regardless of the user. */
#define LOCAL_USER_CLOSED  ((uid_t)UINT32_MAX - 1)

/* Maps the shared memory. The master calls this before it forks. Errors: ERR_MEMORY */
enum err admitted_users_map(void);

/* For the master: admits root, this process's user, and the listed users that exist. If the user
 * namespace hides one of them, it admits everybody, because refusing Asterisk would turn the
 * outbound rules off. */
void admitted_users_publish(const struct conf *conf);
/* For the master: publishes again if /etc/passwd has changed or a worker has refused another call,
 * and logs that refusal. `refused_user` is 0 if the last refusal was not one of a user. */
void admitted_users_refresh(const struct conf *conf, uid_t refused_user,
                            uint64_t refused_ms, uint64_t now_ms);

/* Returns false if every user is admitted. */
bool admitted_users_are_limited(void);
bool admitted_users_contain(uid_t uid);
/* Writes the value of allow-user that admits `uid`: the name if it is the last refused user's,
 * and otherwise the number. */
void admitted_users_name(uid_t uid, struct conf_user *user);

#endif
