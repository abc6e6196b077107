#include "replica/state/tz_name.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* "CET-1CEST" and "<+03>-3": a name and how far it lies from UTC, at least. */
static bool is_written_out(const char *tz)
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

static bool has_file(const char *tz)
{
    const char *folder = getenv("TZDIR");
    char path[PATH_MAX];

    if (folder == NULL || *folder == '\0')
        folder = "/usr/share/zoneinfo";
    snprintf(path, sizeof path, "%s/%s", *tz == '/' ? "" : folder, tz);
    return access(path, R_OK) == 0;
}

bool zone_name_known(const char *tz)
{
    if (tz == NULL)
        return true;
    tz += *tz == ':';
    return *tz == '\0' || has_file(tz) || is_written_out(tz);
}
