/* common/request/author.h: Who made a change, and as a part of which operation. No I/O.
 * replica/FORMAT.md has the stored form, under "Author record". */
#ifndef COMMON_REQUEST_AUTHOR_H
#define COMMON_REQUEST_AUTHOR_H
#include "common/base/byte.h"
#include "common/base/id.h"
#include "common/text/slice.h"

enum {
    AUTHOR_NAME_MAX = 32,   /* bytes that are kept of a token's or a user's name */
    AUTHOR_MAX_BYTES = 96,  /* of author.text */
    OPERATION_KEY_MAX = 96, /* bytes */
};

struct author {
    struct id operation; /* all zero if the request stands alone */
    uint8_t len;         /* 0 if there is no author */
    /* "token:NAME" or "unix:NAME", optionally "/USER", and optionally a space and the
     * operation's kind. It has no NUL. */
    char text[AUTHOR_MAX_BYTES];
};

/* What a client says about its request. The node cannot verify it. Both may be empty. */
struct author_claim {
    struct slice user; /* the person for whom the client acts */
    /* Requests with equal keys are one operation. If the key's first word is "import" or
     * "undo", that is the operation's kind. */
    struct slice key;
};

/* Fills *author for a client that the node has authenticated as `name`. `scheme` is "token"
 * or "unix". No claim can give the text or the operation of another name. */
void author_set(struct author *author, const char *scheme, const char *name,
                const struct author_claim *claim);

/* tallyctl appends its claim to HELLO (msg.h): two zero bytes, where workers of 0.12.0 have
 * flags, and then the user and the key, each as a u8 length and its bytes. */
enum { AUTHOR_CLAIM_MAX = 2 + 1 + AUTHOR_NAME_MAX + 1 + OPERATION_KEY_MAX };
void author_claim_put(struct writer *w, const struct author_claim *claim);
/* Returns false if the rest of the message is not a claim. *claim points into it. */
bool author_claim_read(struct reader *r, struct author_claim *claim);

#endif
