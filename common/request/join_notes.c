#include "common/request/join_notes.h"

#include <string.h>

#include "common/request/carry_msg.h"
#include "common/text/slice.h"

/* The mark precedes that of key_mark_id(), which leaves eight random bytes. */
enum { MARK_OFFSET = 8 };
static const uint8_t copy_mark[4] = {'c', 'o', 'p', 'y'};

bool join_note_is_internal(const char *name, size_t len)
{
    return (len == strlen(ADDED_POSITIONS_NOTE) &&
            memcmp(name, ADDED_POSITIONS_NOTE, len) == 0) ||
           (len == strlen(UNMERGED_NOTE) && memcmp(name, UNMERGED_NOTE, len) == 0);
}

bool join_name_is_reserved(const char *name, size_t len)
{
    const struct slice given = {name, len};

    return slice_equals(given, UNMERGED_NOTE) || slice_equals(given, CARRY_CURSOR_QUOTA);
}

void join_note_mark_copy(struct id *id)
{
    memcpy(id->byte + MARK_OFFSET, copy_mark, sizeof copy_mark);
}

bool join_note_is_copy(const struct id *id)
{
    return memcmp(id->byte + MARK_OFFSET, copy_mark, sizeof copy_mark) == 0;
}
