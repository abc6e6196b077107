#include "replica/engine/dir/history_cut.h"

#include "common/base/byte.h"
#include "common/base/minmax.h"
#include "common/base/small_file.h"
#include "replica/engine/dir/state_dir.h"

enum { FILE_BYTES = 3 * sizeof(uint64_t), CAUSE_KEEP_SIZE = 1 };

enum err history_cut_write(const struct retention_cut *cut)
{
    uint8_t bytes[FILE_BYTES];
    struct writer w = writer_of(bytes, sizeof bytes);

    write_u64(&w, CAUSE_KEEP_SIZE);
    write_u64(&w, cut->released_ms);
    write_u64(&w, cut->max_bytes);
    return state_dir_put(HISTORY_CUT_FILE, bytes, sizeof bytes);
}

bool history_has_age_limit(const struct retention_limits *keep)
{
    return keep->max_age_ms < UINT64_C(36500) * 24 * 3600 * 1000;
}

bool history_is_cut_short(const struct retention_limits *keep, uint64_t now_ms)
{
    uint8_t bytes[FILE_BYTES];
    uint64_t cause, released_ms, max_bytes;
    struct reader r;
    size_t len;

    if (keep->archive || keep->max_bytes == 0 || !history_has_age_limit(keep) ||
        small_file_read(HISTORY_CUT_FILE, bytes, sizeof bytes, &len) != ERR_OK ||
        len != sizeof bytes)
        return false;
    r = reader_of(bytes, len);
    cause = read_u64(&r);
    released_ms = read_u64(&r);
    max_bytes = read_u64(&r);
    return cause == CAUSE_KEEP_SIZE && keep->max_bytes <= max_bytes &&
           now_ms - min_u64(now_ms, released_ms) < keep->max_age_ms;
}
