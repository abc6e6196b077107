/* common/ipc/shared_text.h: Diagnostic strings in shared memory that several processes
 * write without a lock. Simultaneous writes may mix two texts, but stay in bounds. */
#ifndef COMMON_IPC_SHARED_TEXT_H
#define COMMON_IPC_SHARED_TEXT_H
#include <stddef.h>
#include <stdint.h>

/* Returns a nonzero hash (FNV-1a), by which texts can be compared atomically. */
uint64_t shared_text_hash(const char *text);

/* Stores the text in to[0..size), truncating it if necessary. */
void shared_text_store(_Atomic char *to, size_t size, const char *text);

/* Copies from[0..size) to text[0..size) and returns `text`. The text may come from the
 * network and go to a terminal, so bytes other than printable ASCII become '?'. */
const char *shared_text_load(const _Atomic char *from, size_t size, char *text);

#endif
