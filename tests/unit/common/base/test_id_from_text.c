/* tests/unit/common/base/test_id_from_text.c: Tests that ids derived from text never change, since
 * logs store them. */
#include "common/base/id.h"

#include <criterion/criterion.h>
#include <string.h>

static void expect_id(const char *counter, const char *text, const char *expected)
{
    char hex[ID_HEX + 1];
    struct id id = id_of_text(counter, (uint8_t)strlen(counter), text, strlen(text));

    id_format(&id, hex);
    cr_expect_str_eq(hex, expected, "%s, %s: %s", counter, text, hex);
}

/* The expected values were computed in Python, for example:
 * hashlib.blake2b(b"\x07ticketsorder-1", digest_size=16).hexdigest() */
Test(id, id_of_text_hashes_the_counter_name_and_the_text)
{
    expect_id("tickets", "order-1", "a514cbc1aeabb603d3027644ded60532");
    expect_id("ab", "c", "dec139c19addc9a119f0cf923c9e41e0");
    expect_id("a", "bc", "57459c7ab9f7fdb5b505c1ae61431e3d");
}
