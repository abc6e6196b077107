/* common/import/decode/sql.h: Recognizes an SQL script by its statements, whichever tool
 * wrote it. No I/O. */
#ifndef COMMON_IMPORT_DECODE_SQL_H
#define COMMON_IMPORT_DECODE_SQL_H
#include "common/text/slice.h"

/* Returns true if a line in the first 64 KiB starts a statement that defines or fills a
 * table, and no row of a list precedes it. */
bool sql_is_script(struct slice text);

#endif
