#include "replica/ctl/lib/input/datetime.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "common/conf/value.h"

enum { DAY_S = 24 * 3600, TEXT_SIZE = 64 };

#define EXPECTED                                                                           \
    "expected a time such as 2026-11-23T15:04:05Z, '2026-11-23 15:04', 15:04, or 10m for " \
    "ten minutes ago"
static const char unreadable[] = EXPECTED;

/* What a text says of a moment. */
struct typed {
    bool dated, zoned;
    int year, month, day;
    int days; /* if not dated: so many behind today */
    int hour, minute, second;
    unsigned ms;
    long offset_s; /* east of UTC, if zoned */
};

/* ---- its parts ---- */

/* least to most digits, and then none. */
static bool take_number(const char **at, size_t least, size_t most, int *number)
{
    size_t len = strspn(*at, "0123456789");

    if (len < least || len > most)
        return false;
    for (*number = 0; len > 0; len--, ++*at)
        *number = *number * 10 + (**at - '0');
    return true;
}

static bool take_byte(const char **at, const char *any_of)
{
    if (**at == '\0' || strchr(any_of, **at) == NULL)
        return false;
    ++*at;
    return true;
}

static void skip_blanks(const char **at)
{
    *at += strspn(*at, " \t");
}

static bool take_year_first(const char **at, struct typed *t)
{
    const char separator[] = {(*at)[4], '\0'};

    return strchr("-/.", *separator) != NULL && take_number(at, 4, 4, &t->year) &&
           take_byte(at, separator) && take_number(at, 1, 2, &t->month) &&
           take_byte(at, separator) && take_number(at, 1, 2, &t->day);
}

static bool take_day_first(const char **at, struct typed *t)
{
    return take_number(at, 1, 2, &t->day) && take_byte(at, ".") &&
           take_number(at, 1, 2, &t->month) && take_byte(at, ".") &&
           take_number(at, 4, 4, &t->year);
}

static bool take_date(const char **at, struct typed *t)
{
    const char *begin = *at;

    t->dated =
        strspn(begin, "0123456789") == 4 ? take_year_first(at, t) : take_day_first(at, t);
    if (!t->dated)
        *at = begin;
    return t->dated;
}

/* ".678" or ",678", of any length. */
static bool take_fraction(const char **at, struct typed *t)
{
    unsigned unit = 100;

    if (!take_byte(at, ".,"))
        return true;
    if (strspn(*at, "0123456789") == 0)
        return false;
    for (; **at >= '0' && **at <= '9'; ++*at, unit /= 10)
        t->ms += (unsigned)(**at - '0') * unit;
    return true;
}

static bool take_clock(const char **at, struct typed *t)
{
    if (!take_number(at, 1, 2, &t->hour) || !take_byte(at, ":") ||
        !take_number(at, 2, 2, &t->minute))
        return false;
    if (!take_byte(at, ":"))
        return true;
    return take_number(at, 2, 2, &t->second) && take_fraction(at, t);
}

static bool take_word(const char **at, const char *word)
{
    size_t len = strlen(word);

    if (strncasecmp(*at, word, len) != 0)
        return false;
    *at += len;
    return true;
}

/* "+01:00", "+0100", "+01" */
static bool take_offset(const char **at, struct typed *t)
{
    int hours, minutes = 0, sign = **at == '-' ? -1 : 1;

    if (!take_byte(at, "+-"))
        return false;
    if (strspn(*at, "0123456789") == 4) {
        if (!take_number(at, 4, 4, &hours))
            return false;
        minutes = hours % 100;
        hours /= 100;
    } else if (!take_number(at, 2, 2, &hours) ||
               (take_byte(at, ":") && !take_number(at, 2, 2, &minutes))) {
        return false;
    }
    t->offset_s = sign * (hours * 3600L + minutes * 60L);
    return hours <= 14 && minutes < 60;
}

static bool take_zone(const char **at, struct typed *t)
{
    skip_blanks(at);
    t->zoned = **at != '\0';
    return !t->zoned || take_word(at, "UTC") || take_word(at, "GMT") ||
           take_word(at, "Z") || take_offset(at, t);
}

/* ---- the whole ---- */

static bool day_exists(const struct typed *t)
{
    struct tm tm = {.tm_year = t->year - 1900, .tm_mon = t->month - 1, .tm_mday = t->day};

    return t->year >= 1970 && timegm(&tm) != -1 && tm.tm_mon == t->month - 1 &&
           tm.tm_mday == t->day;
}

/* A second 60 is a leap second. */
static bool clock_exists(const struct typed *t)
{
    if (t->hour == 24)
        return t->minute == 0 && t->second == 0 && t->ms == 0;
    return t->hour < 24 && t->minute < 60 && t->second <= 60;
}

/* Behind a date: T and a time of day, or a blank and perhaps one. */
static bool take_clock_behind(const char **at, struct typed *t)
{
    if (take_byte(at, "Tt"))
        return take_clock(at, t);
    skip_blanks(at);
    return strspn(*at, "0123456789") == 0 || take_clock(at, t);
}

