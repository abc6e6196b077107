/* replica/ctl/cmd/notes/list_check.h: Checks the keys of a whole list for signs that its
 * layout was misread. No I/O. */
#ifndef REPLICA_CTL_CMD_NOTES_LIST_CHECK_H
#define REPLICA_CTL_CMD_NOTES_LIST_CHECK_H
#include "common/import/import_line.h"
#include "common/request/key_shape.h"

enum { LIST_CHECK_MESSAGE_SIZE = 400 };

/* The number of lines that have some property, and the first of them. */
struct list_finding {
    size_t count;
    unsigned line;
    char key[65];
};

/* Zero-initialize it. */
struct list_check {
    size_t lines;
    struct list_finding shape[KEY_SHAPES];
    struct list_finding non_phone; /* the key is neither a phone number nor a prefix */
    struct list_finding starless;  /* the key is no prefix */
    struct list_finding split; /* a number is spread over the columns `head` and `tail` */
    size_t head, tail;
    struct list_finding
        overriding; /* the line `overridden` has this key with another value */
    unsigned overridden;
};

enum list_verdict { LIST_PLAUSIBLE, LIST_WARNING, LIST_REFUSED };

/* Records an accepted line. `overridden` is the result of plan_add_line(). */
void list_check_add(struct list_check *check, const struct import_source *source,
                    const struct import_line *line, unsigned overridden);
/* Returns true for the shape of a phone number or a prefix. */
bool list_check_is_phone(enum key_shape shape);
/* Writes a message that names a line and the remedy, unless the list is plausible.
 * --key-column turns a refusal into a warning. */
enum list_verdict list_check_judge(const struct list_check *check,
                                   const struct import_source *source,
                                   char message[LIST_CHECK_MESSAGE_SIZE]);

#endif
