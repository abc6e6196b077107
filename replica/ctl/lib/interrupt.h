/* replica/ctl/lib/interrupt.h: Ctrl-C and other signals, for a command that has something to
 * do before it ends. */
#ifndef REPLICA_CTL_LIB_INTERRUPT_H
#define REPLICA_CTL_LIB_INTERRUPT_H
#include <stdbool.h>

/* From now on SIGINT, SIGTERM and SIGHUP do not end the process. The command has to look
 * at interrupt_seen(), and end by itself. A blocked system call goes on. */
void interrupt_catch(void);
/* The same, but SIGHUP still ends the process, and a blocked system call fails with
 * EINTR: for a command that only writes, to a reader that may have stopped reading. */
void interrupt_catch_in_calls(void);

/* True if such a signal has come. */
bool interrupt_seen(void);

#endif
