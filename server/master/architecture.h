/* server/master/architecture.h: Keeps a 32-bit build from starting sandboxed processes. The
 * seccomp filters lack the 32-bit variants of system calls, such as mmap2, and would kill a
 * process as soon as it has work. On a kernel without filters, nothing is refused. */
#ifndef SERVER_MASTER_ARCHITECTURE_H
#define SERVER_MASTER_ARCHITECTURE_H
#include "common/conf/conf.h"

/* Errors: ERR_VERSION  `conf` needs a sandbox that a build with such pointers lacks */
enum err architecture_check(const struct conf *conf, size_t pointer_bytes,
                            struct conf_error *error);

#endif
