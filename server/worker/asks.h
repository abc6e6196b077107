/* server/worker/asks.h: what a worker has asked the state process and has no answer to yet.
 * Decides what is sent when, and whose answer came; no I/O, no clock, no random numbers
 * (client.c has those).
 *
 * Each question is answered by itself, in any order: at once, or after seconds, when it waits for etcd or for other nodes.
 * None waits for the answer to another one. A question is sent once on a connection. What has no answer when the connection
 * ends is sent again on the next one, as it was: the same id, the same heard position, so the state process counts it once. */
#ifndef SERVER_WORKER_ASKS_H
#define SERVER_WORKER_ASKS_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/request/msg.h"

/* When questions wait for each other, and when they go at once. The state process syncs one block after another, and
 * takes into the next one what has come by then.
 *  - A message costs both processes system calls and a switch, whatever it holds. So it waits while more of the
 *    worker's calls are without a question than wait for it: the CPU has enough to do for them, and they may ask soon.
 *    Of few calls the first question is soon half of those, and goes.
 *  - Calls may be silent for long. So a message waits until ASKS_GATHER_MS after the last one, and no longer. A question
 *    after a pause does not wait at all.
 * In a cluster a block costs each peer as much again. The rules bound that for the least busy worker too, which would
 * otherwise cause a block for each of its questions. */
enum { ASKS_GATHER_MS = 4 };

struct asks;
struct ask; /* one question: asks owns it, until it is answered or given up */

/* An answer, given from within asks_answer() and asks_expire(); the ask is no more. The owner may ask again. A count that is
 * given up is STATUS_UNKNOWN if it was ever sent, because it may have been counted. All else that is given up is
 * STATUS_UNAVAILABLE. The id of such an answer is zero: the state process did not give it. */
typedef void asks_answered(void *owner, const struct msg_response *response);

/* Times are milliseconds of any clock that only grows. answer_ms: when an ask is given up. first: the number of the first
 * question (common/request/msg.h), random. NULL without memory. */
struct asks *asks_new(unsigned answer_ms, uint64_t first, asks_answered *answered);
/* No owner is told. */
void asks_free(struct asks *asks);

/* ask->question and ask->heard are filled in here; its texts are copied. Ids need not be unique: a dialplan may repeat one on
 * purpose. All counts of a report (call_report.h) are one ask, which is always sent whole and has one answer. NULL without
 * memory. */
struct ask *asks_ask(struct asks *asks, const struct msg_request *request, void *owner,
                     uint64_t now_ms);
/* The owner is no more. A count goes on being asked until it is answered or given up,
 * because its call was told nothing and the caller did call; a get is dropped. */
void asks_forget(struct asks *asks, struct ask *ask);

/* The connection broke: nothing is sent until the next WELCOME. */
void asks_disconnected(struct asks *asks);
/* True if one has come since. Nothing is ever sent before the first, since a count must
 * say what position it heard. */
bool asks_connected(const struct asks *asks);

/* Write the message to send now into w, which has room for MSG_MAX bytes; calls is how
 * many the worker has. false: none now. */
bool asks_next(struct asks *asks, struct writer *w, size_t calls, uint64_t now_ms);

/* What the state process sent: one message or several, one behind the other (a POSITION
 * and the RESPONSEs that it covers). A connection's first WELCOME has what was under way sent again; later
 * ones answer pings, and are ignored.
 * Answers to what is not under way are left alone: it was given up, or answered before.
 * Errors: ERR_MALFORMED  it does not follow common/request/msg.h: nothing behind that was used
 *         ERR_VERSION    the state process is another version's: no waiting cures it */
enum err asks_answer(struct asks *asks, const void *bytes, size_t len);

/* Give up what was asked answer_ms ago. */
void asks_expire(struct asks *asks, uint64_t now_ms);

/* Give up nothing before until_ms, however old it is. This replaces the last such time; at first it is 0. */
void asks_hold(struct asks *asks, uint64_t until_ms);

/* When asks_expire() has something to do; UINT64_MAX for never. */
uint64_t asks_expiry_ms(const struct asks *asks);
/* When that or asks_next() has something to do though nothing arrives. Only for a caller
 * that then calls both: what is due stays due until it is done. */
uint64_t asks_due_ms(const struct asks *asks);

/* How many have no answer yet, forgotten ones included. */
size_t asks_open(const struct asks *asks);
/* How many questions were sent again. */
uint64_t asks_resends(const struct asks *asks);

#endif
