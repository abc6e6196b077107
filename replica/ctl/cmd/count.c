/* replica/ctl/cmd/count.c: tallyctl count: the request by which any program counts (replica/control/control.h), for scripts. */
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "common/base/id.h"
#include "common/request/verb.h"
#include "replica/ctl/lib/ctl.h"

/* tallyctl waits for CTL_REPLY_MS: the node is to have said by then that it cannot be known yet. */
enum { WAIT_MS = CTL_REPLY_MS - 1000 };

struct wanted {
    struct verb_given given;
    const char *counter, *id;
    int32_t by;
    int64_t max; /* 0: any total will do */
};

/* The node refuses what makes no sense, too, but knows nothing of --by and the like. */
static enum ctl_exit read_words(const struct ctl_words *words, struct wanted *wanted)
{
    struct verb_given *given = &wanted->given;
    char error[VERB_ERROR_SIZE];
    struct msg_request request;

    *wanted = (struct wanted){.counter = words->arg[0], .id = words->option[CTL_OPT_ID]};
    given->name =
        (struct voter_text){.at = wanted->counter, .len = strlen(wanted->counter)};
    for (enum verb_option o = 0; o < VERB_OPTIONS; o++) {
        const char *text = ctl_words_named(words, verb_options[o].name);

        if (text != NULL)
            given->option[o] =
                (struct voter_text){.at = text, .len = strlen(text), .from = VOTER_GIVEN};
    }
    if (!verb_read(&verb_rows[VERB_COUNT], IN_CTL, given, &request, error))
        return ctl_usage("%s", error);
    wanted->by = request.amount;
    wanted->max = request.max;
    return CTL_FINE;
}

/* NULL: a text is no UTF-8. */
static json_t *request_of(const struct wanted *wanted)
{
    json_t *request =
        json_pack("{s:s, s:s, s:s, s:i, s:i}", "do", "count", "counter", wanted->counter,
                  "id", wanted->id, "by", (int)wanted->by, "wait", WAIT_MS);

    if (wanted->max > 0)
        json_object_set_new(request, "max", json_integer(wanted->max));
    for (enum verb_option o = 0; o < VERB_OPTIONS && request != NULL; o++) {
        const struct voter_text *text = &wanted->given.option[o];

        if (text->at == NULL || verb_options[o].is_number ||
            json_object_set_new(request, verb_options[o].name, json_string(text->at)) ==
                0)
            continue;
        json_decref(request);
        return NULL;
    }
    return request;
}

static void print_json(const struct wanted *wanted, const json_t *reply,
                       const char *status)
{
    json_t *json = json_pack("{s:s, s:i, s:s}", "name", wanted->counter, "amount",
                             (int)wanted->by, "id", wanted->id);

    json_object_update(json, (json_t *)reply);
    json_object_set_new(json, "status", json_string(status));
    json_object_del(json, "error"); /* It goes to standard error. */
    ctl_print_json_new(json);
}

/* reply: NULL if none came. */
static enum ctl_exit tell(const struct ctl *ctl, const struct wanted *wanted,
                          const json_t *reply)
{
    const char *unknown = status_name(STATUS_UNKNOWN);
    const char *error = json_get_text(reply, "error", NULL);
    const char *status = json_get_text(reply, "status", error == NULL ? unknown : "");

    if (ctl->json && *status != '\0')
        print_json(wanted, reply, status);
    if (strcmp(status, unknown) == 0) {
        ctl_complain(
            "the node did not say whether it counted this. Run the same command again "
            "with --id %s: it counts at most once",
            wanted->id);
        return CTL_UNREACHABLE;
    }
    if (error != NULL) {
        ctl_complain("%s", error);
        return CTL_NOT_FINE;
    }
    if (!ctl->json)
        printf("%" JSON_INTEGER_FORMAT "\n", json_get_number(reply, "number"));
    return CTL_FINE;
}

/* Ask the node, and tell what came of it. The request is freed. */
static enum ctl_exit ask(struct ctl *ctl, const struct wanted *wanted, json_t *request)
{
    json_t *reply;
    enum err err = ctl_get_reply(&ctl->node, request, &reply);
    enum ctl_exit code;

    if (err != ERR_OK && !ctl->node.unsure) {
        ctl_node_complain(&ctl->node, err, "nothing was counted: ");
        return CTL_UNREACHABLE;
    }
    if (err != ERR_OK)
        ctl_node_complain(&ctl->node, err, "");
    code = tell(ctl, wanted, reply);
    json_decref(reply);
    return code;
}

static enum ctl_exit count_run(struct ctl *ctl)
{
    char made[ID_HEX + 1];
    struct wanted wanted;
    enum ctl_exit code = read_words(ctl->words, &wanted);
    json_t *request;
    struct id id;

    if (code != CTL_FINE)
        return code;
    if (!ctl->node.running) {
        ctl_complain("the node does not run: only a running node counts");
        return CTL_UNREACHABLE;
    }
    if (wanted.id == NULL) {
        randombytes_buf(&id, sizeof id);
        id_format(&id, made);
        wanted.id = made;
    }
    request = request_of(&wanted);
    if (request == NULL)
        return ctl_usage("--id, --tag, --once: expected texts in UTF-8");
    return ask(ctl, &wanted, request);
}

const struct ctl_command ctl_count_command = {
    .name = "count",
    .asks = true,
    .args = "NAME",
    .least = 1,
    .most = 1,
    .line = "count, as a call does, and print the number",
    .text =
        "For scripts. The number is on disk when it is printed. With an --id, such as an\n"
        "order's number, a repeat counts once and prints the first number; id= of a call\n"
        "means the same. Only a running node counts. PROGRAMS.md tells how programs ask\n"
        "without tallyctl.\n"
        "\n"
        "Example:\n"
        "  tallyctl count tickets --id order-1042\n"
        "Example: a vote by letter, of somebody who may call, too\n"
        "  tallyctl count song-2 --once '+49 30 123456' --vote final\n",
    .for_group = true,
    .run = count_run,
};
