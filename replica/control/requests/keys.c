/* replica/control/requests/keys.c: The request "keys", which says how this node would read texts as
 * keys. With a name, it also returns their notes, so that an import can be undone, and can
 * skip those that have changed since its preview. */
#include "common/base/clock.h"
#include "common/request/key.h"
#include "common/request/key_shape.h"
#include "replica/control/key_listing.h"
#include "replica/control/request_handler.h"
#include "replica/control/settings_shm.h"
#include "replica/control/verb_options.h"
#include "replica/engine/core/entry_authors.h"

/* Returns a more specific kind than the key's shape, or NULL if there is none. */
static const char *subkind_of(struct slice of, unsigned country)
{
    if (key_shape_is_mangled(of))
        return NULL;
    if (key_shape_is_number_with_text(of))
        return "number_with_text";
    if (voter_is_withheld(
            &(struct voter_text){of.at, of.len, VOTER_FROM_CALLER, country}))
        return "withheld";
    return NULL;
}

static json_t *describe(struct slice cell, unsigned country)
{
    char buffer[KEY_SHAPE_SIZE], key[KEY_ESCAPED_SIZE], error[VERB_ERROR_SIZE];
    const struct slice of = key_shape_clean(cell, buffer);
    struct verb_args args = {.name = {.at = "list", .len = 4},
                             .value = {.at = "1", .len = 1}};
    struct key_spellings spellings;
    struct msg_request request;
    const char *problem;

    args.option[VERB_OPTION_OF] =
        (struct voter_text){of.at, of.len, VOTER_FROM_USER, country};
    if (!verb_parse_request(&verb_specs[VERB_REMEMBER], VERB_IN_API, &args, &request,
                            error))
        return json_pack(
            "{s:s, s:s}", "kind", "invalid", "problem",
            "is empty, too long, a variable's name, or has a control character");
    key_spellings(&request, &spellings);
    key_escape(spellings.key[spellings.fresh].bytes, spellings.key[spellings.fresh].len,
               key);
    problem =
        key_shape_is_mangled_key(of)
            ? "is a number that a spreadsheet has reformatted: format its column as text"
            : key_shape_check(of);
    return json_pack("{s:s, s:s*, s:s%, s:s, s:s*}", "kind",
                     key_shape_is_mangled(of) ? "float"
                                              : key_shape_name(key_shape_of(of, country)),
                     "subkind", subkind_of(of, country), "of", of.at, of.len, "key", key,
                     "problem", problem);
}

/* Adds the note that a write with this key would replace, if there is one. An empty key names
 * the note without a key. Returns false if out of memory. */
static bool add_note(const struct core *core, json_t *name, json_t *key,
                     json_t *description)
{
    json_t *json = json_pack("{s:O, s:O*}", "name", name, "of",
                             json_string_length(key) > 0 ? key : NULL);
    json_t *note = json_null();
    struct control_options options;
    struct msg_request recall;
    char error[VERB_ERROR_SIZE];

    if (json == NULL)
        return false;
    if (control_options_parse(json, &verb_specs[VERB_RECALL], &options, &recall, error))
        note = control_find_note(core, &recall);
    if (json_is_object(note))
        json_object_set_new(description, "written_ms",
                            control_json_u64(core_note_written_ms(core, &recall)));
    json_decref(json);
    return json_is_null(note) || json_object_set_new(description, "note", note) == 0;
}

/* Returns NULL if the notes of the name can be read, and otherwise the handler's result. */
static json_t *begin_lookup(const struct control_view *view, const json_t *name)
{
    if (!json_is_string(name) ||
        !name_valid(json_string_value(name), json_string_length(name)))
        return control_invalid("\"name\": expected a valid name");
    return control_begin_note_read(view, NULL);
}

static json_t *do_keys(const struct control_view *view, const json_t *json)
{
    const json_t *keys = json_object_get(json, "keys");
    json_t *name = json_object_get(json, "name"), *key;
    bool valid = json_is_array(keys) && json_array_size(keys) <= CONTROL_LISTED_MAX;
    struct control_settings settings = {.country = 0};
    json_t *results, *refusal;
    size_t i;

    json_array_foreach(keys, i, key)
    {
        valid = valid && json_is_string(key);
    }
    if (!valid)
        return control_invalid("\"keys\": expected an array of up to 500 strings");
    refusal = name != NULL ? begin_lookup(view, name) : NULL;
    if (refusal != NULL)
        return refusal;
    (void)control_settings_read(&settings);
    results = json_array();
    json_array_foreach(keys, i, key)
    {
        const struct slice cell = {json_string_value(key), json_string_length(key)};

        if (json_array_append_new(results, describe(cell, settings.country)) != 0 ||
            (name != NULL &&
             !add_note(view->core, name, key, json_array_get(results, i)))) {
            json_decref(results);
            return NULL;
        }
    }
    return json_pack("{s:o, s:o}", "keys", results, "time_ms",
                     control_json_u64(clock_wall_ms()));
}

const struct control_request control_keys_request = {
    .name = "keys", .handler = do_keys, .for_tokens = true, .members = {"keys", "name"}};
