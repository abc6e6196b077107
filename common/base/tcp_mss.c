#include "common/base/tcp_mss.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "common/base/err.h"

void tcp_mss_clamp(int fd)
{
    const int bytes = TCP_MSS_LIMIT;

    if (setsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &bytes, sizeof bytes) != 0)
        err_errno("limit the segment size of", "a connection");
}
