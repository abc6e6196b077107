/* replica/control/phones/phone_removal.h: Decides what a removal adds to a check-out. No I/O.
 *
 * A removal is a check-out whose note has `removes`. Before that note is closed, the request deletes
 * the phone's totals other than credit, its settings and terms, and deletes or replaces its label. An
 * interrupted removal is therefore an unfinished check-out, and a retry of a finished one deletes
 * nothing. */
#ifndef REPLICA_CONTROL_PHONES_PHONE_REMOVAL_H
#define REPLICA_CONTROL_PHONES_PHONE_REMOVAL_H
#include "replica/control/phones/phone_request.h"

/* It is valid for one step of the request. */
struct phone_removal {
    const struct phone_request *request;
    struct phone_facts facts; /* all of them, whatever the client may see */
    struct msg_text label;    /* of the next user, or empty */
    struct timeline timeline;
    bool is_listed;
    /* Settings ignore case, so they may be those of another phone. */
    bool shares_settings;
};

/* If it returns false, the handler returns *response. The caller frees timeline.mark in any case. */
bool phone_removal_read(struct phone_removal *removal, const struct phone_request *r,
                        json_t **response);

/* Checks the rights for every deletion. `refusal` is as for token_may(), but not NULL. */
bool phone_removal_is_authorized(const struct phone_removal *removal, json_t **refusal);
/* Checks the same rights for the undo of the phone's removal, which restores its label and settings. */
bool phone_removal_may_undo(const struct phone_request *r, json_t **refusal);
/* Returns false, and sets *refusal, unless the phone can be removed now. `billed` is the quota of
 * its check-out, and left_ms as in struct stay_note. */
bool phone_removal_is_possible(const struct phone_removal *removal,
                               const struct stay_quota *billed, uint64_t left_ms,
                               json_t **refusal);

/* Sets *write to the phone's stay note, in which the user of its last removal has left at left_ms. Returns
 * false if the note is too full for that. */
bool phone_removal_redate(const struct phone_store *store, uint64_t left_ms,
                          struct phone_write *write);
/* Returns true if the request repeats the last removal, which is complete, with the same or an earlier time.
 * It then moves that removal: a second one would leave the first, and its settings, beyond an undo. */
bool phone_removal_moves_last(const struct phone_removal *removal, uint64_t left_ms);

/* Describes the settings that the removal will delete, as in struct stay_note. */
void phone_removal_save_settings(const struct phone_removal *removal,
                                 char text[STAY_SETTINGS_SIZE]);
/* Sets *write to the next of those settings that an unfinished undo restores. Returns false if none
 * remains. */
bool phone_removal_next_restoration(const struct phone_request *r,
                                    const struct stay_note *note,
                                    struct phone_write *write);

/* Sets *write to the next deletion that the note calls for. Returns false if none remains. */
bool phone_removal_next(const struct phone_removal *removal, const struct stay_note *note,
                        struct phone_write *write);
/* Sets *write to the next edit of the timeline that must precede a write of `note`, the stored one: it
 * stores the last removal before a new note replaces it, or restores the label while that is undone. */
bool phone_removal_next_edit(const struct phone_store *store, const struct timeline *t,
                             const struct stay_note *note, bool is_replaced,
                             struct phone_write *write);

#endif
