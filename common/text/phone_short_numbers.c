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
    "4916[489]XXx",      /* Germany: pagers */
    "49[34]0XXX",        /* Germany: Berlin and Hamburg */
    "49[68]9XXX",        /* Germany: Frankfurt and Munich */
    "49[2-6]XXXXX",      /* Germany */
    "49[7-9][1-9]XXXX",  /* Germany */
    "49[7-9]0[1-9]XXX",  /* Germany, where 700, 800 and 900 are no area codes */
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
    NULL,
};

/* Short codes start with 1. These are the other ranges that can be called, from the same source. */
static const char *const more_short_codes[] = {
    "1XXXXXXx",           /* North America, where no local number starts with 1 */
    "3320XXXx",           /* France */
    "394XXXXx",           /* Italy */
    "44[268]XXXXx",       /* United Kingdom */
    "4690XXXx",           /* Sweden */
    "5253XXXx",           /* Mexico */
    "5555XXXx",           /* Brazil */
    "57[23589][579]XXXx", /* Colombia */
    "6289XXXx",           /* Indonesia */
    "869[56]XXXx",        /* China */
    "915XXXXx",           /* India */
    "9820XXXx",           /* Iran */
    "2212XXXx",           /* Senegal */
    "223[3678]XXXx",      /* Mali */
    "2297XXXx",           /* Benin */
    "2308XXXx",           /* Mauritius */
    "2489XXXx",           /* Seychelles */
    "254[2-8]XXXx",       /* Kenya */
    "25779XXx",           /* Burundi */
    "2633XXXx",           /* Zimbabwe */
    "26493XXx",           /* Namibia */
    "29026XXx",           /* Saint Helena */
    "3508XXXx",           /* Gibraltar */
    "3535XXXx",           /* Ireland */
    "35875XXx",           /* Finland */
    "3718XXXx",           /* Latvia */
    "3748XXXx",           /* Armenia */
    "380[89]0XXx",        /* Ukraine */
    "505[2467]XXXx",      /* Nicaragua */
    "50831XXx",           /* Saint Pierre and Miquelon */
    "5920XXXx",           /* Guyana */
    "68736XXx",           /* New Caledonia */
    "88050XXx",           /* Bangladesh */
    "96040XXx",           /* Maldives */
    "96589XXx",           /* Kuwait */
    "96899XXx",           /* Oman */
    "9722[47]XXx",        /* Israel */
    "973[089]XXXx",       /* Bahrain */
    "974[29]XXXx",        /* Qatar */
    NULL,
};

/* These start with 1, but belong to mobile networks and services, whose numbers are longer. */
static const char *const no_short_codes[] = {
    "201[0-2]XXXx", /* Egypt */
    "491[2-8]XXXx", /* Germany */
    "49190XXx",     /* Germany */
    "861[3-9]XXXx", /* China */
    NULL,
};

static bool matches(const char *digits, const char *const *patterns)
{
    for (; *patterns != NULL; patterns++) {
        const struct phone_pattern range = {.pattern = *patterns, .prefix = ""};
        char number[PHONE_SIZE];

        if (phone_pattern_apply(&range, digits, number))
            return true;
    }
    return false;
}

bool phone_short_number_exists(const char *digits)
{
    return matches(digits, ranges);
}

bool phone_may_be_short_code(const char *digits, size_t code_len)
{
    return digits[code_len] == '1' ? !matches(digits, no_short_codes)
                                   : matches(digits, more_short_codes);
}