/* In place of a date. */
static bool take_day(const char **at, struct typed *t)
{
    static const struct {
        const char *word;
        int days;
    } words[] = {{"yesterday", -1}, {"today", 0}, {"tomorrow", 1}};

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        size_t len = strlen(words[i].word);

        if (strncasecmp(*at, words[i].word, len) != 0)
            continue;
        *at += len;
        t->days = words[i].days;
        return true;
    }
    return false;
}

static const char *parse(const char *at, struct typed *t)
{
    bool named = take_day(&at, t), dated = !named && take_date(&at, t);

    /* Not a zone: 2026-11-23-09:00 can mean both, and so can 2026-11-23+09:00, which is a blank in a URL. */
    if (dated && (*at == '-' || *at == '+'))
        return "put a blank or a T between the date and the time of day; " EXPECTED;
    if (!(named || dated ? take_clock_behind(&at, t) : take_clock(&at, t)) ||
        !take_zone(&at, t) || *at != '\0')
        return unreadable;
    if (dated && !day_exists(t))
        return "there is no such day; " EXPECTED;
    return clock_exists(t) ? NULL : "there is no such time of day; " EXPECTED;
}

/* The local time at a moment, as if it were UTC. */
static time_t local_clock(time_t moment)
{
    struct tm tm;

    return localtime_r(&moment, &tm) != NULL ? timegm(&tm) : moment;
}

/* When local clocks begin to show `wanted`, or a later time if they leave it out. */
static time_t put_forward(time_t wanted)
{
    time_t low = wanted - 2 * (time_t)DAY_S, high = wanted + 2 * (time_t)DAY_S;

    while (high - low > 1) {
        time_t middle = low + (high - low) / 2;

        if (local_clock(middle) < wanted)
            low = middle;
        else
            high = middle;
    }
    return high;
}

/* wanted: what local clocks show, as if it were UTC. */
static time_t from_local(time_t wanted)
{
    time_t found = 0;
    bool any = false;

    for (int summer = 0; summer <= 1; summer++) {
        struct tm tm;
        time_t moment;

        gmtime_r(&wanted, &tm);
        tm.tm_isdst = summer;
        moment = mktime(&tm);
        if (local_clock(moment) != wanted || (any && moment > found))
            continue;
        found = moment;
        any = true;
    }
    return any ? found : put_forward(wanted);
}

/* Midnight of the day that clocks show at `now`, as if it were UTC. */
static time_t today_of(time_t now, const struct typed *t, bool utc)
{
    time_t clock = t->zoned ? now + t->offset_s : utc ? now : local_clock(now);

    return clock - clock % DAY_S;
}

static time_t datetime_of(const struct typed *t, bool utc, time_t now)
{
    struct tm tm = {.tm_year = t->year - 1900, .tm_mon = t->month - 1, .tm_mday = t->day};
    time_t wanted =
        t->dated ? timegm(&tm) : today_of(now, t, utc) + t->days * (time_t)DAY_S;

    wanted += t->hour * 3600L + t->minute * 60L + t->second;
    if (t->zoned)
        return wanted - t->offset_s;
    return utc ? wanted : from_local(wanted);
}

/* ---- without a date ---- */

static bool read_ago(const char *text, uint64_t now_ms, uint64_t *ms)
{
    static const struct value_unit units[] = {
        {"w", 7 * UINT64_C(1000) * DAY_S, " week weeks "},
        {"d", UINT64_C(1000) * DAY_S, " day days "},
        {"h", 3600000, " hr hrs hour hours "},
        {"m", 60000, " min mins minute minutes "},
        {"s", 1000, " sec secs second seconds "},
        {"ms", 1, " msec msecs millisecond milliseconds "}};
    char span[TEXT_SIZE];
    size_t len = strlen(text);
    uint64_t ago;

    if (len > 4 && strcasecmp(text + len - 4, " ago") == 0)
        len -= 4;
    snprintf(span, sizeof span, "%.*s", (int)len, text);
    if (value_number_parse(span, units, &ago) != ERR_OK)
        return false;
    *ms = now_ms > ago ? now_ms - ago : 0;
    return true;
}

static bool read_seconds(const char *text, uint64_t *ms)
{
    static const struct value_unit seconds[] = {{"", 1, NULL}};
    uint64_t value;

    if (*text != '@' || value_number_parse(text + 1, seconds, &value) != ERR_OK ||
        value > UINT32_MAX * UINT64_C(1000))
        return false;
    *ms = value * 1000;
    return true;
}

const char *datetime_read(const char *text, bool utc, uint64_t now_ms, uint64_t *ms)
{
    struct typed typed = {.dated = false};
    char copy[TEXT_SIZE];
    const char *fault;
    time_t moment;
    size_t len;

    skip_blanks(&text);
    len = strlen(text);
    while (len > 0 && strchr(" \t", text[len - 1]) != NULL)
        len--;
    if (len >= sizeof copy)
        return unreadable;
    memcpy(copy, text, len);
    copy[len] = '\0';
    if (read_ago(copy, now_ms, ms) || read_seconds(copy, ms))
        return NULL;
    fault = parse(copy, &typed);
    if (fault != NULL)
        return fault;
    moment = datetime_of(&typed, utc, (time_t)(now_ms / 1000));
    *ms = moment > 0 ? (uint64_t)moment * 1000 + typed.ms : 0;
    return NULL;
}
