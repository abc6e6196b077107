/* replica/ctl/cmd/count.c: The command tallyctl count, which lets shell scripts send the
 * same "count" request as API clients (replica/control/control.h). */
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "common/base/id.h"
#include "common/request/verb.h"
#include "replica/ctl/lib/ctl.h"

/* How long the node may wait before it responds with status UNKNOWN. Shorter than
 * tallyctl's own timeout, so that this response still arrives. */
enum { NODE_WAIT_MS = CTL_TIMEOUT_MS - 1000 };

struct count_args {
    struct verb_args given;
    const char *counter, *id;
    int32_t by;
    int64_t max; /* upper limit for the counter's total; 0 or less if there is none */
};

/* The node validates requests too, but its error messages cannot name command-line
 * options such as --by. */
static enum ctl_exit parse_args(const struct ctl_cmdline *cmdline,
                                struct count_args *args)
{
    struct verb_args *given = &args->given;
    char error[VERB_ERROR_SIZE];
    struct msg_request request;

    *args = (struct count_args){.counter = cmdline->arg[0],
                                .id = cmdline->option[CTL_OPT_ID]};
    given->name = (struct voter_text){.at = args->counter, .len = strlen(args->counter)};
    for (enum verb_option o = 0; o < VERB_OPTIONS; o++) {
        const char *text = ctl_cmdline_option(cmdline, verb_options[o].name);

        if (text != NULL)
            given->option[o] = (struct voter_text){
                .at = text, .len = strlen(text), .from = VOTER_FROM_USER};
    }
    if (!verb_parse_request(&verb_specs[VERB_COUNT], VERB_IN_CTL, given, &request, error))
        return ctl_usage_error("%s", error);
    args->by = request.amount;
    args->max = request.max;
    return CTL_OK;
}

/* Builds the JSON request. Returns NULL if a string is not valid UTF-8. */
static json_t *make_request(const struct count_args *args)
{
    json_t *request =
        json_pack("{s:s, s:s, s:s, s:i, s:i}", "do", "count", "counter", args->counter,
                  "id", args->id, "by", (int)args->by, "wait", NODE_WAIT_MS);

    if (args->max > 0)
        json_object_set_new(request, "max", json_integer(args->max));
    for (enum verb_option o = 0; o < VERB_OPTIONS && request != NULL; o++) {
        const struct voter_text *text = &args->given.option[o];

        if (text->at == NULL || verb_options[o].is_number ||
            json_object_set_new(request, verb_options[o].name, json_string(text->at)) ==
                0)
            continue;
        json_decref(request);
        return NULL;
    }
    return request;
}

static void print_json(const struct count_args *args, const json_t *response,
                       const char *status)
{
    json_t *json = json_pack("{s:s, s:i, s:s}", "name", args->counter, "amount",
                             (int)args->by, "id", args->id);

    json_object_update(json, (json_t *)response);
    json_object_set_new(json, "status", json_string(status));
    /* The error message goes to standard error instead. */
    json_object_del(json, "error");
    ctl_print_json_new(json);
}

/* Prints the result and returns the exit code. `response` is NULL if none arrived. */
static enum ctl_exit print_result(const struct ctl *ctl, const struct count_args *args,
                                  const json_t *response)
{
    const char *unknown = status_name(STATUS_UNKNOWN);
    const char *error = json_get_text(response, "error", NULL);
    const char *status = json_get_text(response, "status", error == NULL ? unknown : "");

    if (ctl->json && *status != '\0')
        print_json(args, response, status);
    if (strcmp(status, unknown) == 0) {
        ctl_complain(
            "the node did not say whether it counted this. Run the same command again "
            "with --id %s: it counts at most once",
            args->id);
        return CTL_UNREACHABLE;
    }
    if (error != NULL) {
        ctl_complain("%s", error);
        return CTL_FAILED;
    }
    if (!ctl->json)
        printf("%" JSON_INTEGER_FORMAT "\n", json_get_number(response, "number"));
    return CTL_OK;
}

/* Submits `request`, frees it, and prints the result. */
static enum ctl_exit submit(struct ctl *ctl, const struct count_args *args,
                            json_t *request)
{
    json_t *response;
    enum err err = ctl_node_request_raw(&ctl->node, request, &response);
    enum ctl_exit code;

    if (err != ERR_OK && !ctl->node.outcome_unknown) {
        ctl_node_print_error(&ctl->node, err, "nothing was counted: ");
        return CTL_UNREACHABLE;
    }
    if (err != ERR_OK)
        ctl_node_print_error(&ctl->node, err, "");
    code = print_result(ctl, args, response);
    json_decref(response);
    return code;
}

static enum ctl_exit count_run(struct ctl *ctl)
{
    char random_id[ID_HEX + 1];
    struct count_args args;
    enum ctl_exit code = parse_args(ctl->cmdline, &args);
    json_t *request;
    struct id id;

    if (code != CTL_OK)
        return code;
    if (!ctl->node.running) {
        ctl_complain("the node does not run: only a running node counts");
        return CTL_UNREACHABLE;
    }
    if (args.id == NULL) {
        randombytes_buf(&id, sizeof id);
        id_format(&id, random_id);
        args.id = random_id;
    }
    request = make_request(&args);
    if (request == NULL)
        return ctl_usage_error("--id, --tag, --once: expected texts in UTF-8");
    return submit(ctl, &args, request);
}

const struct ctl_command ctl_count_command = {
    .name = "count",
    .has_verb_options = true,
    .args = "NAME",
    .min_args = 1,
    .max_args = 1,
    .summary = "count, as a call does, and print the number",
    .description =
        "For scripts. The number is on disk when it is printed. With an --id, such as an\n"
        "order's number, a repeat counts once and prints the first number; id= of a call\n"
        "means the same. Only a running node counts. PROGRAMS.md tells how programs ask\n"
        "without tallyctl.\n"
        "\n"
        "Example:\n"
        "  tallyctl count tickets --id order-1042\n"
        "Example: a vote by letter, of somebody who may call, too\n"
        "  tallyctl count song-2 --once '+49 30 123456' --vote final\n",
    .allows_api_socket = true,
    .run = count_run,
};
