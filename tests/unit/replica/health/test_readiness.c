/* Whether a node serves, and what of that is said: each state in which it does not. */
#include <criterion/criterion.h>
#include <jansson.h>
#include <string.h>

#include "replica/health/readiness.h"

/* Each is an answer to `status`, as far as it matters. */
static const struct {
    enum readiness_reason reason;
    const char *status, *what, *todo;
} states[] = {
    {READINESS_YES, "{}", "", ""},
    {READINESS_STOPPING, "{\"calls\": {\"stopping\": true}, \"full\": true}",
     "it takes no more calls", "systemctl start tally"},
    {READINESS_FULL, "{\"full\": true, \"joining\": true}", "the disk is full",
     "make room"},
    {READINESS_JOINING, "{\"joining\": true, \"peers\": {\"connected\": 0}}",
     "has to catch up", "no peer is connected: start one"},
    {READINESS_JOINING, "{\"joining\": true, \"peers\": {\"connected\": 1}}",
     "has to catch up", "wait; tallyctl peers"},
    {READINESS_COPIES,
     "{\"copies\": {\"wanted\": 2, \"nodes\": 1, \"to_be_had\": false}}",
     "copies = 2, and 1 nodes are connected", "start the others again"},
    {READINESS_COPIES,
     "{\"copies\": {\"wanted\": 2, \"nodes\": 2, \"to_be_had\": false}}",
     "until 2 nodes hold all", "which node is behind"},
    {READINESS_YES, "{\"copies\": {\"wanted\": 2, \"nodes\": 1, \"to_be_had\": true}}",
     "", ""},
    {READINESS_WORKERS,
     "{\"calls\": {\"workers\": {\"wanted\": 2, \"taking\": 0, \"busy\": 0, \"lacking\": "
     "0}}}",
     "no worker runs", "tallyd's log"},
    {READINESS_DESCRIPTORS,
     "{\"calls\": {\"workers\": {\"wanted\": 2, \"taking\": 0, \"busy\": 1, \"lacking\": "
     "1}}}",
     "can open no more files", "LimitNOFILE="},
    {READINESS_YES,
     "{\"calls\": {\"workers\": {\"wanted\": 2, \"taking\": 1, \"busy\": 0, \"lacking\": "
     "1}}}",
     "", ""},
    {READINESS_YES,
     "{\"calls\": {\"workers\": {\"wanted\": 0, \"taking\": 0, \"busy\": 0, \"lacking\": "
     "0}}}",
     "", ""},
    {READINESS_REFUSED,
     "{\"calls\": {\"taken\": 0, \"refused_ms\": 1000, \"refused_from\": "
     "\"192.0.2.7\"}}",
     "calls from 192.0.2.7 are refused", "allow = 192.0.2.7"},
    {READINESS_YES,
     "{\"calls\": {\"taken\": 1, \"refused_ms\": 1000, \"refused_from\": "
     "\"192.0.2.7\"}}",
     "", ""},
    {READINESS_YES,
     "{\"calls\": {\"taken\": 0, \"refused_ms\": 301000, \"refused_from\": "
     "\"192.0.2.7\"}}",
     "", ""},
};

Test(served, each_state_in_which_nobody_is_served_is_told_with_its_cure)
{
    for (size_t i = 0; i < sizeof states / sizeof states[0]; i++) {
        json_t *status = json_loads(states[i].status, 0, NULL);
        struct readiness_facts facts;
        struct readiness served;

        cr_assert_not_null(status, "%s", states[i].status);
        readiness_read(status, &facts);
        readiness_evaluate(&facts, &served);
        cr_expect_eq(served.reason, states[i].reason, "%s", states[i].status);
        cr_expect_not_null(strstr(served.what, states[i].what), "%s", served.what);
        cr_expect_not_null(strstr(served.remedy, states[i].todo), "%s", served.remedy);
        json_decref(status);
    }
}

/* What no state process can say of itself. */
Test(served, a_state_process_that_is_away_or_hangs_is_told)
{
    struct readiness served;

    readiness_evaluate(&(struct readiness_facts){.down = true, .full = true}, &served);
    cr_expect_eq(served.reason, READINESS_DOWN);
    readiness_evaluate(&(struct readiness_facts){.hung = true, .full = true}, &served);
    cr_expect_eq(served.reason, READINESS_HUNG);
}

/* Monitors and people rely on all of it. */
Test(served, each_reason_has_a_name_a_text_and_a_cure_that_are_not_cut)
{
    const struct readiness_facts facts[READINESS_REASON_COUNT] = {
        [READINESS_STOPPING] = {.stopping = true},
        [READINESS_DOWN] = {.down = true},
        [READINESS_HUNG] = {.hung = true},
        [READINESS_REMOVED] = {.removed = true},
        [READINESS_FULL] = {.full = true},
        [READINESS_JOINING] = {.joining = true, .alone = true},
        [READINESS_COPIES] = {.copies_missing = true, .copies = 100, .nodes = 99},
        [READINESS_WORKERS] = {.workers = 1},
        [READINESS_DESCRIPTORS] = {.workers = 1, .exhausted = 1},
        [READINESS_REFUSED] = {.refused_from =
                                   "1111:2222:3333:4444:5555:6666:7777:8888"}};

    for (enum readiness_reason reason = READINESS_YES + 1;
         reason < READINESS_REASON_COUNT; reason++) {
        struct readiness served;

        readiness_evaluate(&facts[reason], &served);
        cr_expect_eq(served.reason, reason);
        cr_expect_gt(strlen(readiness_name(reason)), 3);
        cr_expect_gt(strlen(served.what), 10);
        cr_expect_gt(strlen(served.remedy), 10);
        cr_expect_lt(strlen(served.what), sizeof served.what - 1, "%s", served.what);
        cr_expect_lt(strlen(served.remedy), sizeof served.remedy - 1, "%s",
                     served.remedy);
    }
}
