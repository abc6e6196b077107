#include "replica/state/tz_name.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Returns true if `tz` starts like a POSIX TZ string: a zone abbreviation followed by a
 * UTC offset, as in "CET-1CEST" or "<+03>-3". */
static bool is_posix_tz(const char *tz)
{
    const char *rest = tz;

    if (*tz == '<') {
        rest = strchr(tz, '>');
        if (rest == NULL)
            return false;
        rest++;
    } else {
        while (isalpha((unsigned char)*rest))
            rest++;
        if (rest - tz < 3)
            return false;
    }
    rest += *rest == '+' || *rest == '-';
    return isdigit((unsigned char)*rest);
}

static bool has_zone_file(const char *tz)
{
    const char *dir = getenv("TZDIR");
    char path[PATH_MAX];

    if (dir == NULL || *dir == '\0')
        dir = "/usr/share/zoneinfo";
    snprintf(path, sizeof path, "%s/%s", *tz == '/' ? "" : dir, tz);
    return access(path, R_OK) == 0;
}

bool tz_name_is_valid(const char *tz)
{
    if (tz == NULL)
        return true;
    tz += *tz == ':';
    return *tz == '\0' || has_zone_file(tz) || is_posix_tz(tz);
}
