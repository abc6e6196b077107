/* server/call/section.h: Splits the arguments of @left and @report at the markers ":meter" and
 * ":call", and parses the options that the meters of both requests have. No I/O. */
#ifndef SERVER_CALL_SECTION_H
#define SERVER_CALL_SECTION_H
#include "server/call/internal.h"

/* The arguments between two markers. */
struct section {
    const struct agi_env *env;
    size_t first, end;
};

/* Returns the section that begins at env->arg[first]. The next one begins at its end + 1, and
 * there is none if `first` exceeds env->args. */
struct section section_at(const struct agi_env *env, size_t first);
bool section_is_meter(const struct section *s);
/* Returns the value of an option, which is empty if the option is absent. */
struct agi_text section_option(const struct section *s, const char *option);
/* Returns the seconds of unit=, or 0 with ${error} set. */
uint8_t section_unit_s(struct call *call, const struct section *s);

#endif
