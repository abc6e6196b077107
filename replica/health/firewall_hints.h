/* replica/health/firewall_hints.h: Formats the firewall commands that open a node's
 * ports. No I/O. */
#ifndef REPLICA_HEALTH_FIREWALL_HINTS_H
#define REPLICA_HEALTH_FIREWALL_HINTS_H

enum { FIREWALL_HINTS_SIZE = 640 };

/* Writes an explanation followed by one command per line, for nftables, ufw and
 * firewalld. `machine` names the host to run them on; `address` is that node's
 * "host:port". */
void firewall_hints_format(const char *machine, const char *address,
                           char text[FIREWALL_HINTS_SIZE]);

#endif
