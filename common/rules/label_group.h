/* common/rules/label_group.h: Groups phones' labels by the parts that colons separate, as in "Acme: Sales: Bo".
 * Spaces around a part are ignored, and so is the case of Latin, Greek and Cyrillic letters. No I/O. */
#ifndef COMMON_RULES_LABEL_GROUP_H
#define COMMON_RULES_LABEL_GROUP_H
#include <stdbool.h>

#include "common/text/slice.h"

/* A label's invalid bytes may have been replaced by characters of three bytes each. */
enum { LABEL_GROUP_KEY_SIZE = 3 * 255 + 1 };

/* Returns the label's first part as it is spelled. */
struct slice label_group_name(const char *label);
/* Sets `key` to a text that all labels of that group share. */
void label_group_key(const char *label, char key[LABEL_GROUP_KEY_SIZE]);
/* Returns true if the label begins with the parts of `selection`. An empty one selects the empty label. */
bool label_group_includes(const char *selection, const char *label);

#endif
