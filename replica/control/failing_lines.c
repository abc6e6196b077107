#include "replica/control/failing_lines.h"

#include "common/ipc/shared_text.h"

static json_t *load_text(const _Atomic char *from)
{
    char text[FAILING_LINES_TEXT_SIZE];

    return json_string(shared_text_load(from, sizeof text, text));
}

static size_t replace_oldest(struct failing_lines *lines, uint64_t key, const char *line)
{
    size_t oldest = 0;

    for (size_t i = 1; i < FAILING_LINES_MAX; i++)
        if (lines->entry[i].last_ms < lines->entry[oldest].last_ms)
            oldest = i;
    lines->entry[oldest].errors = 0;
    lines->key[oldest] = key;
    shared_text_store(lines->entry[oldest].line, FAILING_LINES_TEXT_SIZE, line);
    return oldest;
}

void failing_lines_record(struct failing_lines *lines, const char *line,
                          const char *extension, const char *error, uint64_t now_ms)
{
    const uint64_t key = shared_text_hash(line);
    struct failing_line *entry;
    size_t i = 0;

    while (i < FAILING_LINES_MAX && lines->key[i] != key)
        i++;
    if (error == NULL) {
        if (i < FAILING_LINES_MAX &&
            lines->entry[i].extension == shared_text_hash(extension))
            lines->key[i] = lines->entry[i].errors = lines->entry[i].last_ms = 0;
        return;
    }
    entry = &lines->entry[i < FAILING_LINES_MAX ? i : replace_oldest(lines, key, line)];
    shared_text_store(entry->error, FAILING_LINES_TEXT_SIZE, error);
    entry->repeats = entry->errors > 0 && entry->message == shared_text_hash(error)
                         ? entry->repeats + 1
                         : 1;
    entry->message = shared_text_hash(error);
    entry->extension = shared_text_hash(extension);
    entry->last_ms = now_ms;
    entry->errors++;
}

void failing_lines_clear(struct failing_lines *lines)
{
    for (size_t i = 0; i < FAILING_LINES_MAX; i++)
        lines->key[i] = lines->entry[i].errors = lines->entry[i].last_ms = 0;
}

json_t *failing_lines_json(const struct failing_lines *lines, uint64_t now_ms)
{
    json_t *all = json_array();

    for (size_t i = 0; lines != NULL && i < FAILING_LINES_MAX; i++) {
        const struct failing_line *entry = &lines->entry[i];
        const uint64_t errors = entry->errors, last_ms = entry->last_ms,
                       age_ms = now_ms > last_ms ? now_ms - last_ms : 0;

        if ((errors >= FAILING_LINES_ERRORS_MIN ||
             (errors > 0 && entry->repeats >= FAILING_LINES_REPEATS_MIN)) &&
            age_ms <= FAILING_LINES_RECENT_MS)
            json_array_append_new(
                all, json_pack("{s:o, s:o, s:I, s:I}", "line", load_text(entry->line),
                               "error", load_text(entry->error), "errors",
                               (json_int_t)errors, "last_ms", (json_int_t)age_ms));
    }
    return all;
}
