/* replica/history/reader/host.h: What the reader of the log needs from the program that runs
 * it, which is tallyctl or the history process of the HTTP API. */
#ifndef REPLICA_HISTORY_READER_HOST_H
#define REPLICA_HISTORY_READER_HOST_H
#include <jansson.h>
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "replica/engine/block/crypto.h"

enum history_problem {
    HISTORY_PROBLEM_GAP = 1,   /* the log does not reach back far enough */
    HISTORY_PROBLEM_ERROR = 2, /* something is damaged or cannot be read */
    HISTORY_PROBLEM_ANY = HISTORY_PROBLEM_GAP | HISTORY_PROBLEM_ERROR,
};

struct history_host {
    void *arg;
    void (*report)(void *arg, enum history_problem problem, const char *message);
    /* Stores the archive's path, or "" if there is no archive or its path is unknown. */
    void (*find_archive)(void *arg, char dir[PATH_MAX]);
    /* Gets the node's public key. Returns false if it is unknown. */
    bool (*find_key)(void *arg, struct public_key *key);
    unsigned muted; /* the problems for which `report` is not called */
    /* Returns a new array with the corrections of a range's calls, as call_corrections_new() takes it, or
     * NULL after reporting why it cannot. Without this function, calls are read as they were counted. */
    json_t *(*find_corrections)(void *arg, uint64_t since_ms, uint64_t until_ms);
};

/* Formats a message, and reports it as HISTORY_PROBLEM_ERROR. */
void history_host_error(const struct history_host *host, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
