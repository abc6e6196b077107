/* tests/fuzz/fuzz_caller_id_parsing.c: Fuzzes the parsing of caller IDs. The first two bytes are the
 * country calling code. A normalized phone number must consist of digits, and each of its
 * spellings must normalize to the same number. */
#include <stdlib.h>
#include <string.h>

#include "common/request/voter_identity.h"
#include "common/text/phone.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_number(const char *number, unsigned country)
{
    char spelling[PHONE_SPELLINGS][PHONE_SPELLING_SIZE], again[PHONE_SIZE];
    const size_t len = strlen(number), count = phone_spellings(number, country, spelling);

    if (len < 7 || len >= PHONE_SIZE || strspn(number, "0123456789") != len ||
        count > PHONE_SPELLINGS)
        abort();
    for (size_t i = 0; i < count; i++)
        if (phone_parse(spelling[i], strlen(spelling[i]), country, again) !=
                PHONE_NUMBER ||
            strcmp(again, number) != 0)
            abort();
}

static void check_ids(const struct voter_text *text)
{
    struct voter_ids ids;

    for (int use = VOTER_ONCE; use <= VOTER_ID; use++)
        if (voter_parse((enum voter_use)use, "final", 5, text, &ids) == VOTER_KNOWN &&
            (id_is_zero(&ids.id) || ids.count > VOTER_SPELLINGS))
            abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const unsigned country = size >= 2 ? data[0] | (unsigned)data[1] << 8 : 0;
    const size_t len = size >= 2 ? size - 2 : 0;
    /* Allocate no spare byte, so that AddressSanitizer catches a read past the end. */
    char *text = malloc(len > 0 ? len : 1);
    char number[PHONE_SIZE];

    if (text == NULL)
        abort();
    if (len > 0)
        memcpy(text, data + 2, len);
    if (phone_parse(text, len, country, number) == PHONE_NUMBER)
        check_number(number, country);
    for (int from = VOTER_FROM_CALLER; from <= VOTER_FROM_USER; from++)
        check_ids(&(struct voter_text){text, len, (enum voter_source)from, country});
    free(text);
    return 0;
}
