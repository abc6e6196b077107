/* replica/membership/invitation.h: what lets one machine into a cluster. No I/O.
 *
 * An invitation is a secret from which a key pair is made. Its *word* is what people copy: the inviting node's address and public
 * key, the secret, and a checksum. The inviting node keeps only the public half of the pair, so its file holds no secret. */
#ifndef REPLICA_MEMBERSHIP_INVITATION_H
#define REPLICA_MEMBERSHIP_INVITATION_H
#include "replica/membership/roster.h"

#define INVITATIONS_FILE "invitations" /* in the state directory */

enum {
    INVITATION_SECRET_BYTES = 16,
    INVITATION_GOOD_S = 3600,
    /* The machine that used an invitation has so much longer to connect with its own key. */
    INVITATION_GRACE_S = 600,
    INVITATION_WORD_SIZE = ROSTER_ADDRESS_SIZE + 72,
    INVITATIONS_MAX = 64, /* that are remembered, so that a refusal can say why */
    INVITATIONS_TEXT_MAX = (INVITATIONS_MAX + 1) * 560, /* bytes */
};

/* ---- the word ---- */

struct invitation_word {
    char address[ROSTER_ADDRESS_SIZE]; /* "host:port" */
    struct public_key inviter;
    uint8_t secret[INVITATION_SECRET_BYTES];
};

void invitation_write_word(const struct invitation_word *word,
                           char text[INVITATION_WORD_SIZE]);
/* The text may have the command before the word, quotes around it, and blanks or line breaks behind its slash. The checksum
 * leaves out the address, so people may write another address of the same node.
 * Errors: ERR_MALFORMED */
enum err invitation_read_word(const char *text, struct invitation_word *word);
void invitation_key_pair(const struct invitation_word *word, struct key_pair *pair);

/* ---- what the inviting node remembers ---- */

struct invitation {
    struct public_key key;
    uint64_t made_s; /* wall clock; 0: it was withdrawn */
    /* The inviting node's own address: as it was printed, and after its use as the machine reached it. */
    char address[ROSTER_ADDRESS_SIZE];
    uint64_t used_s;         /* 0: not yet */
    struct roster_node user; /* if it was */
};

struct invitations {
    size_t count;
    struct invitation all[INVITATIONS_MAX]; /* the oldest first */
};

/* True in the hour after it was made, and for more_s seconds after that. */
bool invitation_lasts(const struct invitation *invitation, uint64_t now_s,
                      uint64_t more_s);

void invitations_write(const struct invitations *list, struct writer *w);
/* Errors: ERR_MALFORMED */
enum err invitations_read(const void *text, size_t len, struct invitations *list);

#endif
