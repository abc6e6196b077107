#include "common/text/cell_type.h"

#include <string.h>
#include <strings.h>

#define DIGITS      "0123456789"
#define PUNCTUATION "+-.,:/ %()$"

/* Each word of these lists is followed by a space. */
static const char booleans[] = "true false vrai faux wahr falsch verdadero falso ";
static const char suffixes[] = "am pm t "; /* 5 pm, 2026-12-24T18:00 */
static const char currencies[] = "€ £ ¥ ₹ ";
static const char months[] =
    "jan feb mar apr may jun jul aug sep sept oct nov dec "
    "january february march april june july august september october november december "
    "janv févr avr juil déc janvier février mars avril mai juin juillet août "
    "septembre octobre novembre décembre "
    "mär mrz okt dez januar februar märz juni juli oktober dezember "
    "ene abr ago dic enero febrero marzo abril mayo junio julio agosto "
    "septiembre octubre noviembre diciembre ";

static bool is_listed(const char *list, const char *word, size_t len)
{
    for (; *list != '\0'; list = strchr(list, ' ') + 1)
        if (strcspn(list, " ") == len && strncasecmp(list, word, len) == 0)
            return true;
    return false;
}

/* Returns true if every word of the text can be part of a number, date or time. */
static bool has_only_numeric_words(const char *text)
{
    const char *word = text + strspn(text, DIGITS PUNCTUATION);

    while (*word != '\0') {
        const size_t len = strcspn(word, DIGITS PUNCTUATION);
        const bool is_exponent = strspn(word, "eE") == len;
        const bool is_suffix = word > text && is_listed(suffixes, word, len);

        if (!is_exponent && !is_suffix && !is_listed(currencies, word, len) &&
            !is_listed(months, word, len))
            return false;
        word += len + strspn(word + len, DIGITS PUNCTUATION);
    }
    return true;
}

bool cell_type_is_converted(const char *text)
{
    enum { PRECISION = 15 }; /* digits of precision in a spreadsheet number */
    const size_t len = strlen(text);

    if (strpbrk(text, DIGITS) == NULL)
        return is_listed(booleans, text, len);
    if (strspn(text, DIGITS) == len)
        return len > PRECISION || (len > 1 && text[0] == '0');
    return has_only_numeric_words(text);
}
