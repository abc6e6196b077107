/* common/import/guards.h: Refuses a whole file that seems to be a failed download, or whose
 * deletions would ruin the stored list. No I/O. */
#ifndef COMMON_IMPORT_GUARDS_H
#define COMMON_IMPORT_GUARDS_H
#include "common/import/importer.h"

/* Checks a complete plan. Sets im->refusal if it fails. */
bool guards_check(struct importer *im);

#endif
