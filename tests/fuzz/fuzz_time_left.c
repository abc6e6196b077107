/* tests/fuzz/fuzz_time_left.c: Fuzzes the arguments of @left, of @report and of a meter's get, and the
 * results that the state process returns for them. The input is the arguments, separated by commas.
 * Every request must be valid, and every call must end after a bounded number of steps.
 * The input is also parsed as the setting of the warning tone. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/rules/lease_msg.h"
#include "common/rules/warning_tone.h"
#include "server/call/time_left_args.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { STEPS_MAX = 2 * TIME_LEFT_PHONES_MAX + 2 * TIME_LEFT_METERS_MAX + 10 };

static char *greeting_for(const char *script, const uint8_t *data, size_t size)
{
    char *text;
    size_t len, number = 1;
    FILE *out = open_memstream(&text, &len);

    if (out == NULL)
        abort();
    fprintf(out, "agi_network: yes\nagi_network_script: %s\nagi_arg_1: ", script);
    for (size_t i = 0; i < size; i++)
        if (data[i] == ',')
            fprintf(out, "\nagi_arg_%zu: ", ++number);
        else if (data[i] != '\n' && data[i] != '\0')
            fputc(data[i], out);
    fputs("\n\n", out);
    fclose(out);
    return text;
}

/* Draws the response from the same bytes as the arguments. */
static struct msg_response respond(const struct msg_request *request, struct reader *r)
{
    static const enum status statuses[] = {STATUS_FINAL, STATUS_PROVISIONAL, STATUS_ERROR,
                                           STATUS_UNAVAILABLE};
    struct msg_response response = {.status = statuses[read_u8(r) % 4]};
    struct lease_query query;

    assert(request->verb == VERB_GET || request->verb == VERB_RECALL ||
           request->is_report);
    for (const struct msg_request *c = request; c != NULL && c->is_report;
         c = c->next_count)
        assert(c->amount > 0 && name_valid(c->name, c->name_len));
    assert(name_valid(request->name, request->name_len));
    assert(request->text.len == 0 || lease_msg_read_query(request, &query));
    response.total = (int64_t)read_u64(r) % TOTAL_MAX;
    response.text.bytes = (const char *)read_bytes(r, LEASE_RESULT_SIZE);
    response.text.len = r->bad ? 0 : LEASE_RESULT_SIZE;
    return response;
}

static void run(const struct script_table *table, const char *script, const uint8_t *data,
                size_t size)
{
    static const struct call_limits limits = {.greeting_bytes = 8192, .node_name = "n"};
    static const char ok[] = "200 result=1 (30)\n"; /* the setting of the tone */
    char *greeting = greeting_for(script, data, size);
    struct call *call = call_new(table, &limits);
    struct reader r = reader_of(data, size);
    struct call_todo todo;

    call_received(call, greeting, strlen(greeting), 0, &todo);
    free(greeting);
    for (size_t steps = 0; todo.what != CALL_CLOSE; steps++) {
        assert(steps < STEPS_MAX);
        if (todo.what == CALL_REQUEST) {
            const struct msg_response response = respond(todo.request, &r);

            call_answered(call, &response, 0, &todo);
        } else {
            assert(todo.what == CALL_SEND &&
                   memchr(todo.bytes, '\n', todo.len) == todo.bytes + todo.len - 1);
            call_received(call, ok, sizeof ok - 1, 0, &todo);
        }
    }
    call_free(call);
}

static void parse_tone_setting(const uint8_t *data, size_t size)
{
    uint32_t lead_ms = 1;
    const bool valid = warning_tone_parse((const char *)data, size, &lead_ms);

    assert(lead_ms == 0 || (valid && lead_ms >= 3000 && lead_ms <= 600000));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char text[] = "[node]\nstate = x\n";
    static struct script_table *table;
    static struct conf *conf;
    struct conf_error error;

    if (table == NULL &&
        (conf_parse(text, sizeof text - 1, "f", &conf, &error) != ERR_OK ||
         script_compile(conf, &table, &error) != ERR_OK))
        abort();
    run(table, "@left", data, size);
    run(table, "@report", data, size);
    run(table, "get", data, size);
    parse_tone_setting(data, size);
    return 0;
}
