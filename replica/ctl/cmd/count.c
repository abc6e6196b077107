/* replica/ctl/cmd/count.c: The command tallyctl count, which lets shell scripts send the
 * same "count" request as API clients (replica/control/control.h). */
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "common/base/id.h"
#include "common/request/verb.h"
#include "replica/ctl/lib/client/component_verb_request.h"
#include "replica/ctl/lib/ctl.h"

struct count_args {
    const char *counter, *id;
    int32_t by;
};

static void print_json(const struct count_args *args, const json_t *response,
                       const char *status)
{
    json_t *json = json_pack("{s:s, s:i, s:s}", "name", args->counter, "amount",
                             (int)args->by, "id", args->id);

    json_object_update(json, (json_t *)response);
    json_object_del(json, "code");
    json_object_del(json, "type");
    json_object_set_new(json, "status", json_string(status));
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
    const struct verb_spec *verb = &verb_specs[VERB_COUNT];
    struct count_args args = {.counter = ctl->cmdline->arg[0],
                              .id = ctl->cmdline->option[CTL_OPT_ID]};
    struct verb_args given = {0};
    struct msg_request parsed;
    enum ctl_exit code =
        ctl_component_parse_options(ctl, verb, args.counter, &given, &parsed);
    char random_id[ID_HEX + 1];
    json_t *request;
    struct id id;

    if (code != CTL_OK)
        return code;
    if (!ctl->node.running) {
        ctl_complain("cannot count: the node is not running");
        return CTL_UNREACHABLE;
    }
    if (args.id == NULL) {
        randombytes_buf(&id, sizeof id);
        id_format(&id, random_id);
        args.id = random_id;
        given.option[VERB_OPTION_ID] =
            (struct voter_text){.at = random_id, .len = ID_HEX};
    }
    args.by = parsed.amount;
    request = ctl_component_to_json(verb, &given);
    if (request == NULL)
        return ctl_component_reject_encoding(&given);
    return submit(ctl, &args, request);
}

const struct ctl_command ctl_count_command = {
    .name = "count",
    .has_verb_options = true,
    .args = "NAME",
    .min_args = 1,
    .max_args = 1,
    .summary = "increment a counter and print the number",
    .description =
        "For scripts. The number is synced to disk before it is printed. --id, such "
        "as an\n"
        "order number, is an idempotency key, like id= in a call: a retry prints the\n"
        "original number. A quota remembers the id for ten minutes, and a counter for\n"
        "262,144 counts or, with etcd, a day. Needs a running node. For the API, see\n"
        "client-api.md.\n\n"
        "Example:\n"
        "  tallyctl count tickets --id order-1042\n"
        "Example: a postal vote from a voter who might also call\n"
        "  tallyctl count song-2 --once '+49 30 123456' --vote final\n",
    .option = {{CTL_OPT_FOR, "a quota that resets after this long, such as 24h"}},
    .allows_api_socket = true,
    .run = count_run,
};
