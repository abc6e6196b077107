/* common/request/verb_name.h: Validates the name in a request, for every interface. No I/O. */
#ifndef COMMON_REQUEST_VERB_NAME_H
#define COMMON_REQUEST_VERB_NAME_H
#include "common/request/verb.h"

#define EXPECTED_NAME "expected 1 to 64 letters, digits and ._-"

/* Returns NULL if the verb accepts the name, or else a static error message. Use this in
 * place of verb->check_name, which is optional. */
const char *verb_name_check(const struct verb_spec *verb, const char *name, size_t len);

#endif
