/* common/import/decode/xlsx.h: Finds the sheets of an .xlsx workbook, and converts one of
 * them to CSV. No I/O. Source: ECMA-376 part 1, "Workbook", and part 2, "Relationships". */
#ifndef COMMON_IMPORT_DECODE_XLSX_H
#define COMMON_IMPORT_DECODE_XLSX_H
#include "common/import/decode/text_buffer.h"

enum { XLSX_NAME_SIZE = 128, XLSX_LIST_SIZE = 300 };

struct xlsx_sheet_entry {
    char name[XLSX_NAME_SIZE];
    char id[64],
        path[256]; /* `path` is empty for a sheet without cells, such as a chart */
    bool hidden;
};

/* Zero-initialize it. The caller frees `at`. */
struct xlsx_sheets {
    struct xlsx_sheet_entry *at;
    size_t count, capacity;
    size_t chosen;                    /* the index of the sheet that was converted */
    char error[XLSX_LIST_SIZE + 160]; /* storage for the result of xlsx_to_csv() */
};

bool xlsx_is_archive(struct slice bytes);
/* `choice` is a sheet's number from 1 or its name, or NULL for the first visible sheet that
 * is not empty. Returns NULL, or a phrase that follows "the file is". *sheets may be filled
 * in either case. */
const char *xlsx_to_csv(struct slice bytes, const char *choice,
                        struct xlsx_sheets *sheets, struct text_buffer *csv);
/* Writes a list for a message, such as: 1 "Blocked", 2 "Allowed". It may be cut off. */
void xlsx_list_sheets(const struct xlsx_sheets *sheets, char *text, size_t size);

#endif
