#include "replica/output/json_text.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

json_t *json_of_bytes(const char *text, size_t len)
{
    json_t *json = len > 0 ? json_stringn(text, len) : json_null();
    char *utf8 = json == NULL && len > 0 ? malloc(2 * len) : NULL, *to = utf8;

    if (utf8 == NULL)
        return json;
    for (size_t i = 0; i < len; i++) {
        const unsigned char c = (unsigned char)text[i];

        if (c >= 0x80)
            *to++ = (char)(0xc0 | c >> 6);
        *to++ = (char)(c >= 0x80 ? 0x80 | (c & 0x3f) : c);
    }
    json = json_stringn(utf8, (size_t)(to - utf8));
    free(utf8);
    return json;
}

json_t *json_of_time_zone(void)
{
    static const char directory[] = "zoneinfo/";
    const char *zone = getenv("TZ"), *name;
    char target[PATH_MAX] = "";

    zone = zone == NULL ? "/etc/localtime" : zone + (*zone == ':');
    if (*zone == '/' && readlink(zone, target, sizeof target - 1) > 0)
        zone = target;
    name = strstr(zone, directory);
    if (name != NULL)
        name += strlen(directory);
    else
        name = *zone != '/' && strchr(zone, '/') != NULL && strchr(zone, ',') == NULL
                   ? zone
                   : tzname[0];
    return *name != '\0' ? json_of_bytes(name, strlen(name)) : json_string("UTC");
}

json_t *json_attach_positive(json_t *object, const char *member, json_int_t number)
{
    if (number <= 0 || json_object_set_new(object, member, json_integer(number)) == 0)
        return object;
    json_decref(object);
    return NULL;
}
