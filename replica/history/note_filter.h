/* replica/history/note_filter.h: Selects the log operations that store or delete a
 * note, for tallyctl log --notes. */
#ifndef REPLICA_HISTORY_NOTE_FILTER_H
#define REPLICA_HISTORY_NOTE_FILTER_H
#include "common/request/key.h"
#include "replica/block/block.h"

struct note_filter {
    const char *name; /* NULL matches any name */
    /* The stored keys that --of may refer to. If there are none, any key matches. */
    struct key_spellings keys;
};

/* Returns true if the key of the entry with this id is one of `keys`, or if there are none. */
bool note_filter_matches_key(const struct key_spellings *keys, struct msg_text key,
                             const struct id *id);
bool note_filter_matches_name(const struct note_filter *filter, struct msg_text name);
/* Returns true if the name and key of the entry with this id match. */
bool note_filter_selects(const struct note_filter *filter, struct msg_text name,
                         struct msg_text key, const struct id *id);
/* Returns true if the op changes a matching note. `rest` has the block's remaining ops. */
bool note_filter_matches(const struct note_filter *filter, const struct op *op,
                         const struct block_cursor *rest);

/* Return the name and the key of the note that an op changes. They point into the op. The
 * key of a global note is empty. */
struct msg_text note_op_name(const struct op *op);
struct msg_text note_op_key(const struct op *op);

#endif
