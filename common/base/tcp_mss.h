/* common/base/tcp_mss.h: keep packets of a TCP connection small enough for every path. VPNs and PPPoE often drop larger ones without
 * telling the sender. Then short messages arrive, and long ones never do. */
#ifndef COMMON_BASE_TCP_MSS_H
#define COMMON_BASE_TCP_MSS_H

/* Bytes that one packet carries, at most: with its headers it has 1280, the smallest limit that IPv6 allows. */
enum { PACKETS_SEGMENT_MAX = 1220 };

/* Keep to this in both directions. The socket is not connected yet, or it listens: then this is for the connections that it
 * accepts from now on. A failure is logged. */
void packets_limit(int fd);

#endif
