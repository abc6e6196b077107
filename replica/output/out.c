#include "replica/output/out.h"

#include <errno.h>
#include <fcntl.h>
#include <langinfo.h>
#include <locale.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <wchar.h>
#include <wctype.h>

#include "common/text/time_text.h"

static bool in_color, in_utf8;
static int broken_by; /* errno */

static bool wants_color(const char *color)
{
    const char *no = getenv("NO_COLOR"), *term = getenv("TERM");

    if (color != NULL && strcmp(color, "auto") != 0)
        return strcmp(color, "always") == 0;
    return isatty(STDOUT_FILENO) && (no == NULL || *no == '\0') && term != NULL &&
           strcmp(term, "dumb") != 0;
}

/* A descriptor that was closed would be given to the next file that is opened, and be written to. */
static void fill_descriptors(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDONLY) < 0)
            _exit(1);
}

void ctl_out_open(const char *color, bool utc)
{
    fill_descriptors();
    signal(SIGPIPE, SIG_IGN);
    setlocale(LC_CTYPE, "");
    in_utf8 = strcmp(nl_langinfo(CODESET), "UTF-8") == 0;
    in_color = wants_color(color);
    time_text_use_utc(utc);
}

bool ctl_out_broken(void)
{
    if (ferror(stdout) && broken_by == 0)
        broken_by = errno != 0 ? errno : EIO;
    return broken_by != 0;
}

void ctl_out_fail(int error)
{
    broken_by = error;
}

bool ctl_out_close(void)
{
    errno = 0;
    if (fflush(stdout) != 0 && broken_by == 0)
        broken_by = errno;
    if (!ctl_out_broken())
        return true;
    if (broken_by != EPIPE)
        ctl_complain("cannot write the output: %s", strerror(broken_by));
    return false;
}

bool ctl_out_utf8(void)
{
    return in_utf8;
}

const char *ctl_color(enum ctl_color color)
{
    static const char *const codes[] = {[CTL_PLAIN] = "\033[0m",
                                        [CTL_GOOD] = "\033[32m",
                                        [CTL_WARN] = "\033[33m",
                                        [CTL_BAD] = "\033[1;31m",
                                        [CTL_BOLD] = "\033[1m"};

    return in_color ? codes[color] : "";
}

/* ---- texts ---- */

/* What turns the direction of writing, or cannot be seen, can make a line look like another one. */
static bool is_format(wchar_t c)
{
    return (c >= 0x200b && c <= 0x200f) || (c >= 0x2028 && c <= 0x202e) ||
           (c >= 0x2060 && c <= 0x206f) || c == 0xfeff || c == 0x061c || c == 0x00ad;
}

/* The bytes of the character at text that may be shown as it is, and its columns; 0: none may. */
static size_t shown(const char *text, size_t len, int *columns)
{
    mbstate_t state = {0};
    wchar_t c;
    size_t bytes;

    *columns = 1;
    if (*text >= 0x20 && *text < 0x7f)
        return 1;
    if (!in_utf8)
        return 0;
    bytes = mbrtowc(&c, text, len, &state);
    if (bytes == 0 || bytes > len || !iswprint((wint_t)c) || is_format(c))
        return 0;
    *columns = wcwidth(c) < 0 ? 1 : wcwidth(c);
    return bytes;
}

static int print_escaped(const char *text, size_t len, bool doubles_backslash)
{
    int all = 0, columns;

    while (len > 0) {
        size_t bytes = shown(text, len, &columns);

        if (bytes == 0) {
            columns = printf("\\x%02x", (unsigned char)*text);
            bytes = 1;
        } else if (*text == '\\' && doubles_backslash) {
            columns = printf("\\\\");
        } else if (bytes == 1) {
            putchar_unlocked(*text);
        } else {
            fwrite(text, 1, bytes, stdout);
        }
        all += columns;
        text += bytes;
        len -= bytes;
    }
    return all;
}

int ctl_print_text(const char *text, size_t len)
{
    return print_escaped(text, len, true);
}

void ctl_print_line(const char *prefix, const char *text)
{
    fputs(prefix, stdout);
    ctl_print_text(text, strlen(text));
    putchar('\n');
}

int ctl_print_key(const char *key)
{
    return print_escaped(key, strlen(key), false);
}

int ctl_text_width(const char *text, bool is_key)
{
    int width = 0, columns;

    for (size_t at = 0, len = strlen(text); at < len; width += columns) {
        const size_t bytes = shown(text + at, len - at, &columns);

        if (bytes == 0)
            columns = (int)strlen("\\xNN");
        else if (text[at] == '\\' && !is_key)
            columns = 2;
        at += bytes > 0 ? bytes : 1;
    }
    return width;
}

/* Part of a sentence, which may quote an etcd or a file's name. */
static void print_word(const char *text, size_t len)
{
    int columns;

    while (len > 0) {
        size_t bytes = shown(text, len, &columns);

        if (bytes == 0)
            putchar('?');
        else
            fwrite(text, 1, bytes, stdout);
        bytes += bytes == 0;
        text += bytes;
        len -= bytes;
    }
}

void ctl_print_wrapped(const char *text, int at, int indent)
{
    enum { COLUMNS = 79 };
    bool first = true;

    while (*text != '\0') {
        int len = (int)strcspn(text, " ");

        if (!first && at + 1 + len > COLUMNS) {
            printf("\n%*s", indent, "");
            at = indent;
        } else if (!first) {
            putchar(' ');
            at++;
        }
        print_word(text, (size_t)len);
        at += len;
        text += len;
        text += strspn(text, " ");
        first = false;
    }
    putchar('\n');
}

/* ASCII whatever is in it: JSON allows it, and nothing in it can speak to a terminal. */
void ctl_print_json(const json_t *json)
{
    if (json == NULL || json_dumpf(json, stdout, JSON_COMPACT | JSON_ENSURE_ASCII) != 0) {
        if (!ferror(stdout))
            ctl_complain("out of memory");
        return;
    }
    putchar('\n');
}

void ctl_print_json_new(json_t *json)
{
    ctl_print_json(json);
    json_decref(json);
}

void ctl_complain(const char *format, ...)
{
    char text[1024];
    size_t len;
    va_list args;
    int columns;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    len = strlen(text);
    for (size_t at = 0, bytes; at < len; at += bytes) {
        bytes = shown(text + at, len - at, &columns);
        if (bytes == 0) {
            text[at] = '?';
            bytes = 1;
        }
    }
    fprintf(stderr, "tallyctl: %s\n", text);
}
