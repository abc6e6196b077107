/* replica/ctl/cmd/cluster/merge/merge_writer.h: Sends the contents of a former log to the running node
 * in batches, numbers them for the cursor (common/request/carry_msg.h), and shows the progress.
 *
 * The first failure is printed and sets `failed`. Nothing is sent after that. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_WRITER_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_WRITER_H
#include "common/rules/phone_notes.h"
#include "replica/ctl/cmd/cluster/merge/merge_rename.h"
#include "replica/ctl/lib/client/batch.h"

enum { MERGE_BATCH_MAX = 512 };

/* Zero-initialize it, and set the first two members. */
struct merge_writer {
    struct former_log *log;
    const json_t *status; /* of the running node */
    struct merge_rename rename;
    bool failed;
    uint64_t item;   /* the number of the last item that was visited */
    uint64_t cursor; /* the cursor's value once the batch has been sent */
    struct {
        const char *what;
        uint64_t first, items, shown_ms;
    } stage;
    size_t count;
    struct ctl_batch_item batch[MERGE_BATCH_MAX];
    struct {
        char of[OF_MAX_BYTES], text[TEXT_MAX_BYTES];
    } storage[MERGE_BATCH_MAX];
};

/* ---- requests ---- */

/* Adds a request with a random id and copies of the texts. A full batch is sent first. */
struct msg_request *merge_writer_queue(struct merge_writer *w, uint8_t verb,
                                       struct msg_text name, struct msg_text of,
                                       struct msg_text text);
/* Lets the request find its key under any spelling that the cluster has. */
void merge_writer_match_spellings(const struct merge_writer *w,
                                  struct msg_request *request);
/* Sends the batch, whose responses stay valid until the next request. Returns !w->failed. */
bool merge_writer_flush(struct merge_writer *w);

/* These read and write one note at once. A note that does not exist has the value "". */
void merge_writer_recall(struct merge_writer *w, const char *name, const char *of,
                         char value[PHONE_NOTE_SIZE]);
void merge_writer_remember(struct merge_writer *w, const char *name, const char *of,
                           const char *value);

/* ---- numbered items ---- */

void merge_writer_read_cursor(struct merge_writer *w);
/* Announces the next `items` items, unless all of them have been carried. */
void merge_writer_begin_stage(struct merge_writer *w, const char *what, uint64_t items);
/* Numbers the next item, and returns true if it has yet to be carried. Every run must visit the
 * same items, whatever the clock says and the cluster holds. */
bool merge_writer_next_is_due(struct merge_writer *w);
/* Queues a quota record as the current item. */
struct msg_request *merge_writer_carry(struct merge_writer *w, struct msg_text name,
                                       struct msg_text of, struct msg_text record);
/* Sends the batch, and then moves the cursor to the current item. */
void merge_writer_commit(struct merge_writer *w);
void merge_writer_delete_cursor(struct merge_writer *w);

#endif
