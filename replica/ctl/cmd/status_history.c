#include "replica/ctl/cmd/status_history.h"

#include <stdio.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "replica/cluster/join.h"
#include "replica/ctl/lib/ctl.h"
#include "replica/health/notices.h"
#include "replica/log/history_start.h"

static json_t *history_from_files(void)
{
    uint64_t start_ms = 0;
    struct disk *disk;

    if (access("log", F_OK) == 0 && disk_posix_open_read_only("log", &disk) == ERR_OK) {
        start_ms = history_start_ms(disk);
        disk_posix_close(disk);
    }
    return json_pack("{s:o}", "start_ms",
                     start_ms != 0 ? json_integer((json_int_t)start_ms) : json_null());
}

void status_history_add(json_t *status)
{
    char dir[CLUSTER_JOIN_ARCHIVE_SIZE];
    json_t *dirs = json_array();

    for (unsigned number = 0; cluster_join_next_archive(&number, dir);)
        json_array_append_new(dirs, json_string(dir));
    json_object_set_new(status, "old_logs", dirs);
    if (!json_get_true(status, "running"))
        json_object_set_new(status, "history", history_from_files());
}

static void print_reach(const json_t *status, const json_t *history)
{
    const uint64_t start_ms = json_get_unsigned(history, "start_ms"),
                   bytes = json_get_unsigned(history, "bytes"), now_ms = clock_wall_ms();
    char when[CTL_TIME_SIZE], span[CTL_SPAN_SIZE], used[CTL_SIZE_SIZE],
        max[CTL_SIZE_SIZE];

    ctl_format_time(start_ms, when);
    ctl_format_span(now_ms > start_ms ? now_ms - start_ms : 0, span);
    ctl_format_size(bytes, used);
    ctl_format_size(json_get_unsigned(history, "keep_bytes"), max);
    if (start_ms == 0)
        fputs("history      none in the state directory", stdout);
    else
        printf("history      since %s (%s)", when, span);
    if (json_is_object(json_object_get(status, "archive"))) {
        if (json_get_number(json_object_get(status, "log"), "first") > 0)
            fputs("; older segments go to the archive", stdout);
    } else if (bytes > 0) {
        printf("; old segments use %s of %s", used, max);
    }
    putchar('\n');
}

void status_history_print(const json_t *status)
{
    const json_t *history = json_object_get(status, "history"), *dir;
    json_t *notice = notice_of_history(status);
    size_t i;

    /* A node that still runs an older version does not report its history. */
    if (history != NULL)
        print_reach(status, history);
    if (notice != NULL) {
        printf("%swarning%s      ", ctl_color(CTL_WARN), ctl_color(CTL_PLAIN));
        printf("%s\n             ", json_get_text(notice, "what", ""));
        ctl_print_wrapped(json_get_text(notice, "do", ""), 13, 13);
    }
    json_decref(notice);
    json_array_foreach(json_object_get(status, "old_logs"), i, dir)
    {
        printf("before join  %s/ in the state directory has this node's earlier data, "
               "which is never erased\n",
               json_string_value(dir));
    }
}
