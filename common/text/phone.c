#include "common/text/phone.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

enum {
    DIGITS_MAX = PHONE_SIZE + 4, /* of a number with a prefix before it */
    DIGITS_MIN =
        7, /* Fewer are a phone of the house, unless the country has so short numbers. */
    ZEROS_MIN = 6, /* behind a country's code: fewer may be a phone of the house */
};

/* How numbers are written inside of a country. Source: the metadata of Google's libphonenumber; where it lists numbers of
 * many lengths, the length that nearly all phones have. */
static const struct country {
    uint16_t code;
    char prefix[3]; /* before a national number: "0" in "030 1234567"; "": none */
    /* Digits of a number without any prefix. 0: their number varies too much to know a national number by it. */
    uint8_t least, most;
} countries[] = {
    {1, "1", 10, 10},  {7, "8", 10, 10},   {20, "0", 0, 0},   {27, "0", 9, 9},
    {30, "", 10, 10},  {31, "0", 9, 9},    {32, "0", 8, 9},   {33, "0", 9, 9},
    {34, "", 9, 9},    {36, "06", 8, 9},   {39, "", 10, 10},  {40, "0", 9, 9},
    {41, "0", 9, 9},   {43, "0", 0, 0},    {44, "0", 9, 10},  {45, "", 8, 8},
    {46, "0", 0, 0},   {47, "", 8, 8},     {48, "", 7, 9},    {49, "0", 0, 0},
    {51, "0", 8, 9},   {52, "", 10, 10},   {53, "0", 0, 0},   {54, "0", 10, 11},
    {55, "0", 10, 11}, {56, "", 9, 9},     {57, "0", 10, 10}, {58, "0", 10, 10},
    {60, "0", 0, 0},   {61, "0", 9, 9},    {62, "0", 0, 0},   {63, "0", 0, 0},
    {64, "0", 0, 0},   {65, "", 8, 8},     {66, "0", 8, 9},   {81, "0", 9, 10},
    {82, "0", 0, 0},   {84, "0", 9, 10},   {86, "0", 11, 11}, {90, "0", 10, 10},
    {91, "0", 10, 10}, {92, "0", 9, 10},   {93, "0", 9, 9},   {94, "0", 9, 9},
    {95, "0", 0, 0},   {98, "0", 0, 0},    {211, "0", 9, 9},  {212, "0", 9, 9},
    {213, "0", 8, 9},  {216, "", 8, 8},    {218, "0", 9, 9},  {220, "", 7, 9},
    {221, "", 9, 9},   {222, "", 8, 8},    {223, "", 8, 8},   {224, "", 8, 9},
    {225, "", 10, 10}, {226, "", 8, 8},    {227, "", 8, 8},   {228, "", 8, 8},
    {229, "", 10, 10}, {230, "", 7, 8},    {231, "0", 0, 0},  {232, "0", 8, 8},
    {233, "0", 9, 9},  {234, "0", 10, 10}, {235, "", 8, 8},   {236, "", 8, 8},
    {237, "", 9, 9},   {238, "", 7, 7},    {239, "", 7, 7},   {240, "", 9, 9},
    {241, "", 7, 8},   {242, "", 9, 9},    {243, "0", 0, 0},  {244, "", 9, 9},
    {245, "", 9, 9},   {246, "", 7, 7},    {247, "", 5, 5},   {248, "", 7, 7},
    {249, "0", 9, 9},  {250, "0", 8, 9},   {251, "0", 9, 9},  {252, "0", 0, 0},
    {253, "", 8, 8},   {254, "0", 0, 0},   {255, "0", 9, 9},  {256, "0", 9, 9},
    {257, "", 8, 8},   {258, "", 8, 9},    {260, "0", 9, 9},  {261, "0", 9, 9},
    {262, "0", 9, 9},  {263, "0", 9, 9},   {264, "0", 8, 9},  {265, "0", 0, 0},
    {266, "", 8, 8},   {267, "", 7, 8},    {268, "", 8, 8},   {269, "", 7, 7},
    {290, "", 4, 5},   {291, "0", 7, 7},   {297, "", 7, 7},   {298, "", 6, 6},
    {299, "", 6, 6},   {350, "", 8, 8},    {351, "", 9, 9},   {352, "", 4, 11},
    {353, "0", 0, 0},  {354, "", 7, 9},    {355, "0", 8, 9},  {356, "", 8, 8},
    {357, "", 8, 8},   {358, "0", 0, 0},   {359, "0", 0, 0},  {370, "0", 8, 8},
    {371, "", 8, 8},   {372, "", 7, 8},    {373, "0", 8, 8},  {374, "0", 8, 8},
    {375, "8", 9, 9},  {376, "", 6, 9},    {377, "0", 8, 9},  {378, "", 8, 10},
    {380, "0", 9, 9},  {381, "0", 0, 0},   {382, "0", 8, 8},  {383, "0", 0, 0},
    {385, "0", 8, 9},  {386, "0", 8, 8},   {387, "0", 8, 9},  {389, "0", 8, 8},
    {420, "", 9, 9},   {421, "0", 9, 9},   {423, "0", 0, 0},  {500, "", 5, 5},
    {501, "", 7, 7},   {502, "", 8, 8},    {503, "", 8, 8},   {504, "", 8, 8},
    {505, "", 8, 8},   {506, "", 8, 8},    {507, "", 7, 8},   {508, "0", 0, 0},
    {509, "", 8, 8},   {590, "0", 9, 9},   {591, "0", 8, 8},  {592, "", 7, 7},
    {593, "0", 8, 9},  {594, "0", 9, 9},   {595, "0", 0, 0},  {596, "0", 9, 9},
    {597, "", 6, 7},   {598, "0", 8, 8},   {599, "", 7, 8},   {670, "", 7, 8},
    {672, "", 6, 6},   {673, "", 7, 7},    {674, "", 7, 7},   {675, "", 7, 8},
    {676, "", 5, 7},   {677, "", 5, 7},    {678, "", 5, 7},   {679, "", 7, 7},
    {680, "", 7, 7},   {681, "", 6, 6},    {682, "", 5, 5},   {683, "", 4, 7},
    {685, "", 5, 10},  {686, "0", 0, 0},   {687, "", 6, 6},   {688, "", 5, 7},
    {689, "", 8, 8},   {690, "", 4, 7},    {691, "", 7, 7},   {692, "1", 7, 7},
    {850, "0", 0, 0},  {852, "", 8, 8},    {853, "", 8, 8},   {855, "0", 8, 9},
    {856, "0", 0, 0},  {880, "0", 0, 0},   {886, "0", 8, 9},  {960, "", 7, 7},
    {961, "0", 7, 8},  {962, "0", 8, 9},   {963, "0", 8, 9},  {964, "0", 0, 0},
    {965, "", 8, 8},   {966, "0", 9, 9},   {967, "0", 0, 0},  {968, "", 8, 8},
    {970, "0", 8, 9},  {971, "0", 8, 9},   {972, "0", 0, 0},  {973, "", 8, 8},
    {974, "", 8, 8},   {975, "", 7, 8},    {976, "0", 0, 0},  {977, "0", 0, 0},
    {992, "", 9, 9},   {993, "8", 8, 8},   {994, "0", 9, 9},  {995, "0", 9, 9},
    {996, "0", 9, 9},  {998, "", 9, 9},
};

