#include "replica/health/notices.h"

#include "common/base/advice.h"
#include "common/text/quantity.h"
#include "replica/output/json_get.h"

static json_t *notice(json_t *what, const char *remedy)
{
    return json_pack("{s:o, s:s}", "what", what, "do", remedy);
}

json_t *notice_of_history(const json_t *status)
{
    const json_t *history = json_object_get(status, "history");
    char size[QUANTITY_TEXT_SIZE];

    if (json_get_text(history, "cut_short", NULL) == NULL)
        return NULL;
    quantity_bytes(json_get_unsigned(history, "keep_bytes"), size);
    return notice(
        json_sprintf("history is shorter than keep-time: its oldest part was deleted "
                     "because it exceeded keep-size (%s)",
                     size),
        ADVICE("raise keep-size or lower keep-time in [log] of tally.conf, and run: ",
               RELOAD, ""));
}

json_t *notice_of_disk(const json_t *status)
{
    enum { WARNING_DAYS = 30 };
    const json_t *forecast =
                     json_object_get(json_object_get(status, "history"), "forecast"),
                 *days = json_object_get(forecast, "days_left");
    char rate[QUANTITY_TEXT_SIZE];

    if (!json_is_integer(days) || json_integer_value(days) >= WARNING_DAYS)
        return NULL;
    quantity_bytes(json_get_unsigned(forecast, "bytes_per_day"), rate);
    return notice(
        json_sprintf(
            "at %s a day, the log%s will fill the disk within %d day%s, and new "
            "counts will then be refused",
            rate, json_get_true(forecast, "with_backups") ? " and its backups" : "",
            (int)json_integer_value(days) + 1, json_integer_value(days) > 0 ? "s" : ""),
        "free up space, enlarge the disk, or put the backups or an archive on another disk. To "
        "delete old bills instead, set keep-size in [log] of tally.conf, and reload");
}

json_t *notice_of_lock_file(const json_t *status)
{
    const char *error = json_get_text(status, "lock_file_error", NULL);

    return error != NULL
               ? notice(
                     json_string(error),
                     "create that directory, writable for the node and readable for Asterisk")
               : NULL;
}

json_t *notice_of_backup(struct last_backup last, uint64_t now_ms)
{
    const char *remedy = ADVICE("run ", BACKUP_LOG, " for the cause");
    char span[QUANTITY_TEXT_SIZE];

    if (!last_backup_is_overdue(last, now_ms))
        return last.omits_history
                   ? notice(
                         json_string("the last nightly backup had to omit older history, "
                                     "so it lacks older bills"),
                         remedy)
                   : NULL;
    if (last.made_ms == 0)
        return notice(
            json_string("the nightly backup is overdue: none has succeeded yet"), remedy);
    quantity_duration(now_ms - last.made_ms, span);
    return notice(
        json_sprintf("the nightly backup is overdue: the last one was made %s ago", span),
        remedy);
}
