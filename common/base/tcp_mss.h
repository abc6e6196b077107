/* common/base/tcp_mss.h: Clamps the TCP maximum segment size (MSS) to avoid path MTU
 * black holes. VPNs and PPPoE links often drop large packets without notifying the
 * sender, so that short messages arrive and long ones never do. */
#ifndef COMMON_BASE_TCP_MSS_H
#define COMMON_BASE_TCP_MSS_H

/* Maximum payload per segment, in bytes. With the IPv6 and TCP headers this makes 1280,
 * the minimum MTU of IPv6. */
enum { TCP_MSS_LIMIT = 1220 };

/* Limits segments in both directions to TCP_MSS_LIMIT. Call it before connect(), or on a
 * listening socket, where it applies to connections accepted later. Logs any failure. */
void tcp_mss_clamp(int fd);

#endif
