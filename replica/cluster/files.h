/* replica/cluster/files.h: what a node of a cluster keeps in its state directory, which is the working directory.
 *     nodes          the list (roster.h)
 *     invitations    (invitation.h)
 *     etcd/roots.pem, etcd/own.pem, etcd/own.key   (certificate.h)
 *     etcd/log       what this node's member of etcd says
 *     etcd/ERA/data  its data. Beside that, `founder` lets it begin this era alone, and `voters` is as in membership/node_report.h
 * Only the state process writes these files, except for the member's. */
#ifndef REPLICA_CLUSTER_FILES_H
#define REPLICA_CLUSTER_FILES_H
#include "replica/membership/invitation.h"

#define ETCD_FOLDER  "etcd"
#define ETCD_ROOTS   ETCD_FOLDER "/roots.pem"
#define ETCD_OWN     ETCD_FOLDER "/own.pem"
#define ETCD_OWN_KEY ETCD_FOLDER "/own.key"
#define ETCD_LOG     ETCD_FOLDER "/log"
#define ETCD_FOUNDER "founder"

/* "etcd/ERA/NAME"; with "" the folder itself. */
enum { ERA_PATH_SIZE = 56 };
void files_era_path(uint64_t era, const char *name, char path[ERA_PATH_SIZE]);

/* Read a whole file of at most `size` bytes.
 * Errors: ERR_NOT_FOUND, ERR_TOO_LONG; ERR_IO, with the cause in errno. None is logged. */
enum err files_read(const char *path, void *bytes, size_t size, size_t *len);
/* The same for a list of nodes, and as roster_read(). */
enum err files_read_roster(const char *path, struct roster *roster,
                           struct public_key *self);
/* The same for the invitations, and as invitations_read(). */
enum err files_read_invitations(struct invitations *list);

/* All of these have the errors of state_dir_put(). */
enum err files_put_roster(const char *name, const struct roster *roster,
                          const struct public_key *self);
enum err files_put_invitations(const struct invitations *list);
/* Those that differ from what the list asks for. `key` is of a live node. */
enum err files_put_certificates(const struct roster *roster, const struct key_pair *key);
enum err files_put_founder(uint64_t era);

/* Remove a folder with all that it holds. It need not be there.
 * Errors: ERR_IO, logged */
enum err files_remove_tree(const char *path);

#endif
