/* replica/ctl/cmd/count.c: The command tallyctl count, which lets shell scripts send the
 * same "count" request as API clients (replica/control/control.h). */
#include <stdio.h>
#include <string.h>

#include "common/request/verb.h"
#include "replica/ctl/lib/client/component_verb_request.h"
#include "replica/ctl/lib/ctl.h"
#include "replica/ctl/lib/operation.h"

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

/* `response` is NULL if none arrived. */
static void print_result(const struct ctl *ctl, const struct count_args *args,
                         const json_t *response)
{
    const char *unknown = status_name(STATUS_UNKNOWN);
    const char *error = json_get_text(response, "error", NULL);
    const char *status = json_get_text(response, "status", error == NULL ? unknown : "");

    if (ctl->json && *status != '\0')
        print_json(args, response, status);
    if (strcmp(status, unknown) == 0)
        ctl_die(
            CTL_UNREACHABLE,
            "the node did not say whether it counted this. Run the same command again "
            "with --id %s: it counts at most once",
            args->id);
    if (error != NULL)
        ctl_die(CTL_FAILED, "%s", error);
    if (!ctl->json)
        printf("%" JSON_INTEGER_FORMAT "\n", json_get_number(response, "number"));
}

static enum ctl_exit count_run(struct ctl *ctl)
{
    const struct verb_spec *verb = &verb_specs[VERB_COUNT];
    struct count_args args = {.counter = ctl->cmdline->arg[0],
                              .id = ctl->cmdline->option[CTL_OPT_ID]};
    json_auto_t *response = NULL;
    struct verb_args given = {0};
    struct msg_request parsed;
    char random_id[ID_HEX + 1];
    enum err err;

    ctl_component_parse_options(ctl, verb, args.counter, &given, &parsed);
    ctl_require_running(ctl, "cannot count");
    if (args.id == NULL) {
        args.id = ctl_random_id(random_id);
        given.option[VERB_OPTION_ID] = (struct voter_text){.at = args.id, .len = ID_HEX};
    }
    args.by = parsed.amount;
    err =
        ctl_node_request_raw(&ctl->node, ctl_component_to_json(verb, &given), &response);
    if (err != ERR_OK && !ctl->node.outcome_unknown) {
        ctl_node_print_error(&ctl->node, err, "nothing was counted: ");
        return CTL_UNREACHABLE;
    }
    if (err != ERR_OK)
        ctl_node_print_error(&ctl->node, err, "");
    print_result(ctl, &args, response);
    return CTL_OK;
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
