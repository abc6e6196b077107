/* common/request/carry_msg.h: The request with which `tallyctl cluster join --merge` copies one
 * quota record of a former log into the cluster. No other client sends it.
 *
 * The items of that log are numbered, and a replicated cursor holds the last number that was
 * carried. A request applies only if the cursor has the expected value, and moves it in the same
 * block. So an item is carried once, however late it is repeated.
 *
 *   name, of  the quota and its key
 *   id        the record's id
 *   text      the encoded record; empty to move only the cursor
 *   for_ms    the wall-clock time at which the record expires, or 0
 *   old       the cursor's key
 *   max       the item's number; 0 deletes the cursor
 *   amount    the difference between that number and the expected value of the cursor
 *
 * For the report of a call, `id` is that of its request, and the record's tag is the key that it had in
 * the former log. The node stores its amount as a sum, and a receipt for its id. */
#ifndef COMMON_REQUEST_CARRY_MSG_H
#define COMMON_REQUEST_CARRY_MSG_H

/* It is outside enum verb, whose members have a name and options in the dialplan. */
enum { VERB_CARRY = 63 };

/* A cursor is a total of this quota, so that VERB_GET reads it and every release keeps it. */
#define CARRY_CURSOR_QUOTA "tally.merging"

#endif
