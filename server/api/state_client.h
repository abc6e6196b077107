/* server/api/state_client.h: The API process's connection to the state process. It pipelines
 * requests, and sends those of one iteration of the event loop with one system call.
 *
 * The sandbox forbids connect(), because any other socket of the node would give access
 * without a token. A client therefore connects only once. If the connection ends or a
 * response is overdue, the client fails for good and the process has to be replaced. No
 * request is ever resent. */
#ifndef SERVER_API_STATE_CLIENT_H
#define SERVER_API_STATE_CLIENT_H
#include <jansson.h>
#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Receives a response and takes it over. It is a JSON null if it was lost. */
typedef void state_client_done(void *arg, size_t index, json_t *response);

/* Waits up to wait_ms for the connection. Call it once, before entering the sandbox. */
void state_client_open(state_client_done *done, unsigned wait_ms);
bool state_client_is_connected(void);

/* Queues a request; `done` gets arg and index later, from state_client_poll(). Listings are
 * sent one at a time, because they are large and delay calls. Returns false if the client is
 * not connected, has too many requests in progress, or is out of memory. */
bool state_client_send(const json_t *request, bool is_listing, void *arg, size_t index);
/* Sends the queued requests. Returns what to wait for before state_client_poll(). */
struct pollfd state_client_flush(void);
/* Delivers responses and checks deadlines. With `give_up`, the client fails at once. */
void state_client_poll(bool give_up);

#endif
