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

/* Each lane has its own queue and its own share of the requests in progress, so that bulk work
 * neither displaces nor delays single requests for long. */
enum state_lane { STATE_LANE_SINGLE, STATE_LANE_LISTING, STATE_LANE_BATCH, STATE_LANES };

/* Queues the array of requests, and returns how many it has queued. For each, `done` later gets
 * arg and its index, from state_client_poll(). None is queued if the client is not connected,
 * or the lane has no space for all. Only a lack of memory leaves out some. */
size_t state_client_send(const json_t *requests, enum state_lane lane, void *arg);
/* Sends the queued requests. Returns what to wait for before state_client_poll(). */
struct pollfd state_client_flush(void);
/* Delivers responses and checks deadlines. With `give_up`, the client fails at once. */
void state_client_poll(bool give_up);

#endif
