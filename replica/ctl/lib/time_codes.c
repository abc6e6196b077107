#include "replica/ctl/lib/time_codes.h"

#include <string.h>
#include <time.h>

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
    const bool all = command->time_codes == CTL_TIME_CODES_ALL_ARGS;
    const time_t now = time(NULL);
    struct tm tm;

    /* With --import, tallyctl notes writes. */
    if (cmdline->option[CTL_OPT_IMPORT] != NULL ||
        (cmdline->option[CTL_OPT_UTC] != NULL ? gmtime_r(&now, &tm)
                                              : localtime_r(&now, &tm)) == NULL)
        return;
    for (int i = 0; i < cmdline->arg_count && i < (all ? CTL_MANY_ARGS : 1); i++)
        if (expand(cmdline->arg[i], &tm, args[i]))
            cmdline->arg[i] = args[i];
    for (size_t i = 0; i < OPTIONS; i++)
        if (expand(cmdline->option[options[i]], &tm, values[i]))
            cmdline->option[options[i]] = values[i];
}
