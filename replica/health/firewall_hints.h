/* replica/health/firewall_hints.h: what to type so that a node's ports are open. Pure. */
#ifndef REPLICA_HEALTH_FIREWALL_HINTS_H
#define REPLICA_HEALTH_FIREWALL_HINTS_H

enum { FIREWALL_TEXT_SIZE = 640 };

/* A sentence, and then a command on each line. machine: where to type them. address: that node's, "host:port". */
void firewall_advice(const char *machine, const char *address,
                     char text[FIREWALL_TEXT_SIZE]);

#endif
