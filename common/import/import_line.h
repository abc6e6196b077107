/* common/import/import_line.h: Turns the rows of a file of notes into requests.
 * No I/O. */
#ifndef COMMON_IMPORT_IMPORT_LINE_H
#define COMMON_IMPORT_IMPORT_LINE_H
#include "common/import/notes_file.h"
#include "common/request/verb.h"

struct import_line {
    struct notes_file_row row;
    bool accepted;               /* the line is neither skipped nor refused */
    char error[VERB_ERROR_SIZE]; /* why it is refused, or "" */
    /* The write of an accepted line, without id and for_ms. It points into this struct. */
    struct msg_request request;
    uint64_t ends_ms; /* wall-clock expiry time; 0 for never */
    struct verb_args given;
};

/* Fills in the rest of *line from its row. */
void import_line_parse(const struct notes_file *source, struct import_line *line);
/* Reads and parses the next line. Returns false at the end of the file. */
bool import_line_next(struct notes_file *source, struct import_line *line);
/* The part of import_line_parse() that consults no stored note. Returns false if the row is invalid. */
bool import_line_make_request(const struct notes_file *source, struct import_line *line);

#endif
