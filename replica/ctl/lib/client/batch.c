#include "replica/ctl/lib/client/batch.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/ipc/dial.h"
#include "common/ipc/ipc.h"

struct asking {
    struct dial dial;
    struct asked *list;
    size_t count, answered;
    bool welcome; /* position is what the state process said last */
    struct position position;
    bool sent; /* they may have been done */
    bool other_version;
};

static enum err send_hello(struct asking *a, uint64_t end_ms)
{
    uint8_t bytes[MSG_HEADER_SIZE + MSG_HELLO_SIZE];
    struct writer w = writer_of(bytes, sizeof bytes);

    msg_begin(&w, MSG_HELLO);
    msg_put_hello(&w);
    msg_end(&w, 1);
    return dial_send(&a->dial, bytes, w.len, end_ms);
}

/* Send all that has no answer. What had been heard when it was sent first is what every repeat says, too. */
static enum err send_asks(struct asking *a, uint64_t end_ms)
{
    const size_t size = MSG_HEADER_SIZE + (a->count - a->answered) * MSG_ITEM_MAX;
    uint8_t *bytes = malloc(size);
    struct writer w = writer_of(bytes, size);
    enum err err;

    if (bytes == NULL)
        return ERR_MEMORY;
    msg_begin(&w, MSG_REQUEST);
    for (size_t i = 0; i < a->count; i++) {
        struct msg_request *request = &a->list[i].request;

        if (a->list[i].answered)
            continue;
        if (!a->sent)
            request->heard = a->position;
        request->resent = a->sent;
        msg_put_request(&w, request);
    }
    msg_end(&w, (unsigned)(a->count - a->answered));
    a->sent = true; /* Even if this fails, all may have gone. */
    err = dial_send(&a->dial, bytes, w.len, end_ms);
    free(bytes);
    return err;
}

/* Their questions have numbers one after another. */
static void take_one(struct asking *a, const struct msg_response *response)
{
    const uint64_t i = response->correlation_id - a->list[0].request.correlation_id;

    if (i >= a->count || a->list[i].answered)
        return;
    a->list[i].response = *response;
    if (response->text.len > 0)
        memcpy(a->list[i].text, response->text.bytes, response->text.len);
    a->list[i].response.text.bytes = a->list[i].text;
    a->list[i].answered = true;
    a->answered++;
}

static void take_item(struct asking *a, enum msg_type type, struct reader *r)
{
    struct msg_response response;
    enum err err;

    switch (type) {
    case MSG_WELCOME:
        err = msg_read_welcome(r, &a->position);
        a->welcome = a->welcome || err == ERR_OK;
        a->other_version = err == ERR_VERSION;
        break;
    case MSG_POSITION:
        r->bad = msg_read_position(r, &a->position) != ERR_OK;
        break;
    case MSG_RESPONSE:
        r->bad = msg_read_response(r, &response) != ERR_OK;
        if (!r->bad)
            take_one(a, &response);
        break;
    default:
        r->bad = true;
        break;
    }
}

static void take(struct asking *a, const void *bytes, size_t len)
{
    struct reader r = reader_of(bytes, len);
    enum msg_type type;
    unsigned items;

    while (r.left > 0 && !r.bad && msg_read_header(&r, &type, &items) == ERR_OK)
        for (unsigned i = 0; i < items && !r.bad; i++)
            take_item(a, type, &r);
}

/* Wait for one message, until end_ms at most. */
static enum err take_answer(struct asking *a, uint64_t end_ms)
{
    const uint8_t *bytes;
    size_t len;
    enum err err = dial_receive(&a->dial, &bytes, &len, end_ms);

    if (err == ERR_OK)
        take(a, bytes, len);
    return err;
}

/* Say hello, then ask. An answer may take as long as other nodes and etcd are waited for. */
static enum err converse(struct asking *a, uint64_t end_ms)
{
    enum err err = dial_connect(&a->dial, end_ms);

    a->welcome = false;
    if (err == ERR_OK)
        err = send_hello(a, end_ms);
    while (err == ERR_OK && !a->welcome && !a->other_version)
        err = take_answer(a, end_ms);
    if (err == ERR_OK && !a->other_version)
        err = send_asks(a, end_ms);
    while (err == ERR_OK && a->answered < a->count && !a->other_version)
        err = take_answer(a, end_ms);
    return err;
}

/* Ask again if the state process was restarted meanwhile. */
static enum err ask(struct asking *a)
{
    uint64_t end_ms = clock_mono_ms() + CTL_REPLY_MS;
    enum err err = dial_init(&a->dial, IPC_WORKERS_PATH, SP_PAIR0, MSG_MAX, MSG_MAX);

    if (err == ERR_OK) {
        do
            err = converse(a, end_ms);
        while (err == ERR_NOT_FOUND);
    }
    dial_free(&a->dial);
    return err;
}

enum ctl_exit ctl_ask_many(struct asked *list, size_t count)
{
    struct asking asking = {.list = list, .count = count};
    enum err err;

    for (size_t i = 0; i < count; i++) {
        list[i].request.correlation_id = list[0].request.correlation_id + i;
        list[i].response = (struct msg_response){.status = STATUS_UNKNOWN};
        list[i].answered = false;
    }
    err = ask(&asking);
    if (asking.sent)
        return CTL_FINE;
    if (asking.other_version)
        ctl_complain("tallyd is of another version than tallyctl: restart tallyd");
    else
        ctl_complain("tallyd runs, but its state process does not answer: %s",
                     ctl_node_why(err));
    return CTL_UNREACHABLE;
}
