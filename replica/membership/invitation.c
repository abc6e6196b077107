#include "replica/membership/invitation.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "replica/block/mutant.h"

enum {
    CHECKED_BYTES = PUBLIC_KEY_BYTES + INVITATION_SECRET_BYTES,
    CHECK_BYTES = 4,
    BASE64 = sodium_base64_VARIANT_URLSAFE_NO_PADDING,
    /* A clock may be set back by so much without ending an invitation. */
    CLOCK_SLACK_S = 300,
};

/* ---- the word ---- */

static void write_bytes_of(const struct invitation_word *word,
                           uint8_t bytes[CHECKED_BYTES + CHECK_BYTES])
{
    uint8_t hash[crypto_generichash_BYTES];

    memcpy(bytes, word->inviter.byte, PUBLIC_KEY_BYTES);
    memcpy(bytes + PUBLIC_KEY_BYTES, word->secret, sizeof word->secret);
    crypto_generichash(hash, sizeof hash, bytes, CHECKED_BYTES, NULL, 0);
    memcpy(bytes + CHECKED_BYTES, hash, CHECK_BYTES);
}

/* A shell takes the brackets of an IPv6 address for a pattern, so they are left out together with the usual port. */
void invitation_write_word(const struct invitation_word *word,
                           char text[INVITATION_WORD_SIZE])
{
    uint8_t bytes[CHECKED_BYTES + CHECK_BYTES];
    size_t len;

    if (roster_port(word->address, PORT_PEERS) == ROSTER_PORT)
        roster_host(word->address, text);
    else
        memcpy(text, word->address, sizeof word->address);
    len = strlen(text);
    text[len++] = '/';
    write_bytes_of(word, bytes);
    sodium_bin2base64(text + len, INVITATION_WORD_SIZE - len, bytes, sizeof bytes,
                      BASE64);
}

/* What stands before the word, and what terminals, mail and chat programs put into it: blanks, quotes, and in UTF-8 no-break
 * spaces, zero-width spaces and typographic quotes. */
static bool is_filling(char c)
{
    return strchr(" \t\r\n'\"`", c) != NULL || (unsigned char)c >= 0x80;
}

static bool read_address(const char *text, const char *slash,
                         char address[ROSTER_ADDRESS_SIZE])
{
    const char *from = slash;
    char typed[ROSTER_ADDRESS_SIZE] = "";

    while (from > text && !is_filling(from[-1]))
        from--;
    if (slash - from >= ROSTER_ADDRESS_SIZE)
        return false;
    memcpy(typed, from, (size_t)(slash - from));
    memcpy(address, typed, sizeof typed);
    return roster_address_valid(address) || roster_address(typed, ROSTER_PORT, address);
}

enum err invitation_read_word(const char *text, struct invitation_word *word)
{
    const char *slash = strrchr(text, '/');
    uint8_t bytes[CHECKED_BYTES + CHECK_BYTES], right[sizeof bytes];
    char letters[INVITATION_WORD_SIZE];
    size_t count = 0, len;

    if (slash == NULL || !read_address(text, slash, word->address))
        return ERR_MALFORMED;
    for (const char *c = slash + 1; *c != '\0' && count < sizeof letters; c++)
        if (!is_filling(*c))
            letters[count++] = *c;
    if (sodium_base642bin(bytes, sizeof bytes, letters, count, NULL, &len, NULL,
                          BASE64) != 0 ||
        len != sizeof bytes)
        return ERR_MALFORMED;
    memcpy(word->inviter.byte, bytes, PUBLIC_KEY_BYTES);
    memcpy(word->secret, bytes + PUBLIC_KEY_BYTES, sizeof word->secret);
    write_bytes_of(word, right);
    return memcmp(bytes, right, sizeof bytes) == 0 ? ERR_OK : ERR_MALFORMED;
}

void invitation_key_pair(const struct invitation_word *word, struct key_pair *pair)
{
    static const uint8_t purpose[] = "tally invitation 1";
    uint8_t seed[crypto_sign_SEEDBYTES];

    crypto_generichash(seed, sizeof seed, purpose, sizeof purpose - 1, word->secret,
                       sizeof word->secret);
    crypto_sign_seed_keypair(pair->public.byte, pair->secret, seed);
    sodium_memzero(seed, sizeof seed);
}

/* ---- what the inviting node remembers ---- */

bool invitation_lasts(const struct invitation *invitation, uint64_t now_s,
                      uint64_t more_s)
{
    return invitation->made_s > 0 && now_s + CLOCK_SLACK_S >= invitation->made_s &&
           (now_s < invitation->made_s + INVITATION_GOOD_S + more_s ||
            MUTANT(invite_for_ever));
}

void invitations_write(const struct invitations *list, struct writer *w)
{
    row_write(w, "tally invitations 1\n");
    for (const struct invitation *i = list->all; i < list->all + list->count; i++) {
        row_write(w, i->used_s > 0 ? "used" : "open");
        row_write_key(w, &i->key);
        row_write(w, " %" PRIu64 " %s", i->made_s, i->address);
        if (i->used_s > 0) {
            row_write(w, " %" PRIu64, i->used_s);
            roster_write_node(&i->user, w);
        } else {
            row_write(w, "\n");
        }
    }
}

static bool read_row(const struct row *row, struct invitation *i)
{
    const bool used = row_is(row, "used", 5 + ROSTER_NODE_WORDS);

    memcpy(i->address, row->word[3], sizeof i->address);
    return (used || row_is(row, "open", 4)) && row_key(row->word[1], &i->key) &&
           row_number(row->word[2], INT64_MAX, &i->made_s) &&
           roster_address_valid(i->address) &&
           (!used || (row_number(row->word[4], INT64_MAX, &i->used_s) && i->used_s > 0 &&
                      roster_read_node(row, &i->user)));
}

enum err invitations_read(const void *text, size_t len, struct invitations *list)
{
    struct reader r = reader_of(text, len);
    struct row row;

    memset(list, 0, sizeof *list);
    if (!row_read(&r, &row) || !row_is(&row, "tally", 3) ||
        strcmp(row.word[1], "invitations") != 0 || strcmp(row.word[2], "1") != 0)
        return ERR_MALFORMED;
    while (row_read(&r, &row))
        if (list->count == INVITATIONS_MAX || !read_row(&row, &list->all[list->count++]))
            return ERR_MALFORMED;
    return reader_done(&r) ? ERR_OK : ERR_MALFORMED;
}
