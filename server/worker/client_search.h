/* server/worker/client_search.h: Finds the owner of a local client's TCP socket if the
 * connection's addresses do not identify it: a firewall has translated them, or the socket is
 * bound to a device. The kernel walks all its sockets for this, so try an exact lookup first.
 * Sources: sock_diag(7), and getorigdst() in Linux's net/netfilter/nf_conntrack_proto.c. */
#ifndef SERVER_WORKER_CLIENT_SEARCH_H
#define SERVER_WORKER_CLIENT_SEARCH_H
#include <netinet/in.h>
#include <sys/types.h>

struct tcp_end {
    struct in6_addr ip; /* IPv4 as ::ffff:a.b.c.d */
    in_port_t port;     /* in network byte order */
    uint32_t scope;
};

struct tcp_end tcp_end_of(const struct sockaddr_storage *address);

/* Returns the address to which the client of `fd` has connected. That is `own`, the local address
 * of `fd`, unless a firewall has redirected the connection. */
struct tcp_end client_search_destination(int fd, struct tcp_end own);

/* Returns the owner of the client of `fd`, LOCAL_USER_CLOSED or LOCAL_USER_UNKNOWN. Nothing may
 * have been sent on `fd` yet. If several sockets could be the client's, it returns an admitted user
 * only if all their owners are admitted. `diag_fd` is a NETLINK_SOCK_DIAG socket. */
uid_t client_search_owner(int diag_fd, int fd, in_port_t peer_port,
                          struct tcp_end destination);

#endif
