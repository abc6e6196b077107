/* replica/ctl/cmd/etcd/etcd_server_settings.h: Generates, from tally.conf, the settings of Debian's
 * etcd-server package for an etcd member that runs on a node's machine. No I/O.
 * The settings are environment variables, because etcd 3.4 disables its JSON gateway when
 * it reads a configuration file.
 * Source: etcd's op-guide/configuration.md and tuning.md, v3.4.
 *
 * An endpoint belongs to the node with the same host. If several nodes share a host, as
 * in tests, they are matched to its endpoints in order. A member's peer port is its
 * endpoint's port plus one. */
#ifndef REPLICA_CTL_CMD_ETCD_ETCD_SERVER_SETTINGS_H
#define REPLICA_CTL_CMD_ETCD_ETCD_SERVER_SETTINGS_H
#include "common/conf/conf.h"

#define ETCD_SETTINGS_FILE "/etc/default/etcd"

/* Returns the contents of ETCD_SETTINGS_FILE for the machine of `node`; the caller frees
 * them. On failure returns NULL, and *error says what is missing from tally.conf. */
char *etcd_settings_generate(const struct conf *conf, const char *node,
                             struct conf_error *error);

/* Returns the first endpoint that matches no node, and therefore gets no etcd member, or
 * NULL if all match. */
const struct conf_endpoint *etcd_settings_unmatched(const struct conf *conf);

#endif
