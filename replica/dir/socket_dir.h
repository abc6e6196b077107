/* replica/dir/socket_dir.h: the folder of the socket at which programs of a group may count: [programs] in tally.conf.
 * The folder belongs to the group and has the set-group-ID bit, so a socket that is made in it belongs to the group, too
 * (inode(7)). That is how tallyd shares it: under systemd's PrivateUsers= its processes cannot even name the group
 * (user_namespaces(7)). Only root, or a member of the group, can make such a folder: `tallyd -p` does, as the unit has it. */
#ifndef REPLICA_DIR_SOCKET_DIR_H
#define REPLICA_DIR_SOCKET_DIR_H
#include "common/base/err.h"
#include "common/conf/conf.h"

/* Nothing is logged here: on failure *error says what is wrong, and what to do. */

/* For whoever has just read conf: look up the group's number, and see whether the folder is fit, or can yet be made. Does
 * nothing without a group. *error has the line, too.
 * Errors: ERR_NOT_FOUND  there is no such group
 *         ERR_REFUSED    the folder or its way is not fit */
enum err programs_folder_check(struct conf *conf, struct conf_error *error);

/* Make the folder if it is missing, and those around it. One that is there is not changed, whoever made it: it has to be
 * the group's. user: whose it is to be, if this is root; "": the owner's of the folder around it. Errors: ERR_REFUSED. */
enum err programs_folder_make(const struct conf_programs *programs, const char *user,
                              struct conf_error *error);

/* Is the socket, which is there, the group's? Errors: ERR_REFUSED. */
enum err programs_folder_holds(const struct conf_programs *programs,
                               struct conf_error *error);

#endif
