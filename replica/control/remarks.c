#include "replica/control/remarks.h"

#include <string.h>

#include "common/base/minmax.h"

static struct {
    json_t **remarks; /* NULL while nothing is collected */
    char name[WARNING_NAME_SIZE];
} current;

void remarks_begin(json_t **remarks, const char *name, size_t name_len)
{
    const size_t len = min_u64(name_len, sizeof current.name - 1);

    current.remarks = remarks;
    memcpy(current.name, name, len);
    current.name[len] = '\0';
}

void remarks_end(void)
{
    current.remarks = NULL;
}

void remarks_ignore_warnings(void)
{
    current.name[0] = '\0'; /* No warning has an empty name. */
}

json_t *remarks_take(void)
{
    json_t *taken;

    if (current.remarks == NULL)
        return NULL;
    taken = *current.remarks;
    *current.remarks = NULL;
    return taken;
}

void remarks_free(json_t **remarks)
{
    if (current.remarks == remarks)
        remarks_end();
    json_decref(*remarks);
    *remarks = NULL;
}

/* ---- adding ---- */

static json_t *current_object(void)
{
    if (*current.remarks == NULL)
        *current.remarks = json_object();
    return *current.remarks;
}

void remarks_warn(enum warning_kind kind, const char *message)
{
    json_t *warnings, *warning, *earlier;
    size_t i;

    if (current.remarks == NULL)
        return;
    if (json_object_get(current_object(), "warnings") == NULL)
        json_object_set_new(current_object(), "warnings", json_array());
    warnings = json_object_get(current_object(), "warnings");
    warning =
        json_pack("{s:s, s:s}", "type", warning_kind_name(kind), "message", message);
    /* The core may examine a request more than once. */
    json_array_foreach(warnings, i, earlier)
    {
        if (json_equal(earlier, warning)) {
            json_decref(warning);
            return;
        }
    }
    json_array_append_new(warnings, warning);
}

void remarks_add_warning(const struct warning *warning)
{
    if (strcmp(warning->name, current.name) == 0)
        remarks_warn(warning->kind, warning->advice);
}

void remarks_set_found(bool found)
{
    if (current.remarks != NULL)
        json_object_set_new(current_object(), "found", json_boolean(found));
}

void remarks_set_id(const char *id)
{
    if (current.remarks != NULL)
        json_object_set_new(current_object(), "id", json_string(id));
}

/* ---- responding ---- */

char *remarks_append(const char *response, size_t len, json_t *remarks)
{
    json_t *json = remarks != NULL ? json_loadb(response, len, 0, NULL) : NULL;
    char *text = NULL;

    if (json_object_get(json, "error") == NULL && json_object_update(json, remarks) == 0)
        text = json_dumps(json, JSON_COMPACT);
    json_decref(json);
    return text;
}
