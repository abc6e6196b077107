#include "replica/ctl/cmd/doctor/asterisk/route_names.h"

#include "replica/ctl/cmd/doctor/asterisk/rules_dialplan.h"

/* Returns the text between `opening` and `closing`. `at` is NULL unless they enclose all of it. */
static struct slice unwrap(struct slice text, const char *opening, const char *closing)
{
    const size_t len = strlen(opening) + strlen(closing);

    if (text.len < len || !slice_starts_with(text, opening) ||
        !slice_equals(slice_from(text, text.len - strlen(closing)), closing))
        return (struct slice){0};
    return (struct slice){text.at + strlen(opening), text.len - len};
}

/* Returns the offset of the first `separator` outside all brackets, or text.len. */
static size_t find_outer(struct slice text, char separator)
{
    long depth = 0;
    size_t i = 0;

    for (; i < text.len && (depth != 0 || text.at[i] != separator); i++)
        depth +=
            (strchr("([{", text.at[i]) != NULL) - (strchr(")]}", text.at[i]) != NULL);
    return i;
}

/* `levels` bounds the nesting of IF(). */
static void add_values(struct route_names *names, struct slice text, unsigned levels)
{
    const struct slice choice = unwrap(slice_trim(text), "${IF(", ")}");
    const size_t condition = find_outer(choice, '?');

    if (condition < choice.len && levels > 0) {
        const struct slice branches = slice_from(choice, condition + 1);
        const size_t colon = find_outer(branches, ':');

        add_values(names, (struct slice){branches.at, colon}, levels - 1);
        add_values(names, slice_from(branches, colon + (colon < branches.len)),
                   levels - 1);
    } else if (slice_has_any(text, "$") || names->count == ROUTE_NAMES_MAX) {
        names->has_computed = true;
    } else if (rules_setting_unpadded(text).len > 0) {
        names->at[names->count++] = rules_setting_unpadded(text);
    }
}

/* Returns the value that the previous step has given the variable. `at` is NULL if it has given
 * none, or if a jump to the step's label can skip that assignment. */
static struct slice assigned_value(const struct listing *previous,
                                   const struct listing *step, struct slice variable)
{
    struct slice assignment = previous->arguments;

    if (variable.len == 0 || previous->name.at != step->name.at || step->label.len > 0 ||
        !slice_equals(previous->application, "Set"))
        return (struct slice){0};
    assignment = slice_from(assignment, slice_span(assignment, " _"));
    if (slice_find(assignment, "=") != variable.len || assignment.len == variable.len ||
        memcmp(assignment.at, variable.at, variable.len) != 0)
        return (struct slice){0};
    return slice_from(assignment, variable.len + 1);
}

struct route_names route_names_find(const struct listing *previous,
                                    const struct listing *step)
{
    const struct slice passed =
        dialplan_argument(dialplan_after(step->arguments, RULES_CALL), 1);
    const struct slice value = assigned_value(previous, step, unwrap(passed, "${", "}"));
    struct route_names names = {0};

    add_values(&names, value.at != NULL ? value : passed, ROUTE_NAMES_MAX);
    return names;
}
