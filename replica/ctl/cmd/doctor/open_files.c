#include "replica/ctl/cmd/doctor/open_files.h"

enum {
    /* Two SIP channels with their RTP, and a guard, hold 13. Requests briefly need more.
     * tests/asterisk/test_shared_caps.py checks it. */
    FILES_PER_CALL = 16,
    EXPECTED_CALLS = 300, /* unless Asterisk's maxcalls is lower */
    SUGGESTED_FILES = 8192,
};

void doctor_open_files(struct doctor *d, const char *settings)
{
    const unsigned long files =
                            doctor_number_after(settings, "Maximum open file handles:"),
                        max_calls = doctor_number_after(settings, "Maximum calls:"),
                        calls = files / FILES_PER_CALL;

    if (files == 0 || calls >= EXPECTED_CALLS || (max_calls > 0 && calls >= max_calls))
        return;
    doctor_warn(
        d, "maxfiles",
        "Asterisk may open %lu files, which is enough for about %lu calls with a cut-off. "
        "For %d calls, set maxfiles = %d in asterisk.conf and restart Asterisk",
        files, calls, EXPECTED_CALLS, SUGGESTED_FILES);
}
