/* tests/unit/replica/health/test_readiness.c: Tests deciding whether a node is serving,
 * and the message for each reason why it is not. */
#include <criterion/criterion.h>
#include <jansson.h>
#include <string.h>

#include "replica/health/readiness.h"

/* Each case has the relevant part of a response to the control request `status`, and the
 * expected reason and message fragments. */
static const struct {
    enum readiness_reason reason;
    const char *status, *what, *remedy;
} cases[] = {
    {READINESS_YES, "{}", "", ""},
    {READINESS_STOPPING, "{\"calls\": {\"stopping\": true}, \"full\": true}",
     "it accepts no new calls", "systemctl start tally"},
    {READINESS_FULL, "{\"full\": true, \"joining\": true}", "the disk is full",
     "free up space"},
    {READINESS_JOINING, "{\"joining\": true, \"peers\": {\"connected\": 0}}",
     "must first catch up", "no peer is connected: start one"},
    {READINESS_JOINING, "{\"joining\": true, \"peers\": {\"connected\": 1}}",
     "must first catch up", "wait; tallyctl peers"},
    {READINESS_COPIES,
     "{\"copies\": {\"wanted\": 2, \"nodes\": 1, \"to_be_had\": false}}",
     "copies = 2, and 1 node is connected", "start the other nodes"},
    {READINESS_COPIES,
     "{\"copies\": {\"wanted\": 2, \"nodes\": 2, \"to_be_had\": false}}",
     "until 2 nodes have all", "which node is lagging"},
    {READINESS_YES, "{\"copies\": {\"wanted\": 2, \"nodes\": 1, \"to_be_had\": true}}",
     "", ""},
    {READINESS_WORKERS,
     "{\"calls\": {\"workers\": {\"wanted\": 2, \"taking\": 0, \"busy\": 0, \"lacking\": "
     "0}}}",
     "no worker is running", "tallyd's log"},
    {READINESS_DESCRIPTORS,
     "{\"calls\": {\"workers\": {\"wanted\": 2, \"taking\": 0, \"busy\": 1, \"lacking\": "
     "1}}}",
     "are out of file descriptors", "LimitNOFILE="},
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

Test(readiness, each_unready_status_gives_its_reason_and_remedy)
{
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        json_t *status = json_loads(cases[i].status, 0, NULL);
        struct readiness_facts facts;
        struct readiness readiness;

        cr_assert_not_null(status, "%s", cases[i].status);
        readiness_read(status, &facts);
        readiness_evaluate(&facts, &readiness);
        cr_expect_eq(readiness.reason, cases[i].reason, "%s", cases[i].status);
        cr_expect_not_null(strstr(readiness.what, cases[i].what), "%s", readiness.what);
        cr_expect_not_null(strstr(readiness.remedy, cases[i].remedy), "%s",
                           readiness.remedy);
        json_decref(status);
    }
}

/* A state process cannot report that it is down or hung, so these two facts do not come
 * from its status. */
Test(readiness, a_down_or_hung_state_process_takes_precedence)
{
    struct readiness readiness;

    readiness_evaluate(&(struct readiness_facts){.down = true, .full = true}, &readiness);
    cr_expect_eq(readiness.reason, READINESS_DOWN);
    readiness_evaluate(&(struct readiness_facts){.hung = true, .full = true}, &readiness);
    cr_expect_eq(readiness.reason, READINESS_HUNG);
}

/* Monitoring relies on each reason's name, and operators on its complete texts. */
Test(readiness, each_reason_has_a_name_and_untruncated_problem_and_remedy_texts)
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
        struct readiness readiness;

        readiness_evaluate(&facts[reason], &readiness);
        cr_expect_eq(readiness.reason, reason);
        cr_expect_gt(strlen(readiness_name(reason)), 3);
        cr_expect_gt(strlen(readiness.what), 10);
        cr_expect_gt(strlen(readiness.remedy), 10);
        cr_expect_lt(strlen(readiness.what), sizeof readiness.what - 1, "%s",
                     readiness.what);
        cr_expect_lt(strlen(readiness.remedy), sizeof readiness.remedy - 1, "%s",
                     readiness.remedy);
    }
}
