/* replica/ctl/lib/history/note_filter.h: Selects the log operations that store or delete a
 * note, for tallyctl log --notes. */
#ifndef REPLICA_CTL_LIB_HISTORY_NOTE_FILTER_H
#define REPLICA_CTL_LIB_HISTORY_NOTE_FILTER_H
#include "common/request/key.h"
#include "replica/block/block.h"
#include "replica/ctl/lib/ctl.h"

struct note_filter {
    const char *name; /* NULL matches any name */
    /* The stored keys that --of may refer to. If there are none, any key matches. */
    struct key_spellings keys;
};

/* Parses --notes and --of, and prints any error. */
enum ctl_exit note_filter_parse(struct ctl *ctl, struct note_filter *filter);
/* Returns true if the op changes a matching note. `rest` has the block's remaining ops. */
bool note_filter_matches(const struct note_filter *filter, const struct op *op,
                         const struct block_cursor *rest);

/* Return the name and the key of the note that an op changes. They point into the op. The
 * key of a global note is empty. */
struct msg_text note_op_name(const struct op *op);
struct msg_text note_op_key(const struct op *op);

#endif
