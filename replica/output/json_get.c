#include "replica/output/json_get.h"

#include <string.h>

json_int_t member_number(const json_t *json, const char *name)
{
    return json_integer_value(json_object_get(json, name));
}

uint64_t member_unsigned(const json_t *json, const char *name)
{
    return (uint64_t)member_number(json, name);
}

bool member_true(const json_t *json, const char *name)
{
    return json_is_true(json_object_get(json, name));
}

const char *member_text(const json_t *json, const char *name, const char *otherwise)
{
    const char *text = json_string_value(json_object_get(json, name));

    return text != NULL ? text : otherwise;
}

int member_width(const json_t *list, const char *member)
{
    size_t width = strlen(member);
    const json_t *item;
    size_t i;

    json_array_foreach(list, i, item)
    {
        size_t len = strlen(member_text(item, member, "-"));

        width = len > width ? len : width;
    }
    return (int)width;
}
