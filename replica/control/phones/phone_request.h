/* replica/control/phones/phone_request.h: What the requests about phones share. */
#ifndef REPLICA_CONTROL_PHONES_PHONE_REQUEST_H
#define REPLICA_CONTROL_PHONES_PHONE_REQUEST_H
#include "common/rules/timeline.h"
#include "replica/control/request_handler.h"
#include "replica/phones/phone_facts.h"

/* The phone that a request names, as its client may see it. It points into itself. */
struct phone_request {
    const struct control_view *view;
    const json_t *json; /* the request */
    struct phone_store store;
    struct phone_scope scope;
    struct phone_facts facts;
    char given[OF_MAX_BYTES];
};

/* Returns a scope without names. */
struct phone_scope phone_request_scope(const struct control_view *view);
/* Reads a key as listings show it. The result is empty if the key is invalid. */
struct msg_text phone_request_parse_key(const char *text, char buffer[OF_MAX_BYTES]);
json_t *phone_request_key_json(const char *key);

/* These read the facts of the phone in the member "phone". If they return false, the handler
 * returns *response. The second is for a handler that writes, and sets about.ask.steps. */
bool phone_request_read(struct phone_request *r, const struct control_view *view,
                        const json_t *json, json_t **response);
bool phone_request_step(struct phone_request *r, const struct control_view *view,
                        const json_t *json, json_t **response);

/* ---- for handlers that write ---- */

/* Reads the facts again, whatever the client may read. A right to change a phone is enough to learn
 * whether it exists, and whether the change has any effect. It does not reveal a label. */
void phone_request_read_all(struct phone_request *r);
/* Does the part of phone_request_step() that needs no phone. */
bool phone_request_begin_steps(const struct control_view *view, json_t **response);
/* Returns the status of the writes so far, or the node's if there were none. */
enum status phone_request_status(const struct control_view *view);
/* Gets the client's token_author(), or else the name of its Unix user. */
void phone_request_author(const struct phone_request *r, char author[PHONE_AUTHOR_SIZE]);
/* Checks the right to set and lift a manual lock. `refusal` is as for token_may(). */
bool phone_request_may_lock(const struct control_view *view, json_t **refusal);
/* Makes *write store a setting, with its time and author. */
void phone_request_setting(const struct phone_request *r, enum phone_note note,
                           struct phone_setting setting, struct phone_write *write);
/* Submits the step's write, and returns the handler's result. */
json_t *phone_request_write(const struct phone_request *r,
                            const struct msg_request *write);
/* Does the same for a write that cannot lose a race, and of which a request may need any number. */
json_t *phone_request_write_edit(const struct phone_request *r,
                                 const struct msg_request *write);
/* These read a member, and leave the result unchanged if it is absent. If they return false, the handler
 * returns *response. A time is a string, or milliseconds since 1970. */
bool phone_request_label(const struct phone_request *r, const char *member,
                         struct msg_text *label, json_t **response);
bool phone_request_past_time(const struct phone_request *r, const char *member,
                             uint64_t *ms, json_t **response);
/* Refuses in the same way a time that is a year ago, unless the request has "force". A past time with a
 * mistyped year is either that old or in the future. */
bool phone_request_check_year(const struct phone_request *r, uint64_t ms,
                              json_t **response);
/* Refuses to give the time after `ms` to `label`, for its year or if a later label would disappear. */
bool phone_request_may_backdate(const struct phone_request *r, const struct timeline *t,
                                uint64_t ms, struct msg_text label, json_t **response);
/* Returns {"status", "phone", "changed"}, with a warning unless `message` is NULL. */
json_t *phone_request_done(const struct phone_request *r, const char *warning_type,
                           const char *message);
void phone_request_add_warning(json_t *response, const char *type, const char *message);
/* Adds the warning "reprint" if the time after `ms`, whose user has changed, begins before this month. */
void phone_request_warn_of_reprint(const struct phone_request *r, uint64_t ms,
                                   json_t *response);
/* Returns an error with the status DENIED. */
json_t *phone_request_conflict(const char *type, const char *message);
/* Returns a conflict whose cause and remedy are also members, for clients that word their own
 * message. `refused` is such as "not removed". `option` overrides the refusal, and may be NULL. */
json_t *phone_request_obstacle(const char *type, const char *refused, const char *cause,
                               const char *remedy, const char *option);
/* Returns the error for a phone that the node does not know, with a suggestion. */
json_t *phone_request_unknown(const struct phone_request *r);
/* Reads an integer or a string of one, which is how HTTP clients' options arrive. */
bool phone_request_number(const json_t *value, int64_t *number);

#endif
