#include "replica/billing/group_bills.h"

#include <assert.h>
#include <stdlib.h>

#include "common/base/array.h"
#include "common/rules/label_group.h"

struct group {
    const struct user_bill **row;
    size_t count, capacity;
};

struct groups {
    struct group *at;
    size_t count, capacity;
    json_t *index_of_key;
};

static const char *label_of(const struct user_bill *row)
{
    return row->group != NULL ? json_string_value(row->group) : "";
}

static bool add_row(struct groups *groups, const struct user_bill *row)
{
    char key[LABEL_GROUP_KEY_SIZE];
    struct group *group;

    label_group_key(label_of(row), key);
    if (json_object_get(groups->index_of_key, key) == NULL) {
        if (!ARRAY_RESERVE(groups->at, groups->count, groups->capacity) ||
            json_object_set_new(groups->index_of_key, key,
                                json_integer((json_int_t)groups->count)) != 0)
            return false;
        groups->at[groups->count++] = (struct group){0};
    }
    assert(groups->count > 0);
    group = &groups->at[json_integer_value(json_object_get(groups->index_of_key, key))];
    /* NOLINTNEXTLINE(bugprone-sizeof-expression): The elements are pointers. */
    if (!ARRAY_RESERVE(group->row, group->count, group->capacity))
        return false;
    group->row[group->count++] = row;
    return true;
}

static bool append_group(json_t *rows, const struct phone_bills *bills,
                         const struct group *group, struct stay_viewer viewer)
{
    const struct slice name = label_group_name(label_of(group->row[0]));
    json_t *json = phone_bills_sum_json(bills, group->row, group->count, viewer);
    struct bill_part checked_out = {0};

    for (size_t i = 0; i < group->count; i++)
        bill_part_add(&checked_out, &group->row[i]->bill.parts.checked_out);
    return json_array_append_new(rows, json) == 0 &&
           (name.len == 0 ||
            json_object_set_new(json, "label", json_stringn(name.at, name.len)) == 0) &&
           (checked_out.minutes == 0 ||
            json_object_set_new(
                json, "checked_out",
                bill_part_json(&checked_out, bills->options.prices != NULL)) == 0);
}

json_t *group_bills_json(const struct phone_bills *bills, struct stay_viewer viewer)
{
    struct groups groups = {.index_of_key = json_object()};
    struct bill_cursor cursor = {0};
    json_t *rows = json_array();
    bool ok = true;

    for (const struct user_bill *row;
         ok && (row = phone_bills_next_row(bills, &cursor)) != NULL;)
        ok = add_row(&groups, row);
    for (size_t i = 0; i < groups.count; i++) {
        ok = ok && append_group(rows, bills, &groups.at[i], viewer);
        free(groups.at[i].row);
    }
    free(groups.at);
    json_decref(groups.index_of_key);
    if (ok)
        return rows;
    json_decref(rows);
    return NULL;
}
