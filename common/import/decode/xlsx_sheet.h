/* common/import/decode/xlsx_sheet.h: Converts the cells of a worksheet to CSV. No I/O.
 * Source: ECMA-376 part 1, "Worksheets", "Shared String Table" and "Styles". */
#ifndef COMMON_IMPORT_DECODE_XLSX_SHEET_H
#define COMMON_IMPORT_DECODE_XLSX_SHEET_H
#include "common/import/decode/text_buffer.h"
#include "common/import/decode/xml_archive.h"

/* Holds the strings and number formats that a workbook's sheets share. */
struct xlsx_sheet_reader;

/* The two shared files may be missing. Returns NULL if out of memory. All errors
 * are reported in archive->error. */
struct xlsx_sheet_reader *xlsx_sheet_open(struct xml_archive *archive,
                                          const char *strings, const char *styles,
                                          bool from_1904);
/* Writes row N as line N of the empty buffer `csv`, which stays empty if no cell has a value. */
void xlsx_sheet_read(struct xlsx_sheet_reader *r, const char *path,
                     struct text_buffer *csv);
void xlsx_sheet_close(struct xlsx_sheet_reader *r);

#endif
