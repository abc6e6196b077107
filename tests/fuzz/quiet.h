/* tests/fuzz/quiet.h: for targets whose inputs are mostly damaged: saying so would be
 * most of the time and all of the output. Stands in for common/base/log.c's functions, so
 * one file of a program includes it. */
#ifndef TESTS_FUZZ_QUIET_H
#define TESTS_FUZZ_QUIET_H
#include "common/base/log.h"

void log_write(enum log_level level, const char *format, ...)
{
    (void)level;
    (void)format;
}

int log_limit_pass(struct log_limit *limit, uint64_t now_ms, uint64_t *suppressed)
{
    (void)limit;
    (void)now_ms;
    *suppressed = 0;
    return 1;
}

const char *log_more(uint64_t suppressed, char text[LOG_MORE_SIZE])
{
    (void)suppressed;
    text[0] = '\0';
    return text;
}

#endif
