/* replica/engine/core/notes/label_notes.h: What the notes of phones' labels have beyond other notes: a change
 * stores marks in the phone's timeline (common/rules/timeline.h), erasure drops those, and no label expires. */
#ifndef REPLICA_ENGINE_CORE_NOTES_LABEL_NOTES_H
#define REPLICA_ENGINE_CORE_NOTES_LABEL_NOTES_H
#include "replica/engine/core/notes/note_store.h"

bool label_notes_is_label(const char *key, size_t len);

/* The notes that belong in the block that changes a label, so that a crash cannot separate them. */
struct label_marks {
    size_t count;
    struct label_mark {
        struct note_key key;
        char text[TEXT_MAX_BYTES];
        uint8_t text_len;
    } at[2];
};
/* Finds the marks of a request that changes the label from `former` to `next`. Either may be empty. */
void label_notes_find_marks(const struct core *core, const struct msg_request *request,
                            struct msg_text former, struct msg_text next,
                            struct label_marks *marks);

/* Returns true if the key is a mark that names only calls which have been erased. */
bool label_notes_is_erased(const struct core *core, const struct note_key *key);
/* Returns true if that mark may be dropped now. A start that outlasted its end would name the next user's
 * calls, so a phone's marks go in order. */
bool label_notes_is_oldest(const struct core *core, const struct note_key *key);

/* Stores a label of an earlier version again, without its expiry time. A later write outranks it. */
void label_notes_keep(struct core *core, const struct note_key *key,
                      const struct entry *winner);

#endif
