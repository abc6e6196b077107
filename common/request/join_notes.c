#include "common/request/join_notes.h"

#include <string.h>

#include "common/request/carry_msg.h"

/* The mark precedes that of key_mark_id(), which leaves eight random bytes. */
enum { MARK_OFFSET = 8 };
static const uint8_t copy_mark[4] = {'c', 'o', 'p', 'y'};

static bool is_named(const char *name, size_t len, const char *wanted)
{
    return len == strlen(wanted) && memcmp(name, wanted, len) == 0;
}

bool join_note_is_internal(const char *name, size_t len)
{
    return is_named(name, len, ADDED_POSITIONS_NOTE) ||
           is_named(name, len, UNMERGED_NOTE);
}

bool join_name_is_reserved(const char *name, size_t len)
{
    return is_named(name, len, UNMERGED_NOTE) || is_named(name, len, CARRY_CURSOR_QUOTA);
}

void join_note_mark_copy(struct id *id)
{
    memcpy(id->byte + MARK_OFFSET, copy_mark, sizeof copy_mark);
}

bool join_note_is_copy(const struct id *id)
{
    return memcmp(id->byte + MARK_OFFSET, copy_mark, sizeof copy_mark) == 0;
}
