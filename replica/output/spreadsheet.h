/* replica/output/spreadsheet.h: rows that Excel and LibreOffice show rightly as soon as a file is opened, in every country. It is UTF-16 with a
 * byte order mark and has tabs between cells. Excel takes UTF-8 without a mark for an old character set, and where the comma is the
 * decimal mark it does not take a comma between cells. Writes to standard output. */
#ifndef REPLICA_OUTPUT_SPREADSHEET_H
#define REPLICA_OUTPUT_SPREADSHEET_H
#include <stddef.h>
#include <stdint.h>

/* The byte order mark, and the titles of the columns: a comma is between them. */
void sheet_begin(const char *titles);
/* A cell with a text of at most CSV_TEXT_MAX bytes. It is as csv_write() has it. A text that would become another number, or a date, has an
 * apostrophe in front, too, such as 030123 and 2026-12. */
void sheet_put_text(const char *text, size_t len);
void sheet_put_number(int64_t number);
/* A date and time; it has no fraction, whose mark differs between countries. ms: since 1970. */
void sheet_put_time(uint64_t ms);
/* The day alone. */
void sheet_put_date(uint64_t ms);
void sheet_end_row(void);

#endif
