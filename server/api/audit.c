#include "server/api/audit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/text/quantity.h"
#include "replica/output/json_get.h"

/* Bytes of keys in one line. This fits any one key, and leaves space for the rest. */
enum { KEYS_SIZE = 640 };

enum change {
    NO_CHANGE,
    REMEMBER,
    FORGET,
    RESET,
    CORRECT,
    CLOSE,
    PRICE,
    UNDO_PRICE,
    LOCK,
    UNLOCK,
    ALLOWANCE,
    DEFAULT_ALLOWANCE,
    CREDIT,
    CHECK_OUT,
    UNDO_CHECK_OUT,
    REMOVE_PHONE,
    CORRECT_LABEL,
    ADD_CALL,
    CORRECT_CALL,
    UNDO_CALL,
    CHANGES
};
static const char *const change_names[CHANGES] = {[REMEMBER] = "remember",
                                                  [FORGET] = "forget",
                                                  [RESET] = "reset quota",
                                                  [CORRECT] = "correct",
                                                  [CLOSE] = "close",
                                                  [PRICE] = "price",
                                                  [UNDO_PRICE] = "undo-price",
                                                  [LOCK] = "lock",
                                                  [UNLOCK] = "unlock",
                                                  [ALLOWANCE] = "allowance",
                                                  [DEFAULT_ALLOWANCE] =
                                                      "default-allowance",
                                                  [CREDIT] = "credit",
                                                  [CHECK_OUT] = "check-out",
                                                  [UNDO_CHECK_OUT] = "undo-check-out",
                                                  [REMOVE_PHONE] = "remove-phone",
                                                  [CORRECT_LABEL] = "correct-label",
                                                  [ADD_CALL] = "add-call",
                                                  [CORRECT_CALL] = "correct-call",
                                                  [UNDO_CALL] = "undo-call"};

enum outcome { NOT_DONE, DONE, NOT_FOUND, UNKNOWN, OUTCOMES };
static const char *const outcome_notes[OUTCOMES] = {
    [DONE] = "", [NOT_FOUND] = " (nothing found)", [UNKNOWN] = " (outcome unknown)"};

/* The calls of one request that have the same kind of change and the same outcome. */
struct line {
    const char *name;
    size_t count, listed; /* calls, and those of them that are in `keys` */
    bool has_key;
    char keys[KEYS_SIZE];
};

static enum change change_of(const json_t *call)
{
    const char *verb = json_get_text(call, "do", "");

    if (json_get_true(call, "preview"))
        return NO_CHANGE;
    if (strcmp(verb, "remember") == 0)
        return json_get_text(call, "value", "")[0] != '\0' ? REMEMBER : FORGET;
    for (enum change change = FORGET; change < CHANGES; change++)
        if (strcmp(verb, change_names[change]) == 0)
            return change;
    return strcmp(verb, "reset") == 0 ? RESET : NO_CHANGE;
}

static enum outcome outcome_of(const json_t *result)
{
    if (json_is_null(result) ||
        strcmp(json_get_text(result, "status", ""), "UNKNOWN") == 0)
        return UNKNOWN;
    if (!json_is_object(result) || json_object_get(result, "error") != NULL)
        return NOT_DONE;
    /* A response with "log" only asks the history process for a review or a plan. */
    if (json_is_false(json_object_get(result, "changed")) ||
        json_object_get(result, "log") != NULL)
        return NOT_DONE;
    return json_is_false(json_object_get(result, "found")) ? NOT_FOUND : DONE;
}

static const char *key_member(enum change change)
{
    return change >= CORRECT_CALL ? "key"
           : change >= LOCK       ? "phone"
           : change >= PRICE      ? "route"
                                  : "of";
}

/* A key is written as a JSON string in ASCII, so that it can neither imitate the rest of
 * a line nor control a terminal. */
static void add_call(struct line *line, const json_t *call)
{
    const json_t *caller = json_object_get(call, "caller");
    const json_t *of =
        caller != NULL ? caller : json_object_get(call, key_member(change_of(call)));
    const size_t used = strlen(line->keys);
    char *key = of != NULL ? json_dumps(of, JSON_ENCODE_ANY | JSON_ENSURE_ASCII)
                           : strdup("no key");

    line->name = json_get_text(call, "name", NULL);
    line->has_key = line->has_key || of != NULL;
    if (key != NULL && used + strlen(", ") + strlen(key) < KEYS_SIZE) {
        snprintf(line->keys + used, KEYS_SIZE - used, "%s%s", used > 0 ? ", " : "", key);
        line->listed++;
    }
    line->count++;
    free(key);
}

static void write_line(const struct line *line, const char *author, const char *address,
                       enum change change, enum outcome outcome)
{
    const char *name = line->name != NULL ? line->name : "";
    char more[LOG_MORE_SIZE] = "";

    if (line->listed < line->count)
        snprintf(more, sizeof more, " and %zu more", line->count - line->listed);
    /* If its response was lost, nothing has validated the name. */
    if (line->name != NULL && !name_valid(name, strlen(name)))
        name = "(invalid name)";
    log_info("token %s from %s: %s%s%s%s%s%s%s", author, address, change_names[change],
             *name != '\0' ? " " : "", name, line->has_key ? " of " : "",
             line->has_key ? line->keys : "", line->has_key ? more : "",
             outcome_notes[outcome]);
}

void api_audit(const struct api_request *request, const json_t *results,
               const struct conf *conf, const char *address)
{
    const struct conf_token *token;
    char author[CONF_TOKEN_NAME_MAX + sizeof "/" + API_USER_MAX];

    if (change_of(json_array_get(request->calls, 0)) == NO_CHANGE)
        return;
    token = conf_token_find(&conf->tokens, request->secret);
    /* During a reload, the state process may accept a token that is new to us. */
    snprintf(author, sizeof author, "%s%s%s", token != NULL ? token->name : "(unknown)",
             request->user[0] != '\0' ? "/" : "", request->user);
    for (enum change change = REMEMBER; change < CHANGES; change++) {
        for (enum outcome outcome = DONE; outcome < OUTCOMES; outcome++) {
            struct line line = {.count = 0};
            const json_t *call;
            size_t i;

            json_array_foreach(request->calls, i, call)
            {
                if (change_of(call) == change &&
                    outcome_of(json_array_get(results, i)) == outcome)
                    add_call(&line, call);
            }
            /* Erasure cannot reach the journal. */
            if (line.has_key && conf->erase_history) {
                snprintf(line.keys, sizeof line.keys, "%zu key%s", line.count,
                         quantity_plural(line.count));
                line.listed = line.count;
            }
            if (line.count > 0)
                write_line(&line, author, address, change, outcome);
        }
    }
}
