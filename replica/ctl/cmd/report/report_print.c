#include "replica/ctl/cmd/report/report_print.h"

#include <math.h>
#include <string.h>

#include "replica/output/out.h"

enum { BAR_COLUMNS = 16 };

static const struct table_layout amounts_layout = {
    .column = {{"start", "start", TABLE_WORD},
               {"of", "of", TABLE_KEY},
               {"period", "period", TABLE_WORD},
               {"amount", "amount", TABLE_NUMBER},
               {"corrections", "corrections", TABLE_NUMBER}},
};
static const struct table_layout limit_layout = {
    .column = {{"start", "start", TABLE_WORD},
               {"of", "of", TABLE_KEY},
               {"calls", "calls", TABLE_NUMBER},
               {"peak", "peak", TABLE_NUMBER},
               {"max", "max", TABLE_NUMBER},
               {"full_seconds", "full_seconds", TABLE_NUMBER},
               {"call_seconds", "call_seconds", TABLE_NUMBER},
               {"erlangs", "erlangs", TABLE_NUMBER},
               {"approximate", "approximate", TABLE_WORD}},
};

static double bar_value(const struct report_row *row)
{
    return (double)(row->key.kind == EVENT_LIMIT ? row->peak : row->amount);
}

static json_t *bar_json(double fraction)
{
    const char *cell = ctl_out_utf8() ? "\u2588" : "#";
    char bar[BAR_COLUMNS * sizeof "\u2588"] = "", *end = bar;

    for (int i = 0; i < BAR_COLUMNS && i < fraction * BAR_COLUMNS; i++)
        end = stpcpy(end, cell);
    return json_string(bar);
}

/* Replaces the members that a table cannot show with text. */
static void format_load(json_t *json, const struct report_row *row)
{
    json_object_set_new(
        json, "erlangs",
        json_sprintf("%.2f", json_real_value(json_object_get(json, "erlangs"))));
    json_object_set_new(json, "approximate",
                        json_string(row->approximate ? "yes" : "no"));
}

static void add_bar_column(struct table_layout *layout)
{
    struct table_column *column = layout->column;

    while (column->title != NULL)
        column++;
    *column = (struct table_column){"", "bar", TABLE_WORD};
}

void report_print(const struct report *report, bool is_limit, enum table_format format)
{
    struct table_layout layout = is_limit ? limit_layout : amounts_layout;
    const struct report_row *row;
    struct table table;
    double scale = 1;

    for (row = report->rows; row != NULL; row = row->hh.next)
        scale = fmax(scale, fmax(bar_value(row), (double)row->max));
    if (format == TABLE_ALIGNED)
        add_bar_column(&layout);
    table_begin(&table, &layout, table_is_text(format) ? TABLE_ALIGNED : format);
    for (row = report->rows; row != NULL && !ctl_out_broken(); row = row->hh.next) {
        json_t *json = report_row_json(report, row);

        if (is_limit && format != TABLE_JSON)
            format_load(json, row);
        if (format == TABLE_ALIGNED)
            json_object_set_new(json, "bar", bar_json(bar_value(row) / scale));
        table_add_new(&table, json);
    }
    table_end(&table);
}
