#include "replica/ctl/cmd/status_history.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/text/quantity.h"
#include "common/text/time_text.h"
#include "replica/ctl/lib/ctl.h"
#include "replica/engine/cluster/join.h"
#include "replica/engine/log/history_start.h"
#include "replica/engine/log/read_with_archive.h"
#include "replica/health/history_fetch.h"
#include "replica/health/notices.h"
#include "replica/phones/unbilled.h"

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

static void add_merged_logs(json_t *dirs)
{
    glob_t found;

    if (glob(CLUSTER_JOIN_MERGED_PREFIX "*/log", 0, NULL, &found) != 0)
        return;
    for (char **path = found.gl_pathv; *path != NULL; path++)
        json_array_append_new(dirs, json_stringn(*path, strcspn(*path, "/")));
    globfree(&found);
}

void status_history_add(json_t *status)
{
    char dir[CLUSTER_JOIN_DIR_SIZE];
    json_t *dirs = json_array();

    for (unsigned number = 0; cluster_join_next_former_log(&number, dir);)
        json_array_append_new(dirs, json_string(dir));
    add_merged_logs(dirs);
    json_object_set_new(status, "old_logs", dirs);
    if (!json_get_true(status, "running"))
        json_object_set_new(status, "history", history_from_files());
}

/* Returns the start of the history that includes the archive, or 0 if that is unknown. The
 * search opens every archived segment, so it is skipped if there may be too many. */
static uint64_t start_with_archive_ms(const json_t *archive, uint64_t archived_bytes)
{
    enum { ARCHIVE_GIB_MAX = 16, TIMEOUT_S = 2 };
    const char *dir = json_get_text(archive, "folder", NULL);
    uint64_t start_ms = 0;
    struct disk *disk;

    if (dir == NULL || json_get_text(archive, "trouble", NULL) != NULL ||
        archived_bytes >> 30 >= ARCHIVE_GIB_MAX ||
        with_archive_open("log", &disk) != ERR_OK)
        return 0;
    if (with_archive_add(disk, dir, TIMEOUT_S) == 0)
        start_ms = history_start_ms(disk);
    with_archive_close(disk);
    return start_ms;
}

static void print_start(uint64_t start_ms)
{
    const uint64_t now_ms = clock_wall_ms();
    char when[TIME_TEXT_SIZE], span[QUANTITY_TEXT_SIZE];

    time_text_iso(start_ms, when);
    quantity_duration(now_ms > start_ms ? now_ms - start_ms : 0, span);
    if (start_ms == 0)
        fputs("history      none", stdout);
    else
        printf("history      since %s (%s)", when, span);
}

static void print_reach(const json_t *status, const json_t *history)
{
    const json_t *archive = json_object_get(status, "archive");
    const uint64_t released = json_get_unsigned(json_object_get(status, "log"), "first"),
                   fetched = json_get_unsigned(history_fetch_of(status), "bytes"),
                   bytes = json_get_unsigned(history, "bytes") + fetched;
    const uint64_t archived_ms =
        released > 0 ? start_with_archive_ms(archive, released) : 0;
    const bool has_max = json_is_integer(json_object_get(history, "keep_bytes"));
    char used[QUANTITY_TEXT_SIZE], max[QUANTITY_TEXT_SIZE];

    print_start(archived_ms != 0 ? archived_ms : json_get_unsigned(history, "start_ms"));
    quantity_bytes(bytes, used);
    quantity_bytes(json_get_unsigned(history, "keep_bytes"), max);
    if (archived_ms != 0)
        fputs(", including the archive", stdout);
    else if (released > 0 && !json_is_null(archive))
        fputs(" in the state directory; an archive may reach further", stdout);
    else if (bytes > 0)
        printf("; old segments%s use %s%s%s", fetched > 0 ? " and fetched files" : "",
               used, has_max ? " of " : "", has_max ? max : "");
    putchar('\n');
}

/* Prints a notice, which may be NULL, and frees it. */
static void print_notice(const char *label, json_t *notice)
{
    if (notice != NULL) {
        printf("%s%s%s%*s", ctl_color(CTL_WARN), label, ctl_color(CTL_PLAIN),
               13 - (int)strlen(label), "");
        printf("%s\n             ", json_get_text(notice, "what", ""));
        ctl_print_wrapped(json_get_text(notice, "do", ""), 13, 13);
    }
    json_decref(notice);
}

void status_history_print(const json_t *status)
{
    const json_t *history = json_object_get(status, "history"), *dir;
    size_t i;

    print_reach(status, history);
    print_notice("fetch", history_fetch_notice(status));
    print_notice("warning", notice_of_history(status));
    print_notice("warning", notice_of_disk(status));
    print_notice("warning", unbilled_notice(status));
    print_notice("warning", notice_of_lock_file(status));
    json_array_foreach(json_object_get(status, "old_logs"), i, dir)
    {
        printf("before join  %s/ in the state directory has this node's earlier data, "
               "which is never erased\n",
               json_string_value(dir));
    }
}
