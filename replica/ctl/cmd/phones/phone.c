/* replica/ctl/cmd/phones/phone.c: The commands for one phone: tallyctl phone, which shows
 * why it cannot call, and tallyctl unlock. */
#include <stdio.h>
#include <string.h>

#include "common/request/key.h"
#include "replica/ctl/lib/client/component_verb_request.h"

static enum ctl_exit fetch_phone(struct ctl *ctl, json_t **phone)
{
    const char *given = ctl->cmdline->arg[0];
    char key[OF_MAX_BYTES + 1];
    const char *error = given[strspn(given, " ")] == '\0'
                            ? "expected a name or number, such as 204"
                            : key_check(key, key_unescape(given, strlen(given), key));

    *phone = NULL;
    if (error != NULL)
        return ctl_usage_error("invalid phone: %s", error);
    return ctl_request(
        ctl, json_pack("{s:s, s:o}", "do", "phone", "phone", ctl_key_to_json(given)),
        phone);
}

/* ---- tallyctl phone ---- */

/* These two print a member after `prefix`, unless it is null. */
static void print_time(const char *prefix, const json_t *json, const char *member)
{
    char text[CTL_TIME_SIZE];

    if (json_get_unsigned(json, member) == 0)
        return;
    ctl_format_clock(json_get_unsigned(json, member), text);
    printf("%s%.19s", prefix, text);
}

static void print_text(const char *prefix, const json_t *json, const char *member)
{
    const char *text = json_get_text(json, member, NULL);

    if (text == NULL)
        return;
    fputs(prefix, stdout);
    ctl_print_text(text, strlen(text));
}

static void print_balance(const json_t *balance)
{
    const json_int_t amount = json_get_number(balance, "amount");

    print_text("balance      ", balance, "name");
    if (json_get_true(balance, "prepaid")) {
        printf(": %s %" JSON_INTEGER_FORMAT, amount > 0 ? "owes" : "a credit of",
               amount > 0 ? amount : -amount);
        return;
    }
    if (strcmp(json_get_text(balance, "period", ""), "none") != 0)
        print_text(" ", balance, "period");
    printf(": used %" JSON_INTEGER_FORMAT, amount);
    if (json_is_integer(json_object_get(balance, "max")))
        printf(" of %" JSON_INTEGER_FORMAT, json_get_number(balance, "max"));
    print_time(", until ", balance, "ends_ms");
}

static void print_call(const json_t *call)
{
    print_text("call         ", call, "name");
    print_time(": since ", call, "since_ms");
    print_text(", ", call, "channel");
}

static void print_refusal(const json_t *refusal)
{
    print_time("refused      ", refusal, "time_ms");
    print_text("  ", refusal, "message");
    print_text(", entry ", refusal, "entry");
    print_text(", dialed ", refusal, "number");
}

static void print_lines(const json_t *list, void (*print)(const json_t *item))
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        print(json_array_get(list, i));
        putchar('\n');
    }
}

static void print_phone(const struct ctl *ctl, const json_t *phone)
{
    const json_t *refusals = json_object_get(phone, "refusals");

    ctl_print_key(json_get_text(phone, "phone", ""));
    printf(": %s\n", json_get_text(phone, "summary", ""));
    print_lines(json_object_get(phone, "balances"), print_balance);
    if (!ctl->node.running) {
        puts("refusals     unknown, because the node is not running");
        return;
    }
    print_lines(json_object_get(phone, "calls"), print_call);
    printf("refusals     %zu at this node", json_array_size(refusals));
    print_time(", since ", phone, "refusals_since_ms");
    putchar('\n');
    print_lines(refusals, print_refusal);
}

static enum ctl_exit phone_run(struct ctl *ctl)
{
    json_t *phone;
    const enum ctl_exit code = fetch_phone(ctl, &phone);

    if (code == CTL_OK && ctl->json)
        ctl_print_json(phone);
    else if (code == CTL_OK)
        print_phone(ctl, phone);
    json_decref(phone);
    return code;
}

const struct ctl_command ctl_phone_command = {
    .name = "phone",
    .args = "PHONE",
    .min_args = 1,
    .max_args = 1,
    .summary = "show a phone's balances, calls and refusals",
    .description =
        "Each node remembers only the calls that it has refused, until it restarts.\n\n"
        "Example: find out why 204 cannot call out\n"
        "  tallyctl phone 204\n",
    .run = phone_run,
};

/* ---- tallyctl unlock ---- */

static enum ctl_exit lift_lock(struct ctl *ctl, const json_t *lock)
{
    json_t *response = NULL;
    const enum ctl_exit code = ctl_request(
        ctl,
        json_pack("{s:s, s:O, s:o}", "do", "reset", "name", json_object_get(lock, "name"),
                  "of", ctl_key_to_json(ctl->cmdline->arg[0])),
        &response);

    if (code == CTL_OK && ctl->json) {
        ctl_print_json_new(json_pack("{s:o, s:O}", "phone",
                                     ctl_key_to_json(ctl->cmdline->arg[0]), "status",
                                     json_object_get(response, "status")));
    } else if (code == CTL_OK) {
        ctl_print_key(ctl->cmdline->arg[0]);
        printf(" is unlocked (%s)\n", json_get_text(response, "status", ""));
    }
    json_decref(response);
    return code;
}

static enum ctl_exit unlock_run(struct ctl *ctl)
{
    json_t *phone;
    enum ctl_exit code;

    if (!ctl->node.running) {
        ctl_complain("the node is not running: nothing was changed");
        return CTL_UNREACHABLE;
    }
    code = fetch_phone(ctl, &phone);
    if (code == CTL_OK && json_is_object(json_object_get(phone, "lock"))) {
        code = lift_lock(ctl, json_object_get(phone, "lock"));
    } else if (code == CTL_OK) {
        ctl_complain("%s is not locked, so nothing was changed: see tallyctl locks",
                     ctl->cmdline->arg[0]);
        code = CTL_FAILED;
    }
    json_decref(phone);
    return code;
}

const struct ctl_command ctl_unlock_command = {
    .name = "unlock",
    .args = "PHONE",
    .min_args = 1,
    .max_args = 1,
    .summary = "lift a phone's toll fraud lock",
    .description =
        "First change the phone's password and remove its forwards. Unlocking also clears\n"
        "the calls that caused the lock.\n\n"
        "Example:\n"
        "  tallyctl unlock 204\n",
    .run = unlock_run,
};
