#include "server/worker/client_search.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/tcp.h>
#include <stddef.h>
#include <string.h>

#include "common/base/minmax.h"
#include "server/process/admitted_users.h"

/* The headers that define these conflict with <linux/tcp.h> and <netinet/in.h>. */
enum {
    STATE_ESTABLISHED = 1,
    STATE_FIN_WAIT1 = 4,
    STATE_FIN_WAIT2 = 5,
    STATE_CLOSE_WAIT = 8
};
enum { OPTION_ORIGINAL_DST = 80 };
/* The kernel sends at most this many bytes of a dump at once. */
enum { DUMP_PART_MAX = 32 * 1024 };

struct tcp_end tcp_end_of(const struct sockaddr_storage *address)
{
    const struct sockaddr_in *v4 = (const struct sockaddr_in *)address;
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)address;
    struct tcp_end end = {.ip.s6_addr = {[10] = 0xff, [11] = 0xff}, .port = v4->sin_port};

    if (address->ss_family == AF_INET6)
        return (struct tcp_end){v6->sin6_addr, v6->sin6_port, v6->sin6_scope_id};
    memcpy(end.ip.s6_addr + 12, &v4->sin_addr, sizeof v4->sin_addr);
    return end;
}

struct tcp_end client_search_destination(int fd, struct tcp_end own)
{
    const int level = IN6_IS_ADDR_V4MAPPED(&own.ip) ? IPPROTO_IP : IPPROTO_IPV6;
    struct sockaddr_storage original = {0};
    socklen_t len = sizeof original;

    return getsockopt(fd, level, OPTION_ORIGINAL_DST, &original, &len) == 0
               ? tcp_end_of(&original)
               : own;
}

static bool has_received_data(const struct nlmsghdr *message)
{
    struct tcp_info info = {0};

    for (size_t at = NLMSG_SPACE(sizeof(struct inet_diag_msg));
         at < message->nlmsg_len;) {
        const struct rtattr *each = (const void *)((const char *)message + at);

        if (each->rta_type == INET_DIAG_INFO)
            memcpy(&info, each + 1, min_u64(each->rta_len - sizeof *each, sizeof info));
        at += RTA_ALIGN(each->rta_len);
    }
    return info.tcpi_bytes_received > 0;
}

/* Returns LOCAL_USER_UNKNOWN if the socket in `message` cannot be the client's. */
static uid_t candidate_owner(const struct nlmsghdr *message, const struct tcp_end *to)
{
    const struct inet_diag_msg *found = NLMSG_DATA(message);
    const size_t skip = found->idiag_family == AF_INET ? 12 : 0;

    if ((skip > 0 && !IN6_IS_ADDR_V4MAPPED(&to->ip)) ||
        memcmp(found->id.idiag_dst, to->ip.s6_addr + skip, sizeof to->ip - skip) != 0 ||
        has_received_data(message))
        return LOCAL_USER_UNKNOWN;
    return found->idiag_inode != 0 ? found->idiag_uid : LOCAL_USER_CLOSED;
}

/* Searches the sockets that are connected to `to` from `port`, or from any port if that is 0.
 * Unlike its successor, this request covers IPv4 and IPv6 sockets in one walk. */
static uid_t search(int diag_fd, in_port_t port, const struct tcp_end *to,
                    unsigned states)
{
    const struct {
        struct nlmsghdr header;
        struct inet_diag_req body;
    } request = {{.nlmsg_len = sizeof request,
                  .nlmsg_type = TCPDIAG_GETSOCK,
                  .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
                 {.idiag_ext = 1 << (INET_DIAG_INFO - 1),
                  .idiag_states = states,
                  .id = {.idiag_sport = port, .idiag_dport = to->port}}};
    static struct nlmsghdr part[DUMP_PART_MAX / sizeof(struct nlmsghdr)];
    uid_t owner = LOCAL_USER_UNKNOWN;
    ssize_t len;

    if (send(diag_fd, &request, sizeof request, 0) != sizeof request)
        return LOCAL_USER_UNKNOWN;
    /* The kernel queues each part before the call that precedes it returns. */
    while ((len = recv(diag_fd, part, sizeof part, MSG_DONTWAIT)) > 0) {
        for (size_t at = 0; at < (size_t)len;) {
            const struct nlmsghdr *each = (const void *)((const char *)part + at);
            uid_t candidate;

            at += NLMSG_ALIGN(each->nlmsg_len);
            if (each->nlmsg_type != TCPDIAG_GETSOCK)
                return each->nlmsg_type == NLMSG_DONE ? owner : LOCAL_USER_UNKNOWN;
            candidate = candidate_owner(each, to);
            if (candidate != LOCAL_USER_UNKNOWN &&
                (owner == LOCAL_USER_UNKNOWN || admitted_users_contain(owner)))
                owner = candidate;
        }
    }
    return LOCAL_USER_UNKNOWN;
}

static unsigned state_of(int fd)
{
    struct tcp_info info = {0};
    socklen_t len = sizeof info;

    (void)getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len);
    return info.tcpi_state;
}

/* A search proves something only if it has included the client's socket. The state of `fd` after
 * the search shows that. */
uid_t client_search_owner(int diag_fd, int fd, in_port_t peer_port,
                          struct tcp_end destination)
{
    const unsigned sending = 1 << STATE_ESTABLISHED | 1 << STATE_FIN_WAIT1;
    uid_t owner =
        search(diag_fd, peer_port, &destination, sending | 1 << STATE_FIN_WAIT2);

    if (owner != LOCAL_USER_UNKNOWN && state_of(fd) == STATE_CLOSE_WAIT)
        return owner;
    /* A firewall keeps the source port, unless that is taken or its rule asks for a random one. */
    if (owner == LOCAL_USER_UNKNOWN && state_of(fd) == STATE_ESTABLISHED) {
        owner = search(diag_fd, 0, &destination, sending);
        if (owner == LOCAL_USER_CLOSED)
            owner = LOCAL_USER_UNKNOWN; /* The closed socket is another client's. */
    }
    return state_of(fd) == STATE_ESTABLISHED ? owner : LOCAL_USER_CLOSED;
}
