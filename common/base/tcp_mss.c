#include "common/base/tcp_mss.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "common/base/err.h"

void packets_limit(int fd)
{
    const int bytes = PACKETS_SEGMENT_MAX;

    if (setsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &bytes, sizeof bytes) != 0)
        err_errno("limit the packets of", "a connection");
}
