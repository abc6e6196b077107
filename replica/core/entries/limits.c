/* replica/core/entries/limits.c: places of calls. This version has no verb for them, and only keeps what a later one writes. */
#include "replica/core/entries/entries.h"

const struct component limits_component = {.name = "limits",
                                           .store = &entries_store,
                                           .check = entries_check,
                                           .apply = entries_apply};
