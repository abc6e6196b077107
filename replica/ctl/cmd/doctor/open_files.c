#include "replica/ctl/cmd/doctor/open_files.h"

#include <stdlib.h>
#include <string.h>

enum {
    /* Two SIP channels with their RTP, and a guard, hold 13. Requests briefly need more.
     * tests/asterisk/test_shared_caps.py checks it. */
    FILES_PER_CALL = 16,
    EXPECTED_CALLS = 300, /* unless Asterisk's maxcalls is lower */
    SUGGESTED_FILES = 8192,
};

/* Returns 0 if the setting is missing or is a word, such as "Unlimited" or "Not set". */
static unsigned long number_after(const char *settings, const char *label)
{
    const char *found = strstr(settings, label);

    return found != NULL ? strtoul(found + strlen(label), NULL, 10) : 0;
}

void doctor_open_files(struct doctor *d, const char *settings)
{
    const unsigned long files = number_after(settings, "Maximum open file handles:"),
                        max_calls = number_after(settings, "Maximum calls:"),
                        calls = files / FILES_PER_CALL;

    if (files == 0 || calls >= EXPECTED_CALLS || (max_calls > 0 && calls >= max_calls))
        return;
    doctor_warn(
        d, "maxfiles",
        "Asterisk may open %lu files, which is enough for about %lu calls with a cut-off. "
        "For %d calls, set maxfiles = %d in asterisk.conf and restart Asterisk",
        files, calls, EXPECTED_CALLS, SUGGESTED_FILES);
}
