/* server/agicall/dialogue.h: one call, shown as it goes, or told as JSON in the end. */
#ifndef SERVER_AGICALL_DIALOGUE_H
#define SERVER_AGICALL_DIALOGUE_H
#include <stdbool.h>

#include "common/base/err.h"
#include "server/agicall/caller.h"
#include "server/agicall/stats.h"

struct dialogue_plan {
    const char *url;
    struct caller_choice choice;
    bool json;    /* nothing but one JSON object */
    bool quiet;   /* only the last line, with the channel variables */
    bool verbose; /* the whole environment */
    bool colour;
};

/* Make the call, write to standard output, and fill *stats.
 * Errors: ERR_IO, ERR_MEMORY. */
enum err dialogue_run(const struct dialogue_plan *plan, struct caller_plan *call,
                      struct stats *stats);

#endif
