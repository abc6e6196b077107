#include "common/text/phone_short_numbers.h"

#include "common/text/phone_patterns.h"

/* Numbers of seven or eight digits with their country code, in the syntax of phone_patterns.h.
 * test_short_numbers.py compares them with the metadata of Google's libphonenumber. */
static const char *const ranges[] = {
    "1310XXXX",          /* Canada */
    "278[1-4]XXXx",      /* South Africa */
    "31140XXx",          /* Netherlands */
    "390[1-9]XXXX",      /* Italy */
    "398[049]XXXX",      /* Italy: services */
    "40[23][13-6]XXXX",  /* Romania */
    "431XXXXx",          /* Austria: Vienna */
    "435[0179]XXXx",     /* Austria: Innsbruck and private networks */
    "43316XXX",          /* Austria: Graz */
    "43463XXX",          /* Austria: Klagenfurt */
    "43662XXX",          /* Austria: Salzburg */
    "43732XXX",          /* Austria: Linz */
    "4620XXXX",          /* Sweden */
    "470[2-9]XXX",       /* Norway */
    "4864XXXX",          /* Poland */
    "4916XXXx",          /* Germany: pagers */
    "49[34]0XXX",        /* Germany: Berlin and Hamburg */
    "49[68]9XXX",        /* Germany: Frankfurt and Munich */
    "49[2-9]XXXXX",      /* Germany */
    "533[23]XXXX",       /* Cuba */
    "5348XXXX",          /* Cuba */
    "6113XXXX",          /* Australia: services */
    "6116XXXx",          /* Australia: pagers */
    "632XXXXX",          /* Philippines */
    "648[1-579]XXXx",    /* New Zealand */
    "82[3-6][1-5]1XXx",  /* South Korea */
    "9516XXXX",          /* Myanmar */
    "952[2-9]XXXX",      /* Myanmar */
    "9896XXX",           /* Iran: services */
    "98[1-8][13-8]XXXX", /* Iran */
    "263[1356]XXXX",     /* Zimbabwe */
    "358[1-35689]XXXX",  /* Finland */
    "38689XXX",          /* Slovenia */
    "686[2-58]XXXX",     /* Kiribati */
    "852900XX",          /* Hong Kong */
    "971800XX",          /* United Arab Emirates */
};

bool phone_short_number_exists(const char *digits)
{
    for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++) {
        const struct phone_pattern range = {.pattern = ranges[i], .prefix = ""};
        char number[PHONE_SIZE];

        if (phone_pattern_apply(&range, digits, number))
            return true;
    }
    return false;
}
