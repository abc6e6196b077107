#include "replica/ctl/lib/time_codes.h"

#include <assert.h>
#include <string.h>
#include <time.h>

#include "common/base/clock.h"
#include "common/conf/conf.h"

/* A pattern may be longer than the names that it matches. */
enum { WORD_SIZE = 256 };

/* Expands code by code, because a pattern may have wildcards anywhere. */
static bool expand(const char *word, const struct tm *tm, char out[WORD_SIZE])
{
    size_t len = 0;

    if (word == NULL || strchr(word, '%') == NULL)
        return false;
    for (; *word != '\0'; word++) {
        char piece[CONF_PAGE_PATTERN_MAX + 1] = {*word};

        if (*word == '%' &&
            !conf_page_expand_pattern((char[]){'%', *++word, '\0'}, tm, piece))
            return false;
        if (len + strlen(piece) >= WORD_SIZE)
            return false;
        len = (size_t)(stpcpy(out + len, piece) - out);
    }
    return true;
}

void time_codes_expand(struct ctl_cmdline *cmdline, const struct ctl_command *command)
{
    static const int options[] = {CTL_OPT_COUNTER, CTL_OPT_NAME, CTL_OPT_NOTES};
    enum { OPTIONS = sizeof options / sizeof *options };
    static char args[CTL_MANY_ARGS][WORD_SIZE], values[OPTIONS][WORD_SIZE];
    static char *arg_list[CTL_MANY_ARGS + 1];
    const bool all = command->time_codes == CTL_TIME_CODES_ALL_ARGS;
    const time_t now = (time_t)(clock_wall_ms() / 1000);
    struct tm tm;

    /* With --import, tallyctl notes writes. */
    if (cmdline->option[CTL_OPT_IMPORT] != NULL ||
        (cmdline->option[CTL_OPT_UTC] != NULL ? gmtime_r(&now, &tm)
                                              : localtime_r(&now, &tm)) == NULL)
        return;
    assert(cmdline->arg_count <= CTL_MANY_ARGS);
    /* The command line that this one was copied from keeps its arguments. */
    for (int i = 0; i < cmdline->arg_count; i++)
        arg_list[i] = cmdline->arg[i];
    cmdline->arg = arg_list;
    for (int i = 0; i < cmdline->arg_count && i < (all ? CTL_MANY_ARGS : 1); i++)
        if (expand(cmdline->arg[i], &tm, args[i]))
            cmdline->arg[i] = args[i];
    for (size_t i = 0; i < OPTIONS; i++)
        if (expand(cmdline->option[options[i]], &tm, values[i]))
            cmdline->option[options[i]] = values[i];
}

const char *time_codes_pattern(const char *word)
{
    static const char codes[] = "YmdHM";
    static const char *const digits[] = {"[12][0-9][0-9][0-9]", "[01][0-9]", "[0-3][0-9]",
                                         "[0-2][0-9]", "[0-5][0-9]"};
    static char pattern[WORD_SIZE * sizeof "[12][0-9][0-9][0-9]" / 2];
    char *end = pattern;

    if (word == NULL || strchr(word, '%') == NULL || strlen(word) >= WORD_SIZE)
        return NULL;
    for (; *word != '\0'; word++) {
        const char *code =
            *word == '%' && word[1] != '\0' ? strchr(codes, word[1]) : NULL;

        if (*word != '%') {
            *end++ = *word;
        } else if (code != NULL) {
            end = stpcpy(end, digits[code - codes]);
            word++;
        } else {
            return NULL;
        }
    }
    *end = '\0';
    return pattern;
}
