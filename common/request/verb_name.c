#include "common/request/verb_name.h"

#include "common/request/join_notes.h"
#include "common/text/name.h"

const char *verb_name_check(const struct verb_spec *verb, const char *name, size_t len)
{
    if (verb->writes && join_name_is_reserved(name, len))
        return JOIN_NAME_RESERVED;
    if (verb->check_name != NULL)
        return verb->check_name(name, len);
    return name_valid(name, len) ? NULL : EXPECTED_NAME;
}
