/* replica/ctl/cmd/etcd/settings.h: what tally.conf says about the etcd members beside the nodes, as settings for Debian's etcd-server
 * package. No I/O.
 * They are environment variables, because etcd 3.4 switches its JSON gateway off if it reads a configuration file.
 * Source: etcd's op-guide/configuration.md and tuning.md, v3.4.
 *
 * An endpoint belongs to the node with the same host. If several nodes share a host, as in tests, the first one has the first
 * endpoint there, and so on. Members reach each other at the port above that of the endpoint. */
#ifndef REPLICA_CTL_CMD_ETCD_SETTINGS_H
#define REPLICA_CTL_CMD_ETCD_SETTINGS_H
#include "common/conf/conf.h"

#define ETCD_SETTINGS_FILE "/etc/default/etcd"

/* Return the content of ETCD_SETTINGS_FILE for the machine of `node`, to be freed. NULL: `error` says what tally.conf lacks. */
char *etcd_settings(const struct conf *conf, const char *node, struct conf_error *error);

/* The first endpoint that belongs to no node, and so to no member; NULL: there is none. */
const struct conf_endpoint *etcd_settings_stray(const struct conf *conf);

#endif
