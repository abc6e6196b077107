#include "replica/output/json_get.h"

json_int_t json_get_number(const json_t *json, const char *name)
{
    return json_integer_value(json_object_get(json, name));
}

uint64_t json_get_unsigned(const json_t *json, const char *name)
{
    return (uint64_t)json_get_number(json, name);
}

bool json_get_true(const json_t *json, const char *name)
{
    return json_is_true(json_object_get(json, name));
}

const char *json_get_text(const json_t *json, const char *name, const char *fallback)
{
    const char *text = json_string_value(json_object_get(json, name));

    return text != NULL ? text : fallback;
}
