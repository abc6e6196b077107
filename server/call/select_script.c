#include "server/call/select_script.h"

#include <stdio.h>
#include <string.h>

#include "common/request/warning.h"
#include "common/script/call_inputs.h"
#include "common/script/misspelled_args.h"
#include "server/call/internal_request.h"
#include "server/call/interpolate.h"
#include "server/call/last_error_text.h"
#include "server/call/limit_step.h"

enum err select_script_refused(struct call *call)
{
    call->script = script_refused(call->scripts);
    limit_step_free(call->limit);
    call->limit = NULL;
    internal_request_end(call);
    call->step = 0;
    call->on_error = false;
    call->refused = call->failed = true;
    call->status = call_error_status(call);
    call->error_to_console = false;
    call->error_to_log = true;
    return interpolate_init_variables(call, NULL);
}

/* Returns true if the text will be a valid counter name once time codes such as %Y are
 * expanded. */
static bool is_valid_name_template(const struct agi_text *text)
{
    char name[NAME_MAX_BYTES];
    size_t len = 0;

    if (text->len > sizeof name)
        return false;
    for (size_t i = 0; i < text->len; i++) {
        bool is_time_code =
            text->at[i] == '%' && i + 1 < text->len && script_time_code(text->at[i + 1]);

        name[len] = text->at[i];
        if (is_time_code) {
            name[len] = '0';
            i++;
        }
        len++;
    }
    return name_valid(name, len);
}

/* Parses the URL path, SCRIPT or SCRIPT/COUNTER. Returns false, with ${error} set, if the
 * script does not exist or the counter name is invalid. */
static bool parse_path(struct call *call, const struct agi_text *path)
{
    const char *slash = path->len > 0 ? memchr(path->at, '/', path->len) : NULL;
    struct agi_text name = *path, counter = {0};

    if (path->len == 0)
        name = (struct agi_text){call->limits->default_script,
                                 strlen(call->limits->default_script)};
    if (slash != NULL) {
        name.len = (size_t)(slash - path->at);
        counter = (struct agi_text){slash + 1, path->len - name.len - 1};
    }
    call->script = script_find(call->scripts, name.at, name.len);
    if (call->script == NULL) {
        call_error_set(call, "there is no script '%.*s'", CALL_ERROR_QUOTE(&name));
        return false;
    }
    if (counter.len > 0 && !is_valid_name_template(&counter)) {
        call_error_set(call, "'%.*s' is not a valid counter name",
                       CALL_ERROR_QUOTE(&counter));
        return false;
    }
    call->counter_len = (uint8_t)counter.len;
    if (counter.len > 0)
        memcpy(call->counter, counter.at, counter.len);
    return true;
}

/* Loads and checks the environment values and arguments that the script uses.
 * Errors: ERR_MALFORMED, with ${error} set; ERR_MEMORY */
static enum err load_arguments(struct call *call, const struct agi_env *env)
{
    struct misspelled_arg misspelled;
    const struct agi_text *injected =
        misspelled_args_find_injected(env, call->script, call->counter_len > 0);
    enum err err;

    call->read_is_suspect = injected != NULL && strcmp(call->script->name, "get") == 0 &&
                            !argument_injects_key(env);
    if (injected != NULL && !call->read_is_suspect)
        return interpolate_injection_error(call, injected);
    err = interpolate_init_variables(call, env);
    if (err == ERR_OK)
        err = step_args_read_arguments(call, env);
    if (err == ERR_OK && !limit_step_begin(call, env))
        err = ERR_MEMORY;
    if (err != ERR_OK)
        return err;
    if (misspelled_args_find(env, call->script, call->counter_len > 0, &misspelled)) {
        call_error_set(call, "unknown argument '%.*s': did you mean %s=?",
                       CALL_ERROR_QUOTE(&misspelled.argument), misspelled.suggestion);
        return ERR_MALFORMED;
    }
    if (call->origin != NULL)
        script_warn_of_inputs(call->script, env, call->counter_len > 0, call->origin);
    return ERR_OK;
}

/* Returns true if the path is that of a watcher, and sets *tag to the rest of it. */
static bool is_watcher_path(const struct agi_text *path, struct agi_text *tag)
{
    const size_t len = sizeof WATCHER_PATH - 1;

    if (path->len < len || memcmp(path->at, WATCHER_PATH, len) != 0)
        return false;
    *tag = (struct agi_text){path->at + len, path->len - len};
    return true;
}

const struct script select_script_watcher = {.name = "@watch"};

static enum err select_watcher(struct call *call, const struct agi_env *env,
                               const struct agi_text *tag)
{
    const enum err err = limit_step_begin_watcher(call, env, tag);

    call->script = &select_script_watcher;
    if (err == ERR_MALFORMED)
        call_error_set(call, "only Tally itself starts a watcher");
    return err;
}

/* Sets call->origin, or leaves it NULL if out of memory. */
static void record_origin(struct call *call, const struct agi_env *env,
                          const struct agi_text *variant)
{
    const struct agi_text *value = env->value;
    struct agi_text script = value[AGI_NETWORK_SCRIPT];
    /* The counter that may follow the script's name can differ from call to call. */
    const char *slash = script.len > 0 ? memchr(script.at, '/', script.len) : NULL;

    if (slash != NULL)
        script.len = (size_t)(slash - script.at);
    if (asprintf(&call->origin, "script '%.*s' in context [%.*s] at priority %.*s%c%.*s",
                 CALL_ERROR_QUOTE(&script), CALL_ERROR_QUOTE(&value[AGI_CONTEXT]),
                 CALL_ERROR_QUOTE(&value[AGI_PRIORITY]), '\0',
                 CALL_ERROR_QUOTE(variant)) < 0)
        call->origin = NULL;
}

/* The status may be DENIED, which does not mark the dialplan line as failing, so this also
 * raises a warning. */
static void report_incomplete(struct call *call, const char *reason)
{
    call_error_set(call, "%s", reason);
    if (call->origin != NULL)
        warning_report(WARNING_IGNORED, call->origin, strlen(call->origin), "%s", reason);
}

enum err select_script_for_call(struct call *call, const struct agi_env *env,
                                const struct agi_text *variant, const char *incomplete)
{
    const struct internal_request_type *internal = internal_request_find(env);
    enum err err = ERR_MALFORMED;
    struct agi_text tag;

    call->command_max = (uint16_t)agi_command_max(&env->value[AGI_VERSION]);
    call->say_max = agi_say_most(&env->value[AGI_LANGUAGE]);
    call->env_is_complete = agi_env_is_complete(env);
    call->caller_at_fault = env->forged;
    record_origin(call, env, variant);
    if (env->forged)
        call_error_set(call,
                       "the AGI environment is out of order: a value contains a newline");
    else if (incomplete != NULL)
        report_incomplete(call, incomplete);
    else if (is_watcher_path(&env->value[AGI_NETWORK_SCRIPT], &tag))
        err = select_watcher(call, env, &tag);
    else if (internal != NULL)
        err = internal_request_begin(call, internal, env);
    else if (parse_path(call, &env->value[AGI_NETWORK_SCRIPT]))
        err = load_arguments(call, env);
    /* Dialplans let ERROR through, so a comma in a caller's name must not cause one. */
    if (err == ERR_MALFORMED &&
        (incomplete != NULL ? argument_caller_data_has_separator(env)
                            : argument_list_is_split_by_caller(env)))
        call->caller_at_fault = true;
    return err == ERR_MALFORMED ? select_script_refused(call) : err;
}
