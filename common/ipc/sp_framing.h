/* common/ipc/sp_framing.h: the bytes of nng's protocol ("SP") on a UNIX stream socket, and of the frames that earlier versions used
 * there instead. No I/O.
 *   greeting  each end's first: 00 'S' 'P' 00, u16 protocol, u16 0
 *   message   01, u64 length, and so many bytes. PAIR0: the content. REQ and REP: u32 id of the request, its top bit
 *             set, then the content; an answer has the id of its request.
 *   frame     no greeting; u32 length, little-endian, and so many bytes of content
 * Other integers are big-endian. A request that came through a device (nng_device()) has more before its id: it is
 * malformed here.
 * Source: nng 1.5.2, src/sp/transport/ipc/ipc.c and src/sp/protocol/reqrep0/; tests/golden/sp-*.hex are nngcat's. */
#ifndef COMMON_IPC_SP_FRAMING_H
#define COMMON_IPC_SP_FRAMING_H
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"

enum sp_protocol {
    SP_NONE, /* not known yet */
    SP_OLD,  /* the frames of earlier versions */
    SP_PAIR0 = 0x10,
    SP_REQ = 0x30,
    SP_REP = 0x31,
};

/* Sizes in bytes. */
enum {
    SP_GREETING = 8,
    SP_HEAD_MAX = 1 + 8 + 4,
    /* The longest content of an old frame: that of a longer one might begin like a greeting. */
    SP_OLD_MAX = 4 * 1024 * 1024,
};

/* The greatest id of a request, whose top bit is left out here. */
#define SP_ID_MAX 0x7fffffffu

void sp_put_greeting(uint8_t to[SP_GREETING], enum sp_protocol own);

/* What does the other end speak, judged by its first bytes? *spoken is `own`, and the greeting is SP_GREETING bytes long,
 * or it is SP_OLD, and these bytes are a frame's.
 * Errors: ERR_AGAIN      that cannot be told yet
 *         ERR_MALFORMED  a greeting, but not of the protocol that belongs to `own` */
enum err sp_read_greeting(const uint8_t *bytes, size_t len, enum sp_protocol own,
                          enum sp_protocol *spoken);

/* What stands before the content. */
struct sp_head {
    size_t size;  /* its own, in bytes */
    uint64_t len; /* of the content */
    uint32_t id;  /* of the request; 0 if the protocol has none */
};

/* Returns the size. id: as in sp_head. */
size_t sp_put_head(uint8_t to[SP_HEAD_MAX], enum sp_protocol spoken, uint32_t id,
                   size_t len);
/* Errors: ERR_AGAIN      more bytes are needed
 *         ERR_MALFORMED  no message: nothing behind it can be found */
enum err sp_read_head(const uint8_t *bytes, size_t len, enum sp_protocol spoken,
                      struct sp_head *head);

#endif
