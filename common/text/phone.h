/* common/text/phone.h: telephone numbers, as networks send them and as people write them. No I/O.
 * "+49 30 1234567", "0049301234567" and "49301234567" are one phone, and stand for it as "49301234567": its international
 * number, with the country's code first (ITU-T E.164). If it is known in which country the node is, so is "030 1234567". */
#ifndef COMMON_TEXT_PHONE_H
#define COMMON_TEXT_PHONE_H
#include <stdbool.h>
#include <stddef.h>

enum {
    PHONE_SIZE = 15 + 1, /* of an international number, with its NUL */
    PHONE_SPELLINGS = 3,
    PHONE_SPELLING_SIZE = PHONE_SIZE + 2,
};

enum phone_kind {
    PHONE_NONE,   /* the text is no telephone number, or too short to be known as one */
    PHONE_NUMBER, /* the phone with this number */
    PHONE_HIDDEN, /* what networks send for a number that is hidden: zeros, "+266696687" */
};

/* True if countries have this code, such as 49. */
bool phone_country_exists(unsigned country);

/* Write the number of the phone that the text names. country: the code of the country where the node is, which
 * national numbers lack; 0: not known, and they stay as they are. `number` is only written for PHONE_NUMBER. */
enum phone_kind phone_read(const char *text, size_t len, unsigned country,
                           char number[PHONE_SIZE]);

/* Write in which other ways networks send the number that phone_read() wrote. Returns how many there are. */
size_t phone_spell(const char *number, unsigned country,
                   char spelling[PHONE_SPELLINGS][PHONE_SPELLING_SIZE]);

#endif
