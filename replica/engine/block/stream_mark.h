/* replica/engine/block/stream_mark.h: Marks the streams of releases after 0.11.0. Those never count
 * a text such as 2026-11-1 as the voter 2026111, and their resets end no stay (replica/FORMAT.md).
 * No I/O. */
#ifndef REPLICA_ENGINE_BLOCK_STREAM_MARK_H
#define REPLICA_ENGINE_BLOCK_STREAM_MARK_H
#include "common/base/id.h"

/* Marks the random id of a new stream. */
void stream_mark(struct id *stream);
/* `origin` comes from vote_origin(). */
bool stream_mark_is_in(uint64_t origin);

#endif
