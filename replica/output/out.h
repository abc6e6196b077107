/* replica/output/out.h: how tallyctl writes: to people on a terminal, to a file, or to a program. Standard
 * output only; complaints go to standard error. */
#ifndef REPLICA_OUTPUT_OUT_H
#define REPLICA_OUTPUT_OUT_H
#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum ctl_color { CTL_PLAIN, CTL_GOOD, CTL_WARN, CTL_BAD, CTL_BOLD };

/* color: "auto", "always" or "never"; NULL: auto, which is: on a terminal that can, unless NO_COLOR is set.
 * Times are printed in UTC or in local time; texts in UTF-8 where the locale has it, else in ASCII. A
 * closed pipe becomes an error of the output rather than a signal. */
void ctl_out_open(const char *color, bool utc);
/* Whether the output cannot be written any more: whoever prints much looks, and ends. */
bool ctl_out_broken(void);
/* Marks the output as incomplete, so that ctl_out_close() fails with this errno. */
void ctl_out_fail(int error);
/* Write what is left. False: it could not be written; told, unless its reader has just gone away (| head). */
bool ctl_out_close(void);

/* Whether texts are written in UTF-8. */
bool ctl_out_utf8(void);
/* Begins a colour; CTL_PLAIN ends it. "" where there is none. */
const char *ctl_color(enum ctl_color color);

/* A text of strangers, such as a tag: whatever could speak to a terminal, or is not in the locale's character set,
 * as \xNN, and a backslash as \\. Returns how many columns it took. */
int ctl_print_text(const char *text, size_t len);
/* Prints a listed key (key_escape()) so that it can be passed to --of: like
 * ctl_print_text(), but backslashes stay as they are. */
int ctl_print_key(const char *key);
/* Prints `prefix`, the string as ctl_print_text() does, and a newline. */
void ctl_print_line(const char *prefix, const char *text);
/* Returns the columns that ctl_print_text() or, for a key, ctl_print_key() would use. */
int ctl_text_width(const char *text, bool is_key);
/* A sentence and a newline, broken at blanks so that it fits 80 columns: it begins in column `at`, and further
 * lines do in column `indent`. What ctl_print_text() would not show as it is becomes '?'. */
void ctl_print_wrapped(const char *text, int at, int indent);
/* One object a line, in ASCII. The second frees it, too. Both complain if json is NULL:
 * there was no memory for it. */
void ctl_print_json(const json_t *json);
void ctl_print_json_new(json_t *json);

/* "tallyctl: ", the sentence, a newline. Control bytes and what is not UTF-8 become '?'. */
void ctl_complain(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
