#include "server/api/import_job.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/import/listed_note.h"
#include "common/request/key.h"
#include "common/text/decimal.h"
#include "replica/output/json_get.h"
#include "server/api/import_json.h"
#include "server/api/options.h"

struct settings {
    struct import_options options;
    uint64_t stored; /* number of lines with stored notes that precede the file */
};

static const char *set_option(struct settings *settings, const char *name,
                              const char *value)
{
    settings->options.list_unknown &= strcmp(name, "stored") != 0;
    if (strcmp(name, "stored") == 0)
        return decimal_parse(value, strlen(value), UINT32_MAX, &settings->stored)
                   ? NULL
                   : "expected a number of lines";
    if (strcmp(name, "from") == 0) {
        settings->options.name = value;
        return name_valid(value, strlen(value)) ? NULL : "expected the name of a list";
    }
    if (strcmp(name, "default-value") == 0) {
        settings->options.default_value = value;
        return *value != '\0' && strlen(value) <= TEXT_MAX_BYTES
                   ? NULL
                   : "expected 1 to 255 bytes";
    }
    if (strcmp(name, "prefixes") == 0 || strcmp(name, "replace") == 0 ||
        strcmp(name, "utc") == 0) {
        const json_t *flag = api_options_parse_flag(value);

        if (!json_is_true(flag))
            return flag != NULL ? NULL : "expected true or false";
    }
    return import_option_set(&settings->options, name, value);
}

static bool read_query(struct settings *settings, json_t *query,
                       char error[IMPORT_JOB_ERROR_SIZE])
{
    for (void *at = json_object_iter(query); at != NULL;
         at = json_object_iter_next(query, at)) {
        const char *name = json_object_iter_key(at);
        const char *why = set_option(settings, name, json_get_text(query, name, ""));

        if (why != NULL) {
            snprintf(error, IMPORT_JOB_ERROR_SIZE, "\"%.*s\": %s",
                     (int)text_cut(name, strlen(name), NAME_MAX_BYTES), name, why);
            return false;
        }
    }
    if (settings->options.max_delete == NULL || settings->options.replace)
        return true;
    snprintf(error, IMPORT_JOB_ERROR_SIZE, "\"max-delete\" requires \"replace\"");
    return false;
}

bool import_job_check(json_t *query, char error[IMPORT_JOB_ERROR_SIZE])
{
    return read_query(&(struct settings){.stored = 0}, query, error);
}

char *import_job_header(const char *name, unsigned country, json_t *query)
{
    json_t *header = json_pack("{s:s, s:i, s:O}", "name", name, "country", (int)country,
                               "query", query);
    char *line = json_dumps(header, JSON_COMPACT);

    json_decref(header);
    return line;
}

/* Consumes a line. Returns NULL unless it is JSON. */
static json_t *next_json(struct slice *rest)
{
    const char *start = rest->at, *end = memchr(start, '\n', rest->len);

    if (end == NULL)
        return NULL;
    *rest = slice_from(*rest, (size_t)(end - start) + 1);
    return json_loadb(start, (size_t)(end - start), 0, NULL);
}

/* Removes the last line, and the line break before it. Returns NULL unless the line is JSON. */
static json_t *take_trailer(struct slice *rest)
{
    const char *end = rest->at + rest->len, *start = memrchr(rest->at, '\n', rest->len);

    if (start == NULL)
        return NULL;
    rest->len = (size_t)(start - rest->at);
    return json_loadb(start, (size_t)(end - start), 0, NULL);
}

static bool add_stored(struct importer *im, struct slice *rest, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        json_t *note = next_json(rest);
        const bool is_note = *json_get_text(note, "value", "") != '\0';
        const bool added = is_note && listed_note_add(&im->plan, im->options.name, note);

        json_decref(note);
        if (!added)
            return import_refuse(&im->refusal, "stored note %zu: %s", i + 1,
                                 is_note ? "out of memory"
                                         : "expected a line of JSON with a value");
    }
    return true;
}

/* The job cannot fetch a stored note, so it tells the client which ones it has looked for. */
static void record_key(void *keys, const char *name, const struct msg_request *request)
{
    char key[KEY_ESCAPED_SIZE];

    (void)name;
    if (request->of.len == 0 || json_object_size(keys) > IMPORT_JSON_KEYS_MAX)
        return;
    key_escape(request->of.bytes, request->of.len, key);
    json_object_set_new(keys, key, json_true());
}

bool import_job_run(const void *unused, char *input, size_t len, FILE *output)
{
    struct slice rest = {input, len};
    json_t *header = next_json(&rest), *removed_labels = take_trailer(&rest);
    struct settings settings = {
        .options = {.name = json_get_text(header, "name", ""),
                    .country = (unsigned)json_get_unsigned(header, "country"),
                    .now_ms = clock_wall_ms(),
                    .removed_labels = removed_labels,
                    .over_http = true,
                    .list_unknown = true}};
    json_t *keys = json_object();
    struct importer im = {.fetch = record_key, .arg = keys};
    bool planned =
        read_query(&settings, json_object_get(header, "query"), im.refusal.message);
    bool written;

    (void)unused;
    im.options = settings.options;
    randombytes_buf(im.plan.seed, sizeof im.plan.seed);
    planned = planned && add_stored(&im, &rest, settings.stored);
    if (planned) {
        memmove(input, rest.at, rest.len);
        input[rest.len] = '\0';
        planned = importer_open(&im, input, rest.len) && importer_plan(&im);
    } else {
        free(input);
    }
    written = keys != NULL && import_json_write(&im, planned, keys, output);
    json_decref(keys);
    importer_free(&im);
    json_decref(removed_labels);
    json_decref(header);
    return written;
}
