/* replica/ctl/lib/input/datetime.h: reads a moment as people type it. No I/O but for the time zone. */
#ifndef REPLICA_CTL_LIB_INPUT_DATETIME_H
#define REPLICA_CTL_LIB_INPUT_DATETIME_H
#include <stdbool.h>
#include <stdint.h>

/* Read one of these. A missing time of day is midnight, and a missing date is today.
 *   2026-11-23, 2026/11/23, 23.11.2026   a day
 *   2026-11-23 15:04, 2026-11-23T15:04:05.678, 15:04   with a blank or a T in between; 24:00 ends the day
 *   ... Z, ... UTC, ...+01:00, ... +0100   with its zone; without one it is UTC if `utc`, else local time
 *       but 2026-11-23+01:00 and 2026-11-23-01:00 are refused: these may be times of day
 *   10m, 2 hours, 7d, 10 min ago   so long before now_ms
 *   @1795446245   seconds since 1970
 * A local time that clocks leave out counts as the moment at which they are put forward; of two equal ones, the first
 * counts. now_ms and *ms are milliseconds since 1970. Returns NULL, or what is wrong with the text, as a part of a sentence;
 * *ms is then unchanged. */
const char *datetime_read(const char *text, bool utc, uint64_t now_ms, uint64_t *ms);

#endif
