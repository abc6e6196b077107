/* common/import/embedded_number.h: Recognizes a phone number within other text, such as
 * quotation marks or a row of SQL. No I/O. Each function takes time linear in its text.
 * `country` is the node's country calling code, or 0. */
#ifndef COMMON_IMPORT_EMBEDDED_NUMBER_H
#define COMMON_IMPORT_EMBEDDED_NUMBER_H
#include "common/text/slice.h"

/* Returns true for '2125550100', [2125550100] and "Anna 212-555-0100". Returns false for SIP
 * and e-mail addresses, and for identifiers: acct-2125550100, "Order 2125550100". */
bool embedded_number_is_in(struct slice text, unsigned country);
/* Returns true if the text is only a whole phone number with quotation marks, and perhaps
 * the brackets around a row of SQL or JSON. */
bool embedded_number_is_quoted(struct slice text, unsigned country);

#endif