/* What people dial before a country's code. Everywhere else it is 00, which is also read in these. */
static const struct {
    uint16_t code;
    char prefix[5];
} abroad[] = {{1, "011"},   {7, "810"},   {53, "119"},  {61, "0011"},
              {66, "001"},  {81, "010"},  {234, "009"}, {254, "000"},
              {375, "810"}, {976, "001"}, {992, "810"}, {993, "810"}};

/* A number that is taken apart. */
struct digits {
    char text[DIGITS_MAX + 1]; /* without what separates them */
    size_t len;
    bool international; /* the first digits are a country's code */
};

/* NULL: no country has this code. */
static const struct country *find_country(unsigned code)
{
    size_t from = 0, to = sizeof countries / sizeof *countries;

    while (from < to) {
        const size_t middle = from + (to - from) / 2;

        if (countries[middle].code == code)
            return &countries[middle];
        if (countries[middle].code < code)
            from = middle + 1;
        else
            to = middle;
    }
    return NULL;
}

bool phone_country_exists(unsigned country)
{
    return find_country(country) != NULL;
}

static bool begins_with(const char *text, const char *with)
{
    return strncmp(text, with, strlen(with)) == 0;
}

/* ---- what separates digits ---- */

/* Bytes of the separator at text: a blank, a hyphen or a dash, a bracket, a slash or a dot. 0: it is none. */
static size_t separator_at(const char *text, size_t len)
{
    if (len >= 3 &&
        (memcmp(text, "\xe2\x80", 2) == 0 || memcmp(text, "\xe2\x88\x92", 3) == 0))
        return 3; /* Typographic dashes, thin blanks and marks without width; and the minus. */
    if (len >= 2 && memcmp(text, "\xc2\xa0", 2) == 0)
        return 2;
    return len > 0 && *text != '\0' && strchr(" \t\r\n-()/.", *text) != NULL;
}

/* Asterisk's ids look like "1766349112.17". No number with one dot is written like that, unless it begins with 0 or +. */
static bool is_asterisk_id(const char *text, size_t len)
{
    size_t dots = 0;

    for (size_t i = 0; i < len; i++) {
        dots += text[i] == '.';
        if (text[i] != '.' && (text[i] < '0' || text[i] > '9'))
            return false;
    }
    return dots == 1 && *text != '0';
}

/* Take digits and what separates them. False if there is anything else, or too much. */
static bool read_digits(const char *text, size_t len, struct digits *digits)
{
    size_t at = 0, separator;

    *digits = (struct digits){.len = 0};
    while ((separator = separator_at(text + at, len - at)) > 0)
        at += separator;
    digits->international = at < len && text[at] == '+';
    at += digits->international;
    while (at < len) {
        /* "+49 (0)30": the 0 is only dialled inside of the country. */
        if (len - at >= 3 && memcmp(text + at, "(0)", 3) == 0 &&
            (digits->international || begins_with(digits->text, "00"))) {
            at += 3;
            continue;
        }
        separator = separator_at(text + at, len - at);
        at += separator;
        if (separator > 0)
            continue;
        if (text[at] < '0' || text[at] > '9' || digits->len == DIGITS_MAX)
            return false;
        digits->text[digits->len++] = text[at++];
    }
    return digits->len > 0;
}

/* ---- what digits say ---- */

static void drop(struct digits *digits, size_t count)
{
    digits->len -= count;
    memmove(digits->text, digits->text + count, digits->len + 1);
}

/* Drop what is dialled before a country's code. */
static void read_abroad(struct digits *digits, const struct country *home)
{
    for (size_t i = 0; i < sizeof abroad / sizeof *abroad && !digits->international; i++)
        if (home != NULL && home->code == abroad[i].code &&
            begins_with(digits->text, abroad[i].prefix)) {
            drop(digits, strlen(abroad[i].prefix));
            digits->international = true;
        }
    if (!digits->international && begins_with(digits->text, "00")) {
        drop(digits, 2);
        digits->international = true;
    }
}

static bool is_national_length(const struct country *home, size_t len)
{
    return home->least > 0 && len >= home->least && len <= home->most;
}

/* Put the country's code before a national number, in the place of its prefix. What is no national number begins with a code
 * already, and only lacks the +. */
static void add_code(struct digits *digits, const struct country *home)
{
    const size_t prefix = strlen(home->prefix);
    char number[DIGITS_MAX + 4];

    if (prefix > 0 && begins_with(digits->text, home->prefix) &&
        (*home->prefix == '0' ? digits->len >= DIGITS_MIN
                              : is_national_length(home, digits->len - prefix)))
        drop(digits, prefix);
    else if (!is_national_length(home, digits->len) &&
             (prefix > 0 || *digits->text != '0' || digits->len < DIGITS_MIN))
        return;
    digits->len =
        (size_t)snprintf(number, sizeof number, "%u%s", home->code, digits->text);
    if (digits->len <= DIGITS_MAX)
        memcpy(digits->text, number, digits->len + 1);
    digits->international = true;
}

/* "+49 030 1234567": some exchanges put the code before the whole national number. */
static void drop_zero(struct digits *digits, const struct country *home)
{
    char both[8];
    const size_t code = (size_t)snprintf(both, sizeof both, "%u0", home->code) - 1;

    if (strcmp(home->prefix, "0") != 0 || !begins_with(digits->text, both))
        return;
    digits->len--;
    memmove(digits->text + code, digits->text + code + 1, digits->len - code + 1);
}

/* ---- hidden numbers ---- */

/* Zeros, or a country's code and zeros. */
static bool is_zeros(const struct digits *digits)
{
    const char *zeros = strchr(digits->text, '0');
    unsigned code = 0;

    if (strspn(digits->text, "0") == digits->len)
        return true;
    if (!digits->international || zeros == NULL)
        return false;
    for (const char *at = digits->text; at < zeros && code < 1000; at++)
        code = 10 * code + (unsigned)(*at - '0');
    for (size_t more = 0; more < 2 && zeros[0] == '0'; more++, zeros++, code *= 10)
        if (find_country(code) != NULL && strlen(zeros) >= ZEROS_MIN &&
            strspn(zeros, "0") == strlen(zeros))
            return true;
    return false;
}

/* Some networks send a word as it is typed on a phone's keys. */
static bool is_typed_word(const struct digits *digits)
{
    static const char *const words[] = {
        "266696687",   /* anonymous */
        "7378742833",  /* restricted */
        "86282452253", /* unavailable */
        "8656696",     /* unknown */
        "2562533",     /* blocked */
    };

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strcmp(digits->text, words[i]) == 0)
            return true;
    return false;
}

/* ---- the interface ---- */

enum phone_kind phone_read(const char *text, size_t len, unsigned country,
                           char number[PHONE_SIZE])
{
    const struct country *home = find_country(country);
    struct digits digits;

    if (len == 0 || is_asterisk_id(text, len) || !read_digits(text, len, &digits))
        return PHONE_NONE;
    if (is_zeros(&digits))
        return PHONE_HIDDEN;
    read_abroad(&digits, home);
    if (digits.international && is_typed_word(&digits))
        return PHONE_HIDDEN;
    if (!digits.international && home != NULL)
        add_code(&digits, home);
    if (digits.international && home != NULL)
        drop_zero(&digits, home);
    if (is_zeros(&digits))
        return PHONE_HIDDEN;
    if (digits.len < DIGITS_MIN || digits.len >= PHONE_SIZE)
        return PHONE_NONE;
    memcpy(number, digits.text, digits.len + 1);
    return PHONE_NUMBER;
}

/* Keep the last one if it is read as this phone: what is no possible number of its country may be read as another one. */
static size_t keep_spelling(const char *spelling, size_t count, const char *number,
                            unsigned country)
{
    char read[PHONE_SIZE];

    return count +
           (phone_read(spelling, strlen(spelling), country, read) == PHONE_NUMBER &&
            strcmp(read, number) == 0);
}

size_t phone_spell(const char *number, unsigned country,
                   char spelling[PHONE_SPELLINGS][PHONE_SPELLING_SIZE])
{
    static const char *const abroad_too[] = {"+", "00"};
    const struct country *home = find_country(country);
    size_t count = 0, code;
    char text[8];

    for (size_t i = 0; i < 2; i++) {
        snprintf(spelling[count], PHONE_SPELLING_SIZE, "%s%s", abroad_too[i], number);
        count = keep_spelling(spelling[count], count, number, country);
    }
    code = (size_t)snprintf(text, sizeof text, "%u", country);
    if (home == NULL || !begins_with(number, text))
        return count;
    /* With a prefix that is the code itself, as in North America, it is the international number. */
    snprintf(spelling[count], PHONE_SPELLING_SIZE, "%s%s",
             strcmp(home->prefix, text) == 0 ? "" : home->prefix, number + code);
    return keep_spelling(spelling[count], count, number, country);
}
