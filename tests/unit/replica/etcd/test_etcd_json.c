/* tests/unit/replica/etcd/test_etcd_json.c: requests and answers of etcd's JSON gateway, as etcd 3.4.23 takes and gives them. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/etcd/json.h"

#define HEADER \
    "\"header\":{\"cluster_id\":\"18446744073709551615\",\"member_id\":\"1\",\"revision\":\"7\",\"raft_term\":\"2\"}"

static struct etcd_json_shape shape;
static struct etcd_json_response answer;

static void end(void)
{
    etcd_json_response_free(&answer);
}

TestSuite(etcd_text, .fini = end);

static struct kv_bytes text(const char *chars)
{
    return (struct kv_bytes){chars, strlen(chars)};
}

static void expect_body(const struct kv_request *request, const char *path,
                        const char *body)
{
    char *made = etcd_json_encode_request(request, &shape);

    cr_assert_str_eq(made, body);
    cr_assert_str_eq(etcd_json_path(&shape), path);
    free(made);
}

static void expect_op(struct kv_op op, const char *json)
{
    const struct kv_request request = {.txn = {.then = &op, .then_count = 1}};
    char body[512];

    snprintf(body, sizeof body, "{\"compare\":[],\"success\":[%s],\"failure\":[]}", json);
    expect_body(&request, "/v3/kv/txn", body);
}

/* An answer to a transaction with one op of this kind, or none. */
static void read_txn(int kind, unsigned status, const char *body)
{
    shape = (struct etcd_json_shape){.then_count = kind >= 0, .then = {(uint8_t)kind}};
    etcd_json_response_free(&answer);
    etcd_json_decode_response(&shape, status, body, strlen(body), &answer);
}

static void expect_bytes(struct kv_bytes bytes, const char *chars)
{
    cr_assert_eq(bytes.len, strlen(chars));
    cr_assert_arr_eq(bytes.bytes, chars, bytes.len);
}

/* ---- requests ---- */

Test(etcd_text, a_transaction_has_its_comparisons_and_both_lists)
{
    const struct kv_compare compares[] = {
        {.key = text("a"), .test = KV_VERSION_IS, .version = UINT64_MAX},
        {.key = text("b"), .test = KV_VALUE_IS, .value = text("")},
    };
    const struct kv_op put = {
        .kind = KV_PUT, .key = text("a"), .value = {"\0\xff", 2}, .lease = 9};
    const struct kv_op get = {.kind = KV_GET, .key = text("a"), .revision = 5};
    const struct kv_request request = {.txn = {compares, &put, &get, .compare_count = 2,
                                               .then_count = 1, .otherwise_count = 1}};

    expect_body(
        &request, "/v3/kv/txn",
        "{\"compare\":["
        "{\"key\":\"YQ==\",\"target\":\"VERSION\",\"result\":\"EQUAL\",\"version\":\"18446744073709551615\"},"
        "{\"key\":\"Yg==\",\"target\":\"VALUE\",\"result\":\"EQUAL\",\"value\":\"\"}],"
        "\"success\":[{\"request_put\":{\"key\":\"YQ==\",\"value\":\"AP8=\",\"lease\":\"9\"}}],"
        "\"failure\":[{\"request_range\":{\"key\":\"YQ==\",\"revision\":\"5\"}}]}");
    cr_assert(shape.writes);
}

Test(etcd_text, a_lease_is_asked_for_by_its_seconds)
{
    const struct kv_request request = {.kind = KV_GRANT, .ttl_s = 60};

    expect_body(&request, "/v3/lease/grant", "{\"TTL\":\"60\"}");
}

Test(etcd_text, the_members_are_asked_for_in_the_order_of_all_requests)
{
    const struct kv_request request = {.kind = KV_MEMBERS};

    expect_body(&request, "/v3/cluster/member/list", "{\"linearizable\":true}");
    cr_assert_not(shape.writes);
}

Test(etcd_text, keys_that_begin_with_a_prefix_end_where_its_last_byte_has_grown)
{
    expect_op((struct kv_op){.kind = KV_DELETE_PREFIX, .key = text("a/")},
              "{\"request_delete_range\":{\"key\":\"YS8=\",\"range_end\":\"YTA=\"}}");
    expect_op((struct kv_op){.kind = KV_DELETE_PREFIX, .key = text("a\xff\xff")},
              "{\"request_delete_range\":{\"key\":\"Yf//\",\"range_end\":\"Yg==\"}}");
}

Test(etcd_text, a_prefix_that_cannot_grow_has_no_end)
{
    expect_op((struct kv_op){.kind = KV_DELETE_PREFIX, .key = text("\xff")},
              "{\"request_delete_range\":{\"key\":\"/w==\",\"range_end\":\"AA==\"}}");
    expect_op((struct kv_op){.kind = KV_DELETE_PREFIX},
              "{\"request_delete_range\":{\"key\":\"AA==\",\"range_end\":\"AA==\"}}");
}

Test(etcd_text, keys_after_one_begin_a_zero_byte_above_it_and_never_before_the_prefix)
{
    expect_op(
        (struct kv_op){
            .kind = KV_GET_PREFIX, .key = text("b"), .after = text("bc"), .limit = 3},
        "{\"request_range\":{\"key\":\"YmMA\",\"range_end\":\"Yw==\",\"revision\":\"0\",\"limit\":\"3\"}}");
    expect_op(
        (struct kv_op){.kind = KV_GET_PREFIX, .key = text("b"), .after = text("ax")},
        "{\"request_range\":{\"key\":\"Yg==\",\"range_end\":\"Yw==\",\"revision\":\"0\",\"limit\":\"0\"}}");
}

Test(etcd_text, more_entries_or_bytes_than_kv_h_allows_do_not_fit)
{
    static struct kv_op ops[KV_OPS_MAX + 1];
    static char bytes[KV_BYTES_MAX];
    struct kv_request request = {.txn = {.then = ops, .then_count = KV_OPS_MAX}};

    cr_assert(etcd_json_fits(&request));
    ops[0].value = (struct kv_bytes){bytes, sizeof bytes};
    cr_assert(etcd_json_fits(&request));
    ops[1].key = text("a");
    cr_assert_not(etcd_json_fits(&request));
    ops[1].key.len = 0;
    request.txn.then_count++;
    cr_assert_not(etcd_json_fits(&request));
}

/* ---- answers ---- */

Test(etcd_text, keys_come_with_their_values_and_revisions)
{
    read_txn(
        KV_GET_PREFIX, 200,
        "{" HEADER
        ",\"succeeded\":true,\"responses\":[{\"response_range\":{\"header\":{\"revision\":\"7\"},"
        "\"kvs\":[{\"key\":\"YQ==\",\"create_revision\":\"2\",\"mod_revision\":\"5\",\"version\":\"3\","
        "\"value\":\"AP8=\",\"lease\":\"4\"},{\"key\":\"Yg==\"}],\"more\":true,\"count\":\"9\"}}]}");
    cr_assert_eq(answer.kv.outcome, KV_OK);
    cr_assert_eq(answer.error, ETCD_ERR_NONE);
    cr_assert_eq(answer.kv.cluster_id, UINT64_MAX);
    cr_assert_eq(answer.kv.revision, 7);
    cr_assert_eq(answer.kv.term, 2);
    cr_assert(answer.kv.succeeded);
    cr_assert_eq(answer.kv.result_count, 1);
    cr_assert_eq(answer.kv.results[0].count, 2);
    cr_assert(answer.kv.results[0].more);

    const struct kv_pair *pairs = answer.kv.results[0].pairs;
    expect_bytes(pairs[0].key, "a");
    cr_assert_arr_eq(pairs[0].value.bytes, "\0\xff", 2);
    cr_assert_eq(pairs[0].create_revision, 2);
    cr_assert_eq(pairs[0].mod_revision, 5);
    cr_assert_eq(pairs[0].version, 3);
    expect_bytes(pairs[1].key, "b");
    expect_bytes(pairs[1].value, "");
}

Test(etcd_text, members_that_are_not_known_do_no_harm)
{
    read_txn(KV_PUT, 200,
             "{\"new\":[1,{}]," HEADER
             ",\"succeeded\":true,\"responses\":[{\"response_put\":{\"new\":null}}]}");
    cr_assert_eq(answer.kv.outcome, KV_OK);
    cr_assert_eq(answer.kv.results[0].count, 0);
}

Test(etcd_text, an_answer_without_succeeded_is_that_of_the_other_list)
{
    read_txn(KV_PUT, 200, "{" HEADER "}");
    cr_assert_eq(answer.kv.outcome, KV_OK);
    cr_assert_not(answer.kv.succeeded);
    cr_assert_eq(answer.kv.result_count, 0);
}

Test(etcd_text, a_lease_has_an_id)
{
    const char *good = "{" HEADER ",\"ID\":\"77\",\"TTL\":\"60\"}";

    shape = (struct etcd_json_shape){.kind = KV_GRANT};
    etcd_json_decode_response(&shape, 200, good, strlen(good), &answer);
    cr_assert_eq(answer.kv.outcome, KV_OK);
    cr_assert_eq(answer.kv.lease, 77);
    etcd_json_decode_response(&shape, 200, "{" HEADER "}", strlen("{" HEADER "}"),
                              &answer);
    cr_assert_eq(answer.kv.outcome, KV_UNKNOWN);
}

static void read_members(const char *body)
{
    shape = (struct etcd_json_shape){.kind = KV_MEMBERS};
    etcd_json_response_free(&answer);
    etcd_json_decode_response(&shape, 200, body, strlen(body), &answer);
}

Test(etcd_text, the_members_have_ids)
{
    read_members("{\"header\":{\"cluster_id\":\"5\",\"raft_term\":\"2\"},\"members\":["
                 "{\"ID\":\"18446744073709551615\",\"name\":\"e1\",\"clientURLs\":[]},"
                 "{\"ID\":\"9\",\"isLearner\":true}]}");
    cr_assert_eq(answer.kv.outcome, KV_OK);
    cr_assert_eq(answer.kv.cluster_id, 5);
    cr_assert_eq(answer.kv.member_count, 2);
    cr_assert_eq(answer.kv.members[0], UINT64_MAX);
    cr_assert_eq(answer.kv.members[1], 9);
}

Test(etcd_text, a_list_without_members_or_ids_is_malformed)
{
    static const char *const bodies[] = {
        "{" HEADER "}",
        "{" HEADER ",\"members\":[]}",
        "{" HEADER ",\"members\":{\"ID\":\"1\"}}",
        "{" HEADER ",\"members\":[{\"ID\":\"1\"},{\"name\":\"e2\"}]}",
        "{" HEADER ",\"members\":[7]}",
    };

    for (size_t i = 0; i < sizeof bodies / sizeof bodies[0]; i++) {
        read_members(bodies[i]);
        cr_assert_eq(answer.kv.outcome, KV_UNKNOWN, "%s", bodies[i]);
    }
}

Test(etcd_text, nobody_knows_what_a_malformed_answer_means)
{
    static const char *const bodies[] = {
        "",
        "{",
        "[]",
        "{}",
        "{" HEADER ",\"succeeded\":true}",
        "{" HEADER ",\"succeeded\":1,\"responses\":[{\"response_put\":{}}]}",
        "{" HEADER ",\"succeeded\":true,\"responses\":[{}]}",
        "{" HEADER ",\"succeeded\":true,\"responses\":[{\"response_range\":{}}]}",
        "{" HEADER
        ",\"succeeded\":true,\"responses\":[{\"response_put\":{}},{\"response_put\":{}}]}",
        "{\"header\":{\"revision\":\"-7\"},\"succeeded\":true,\"responses\":[{\"response_put\":{}}]}",
        "{\"header\":{\"revision\":\"18446744073709551616\"},\"succeeded\":true,\"responses\":[{\"response_put\":{}}]}",
    };

    for (size_t i = 0; i < sizeof bodies / sizeof bodies[0]; i++) {
        read_txn(KV_PUT, 200, bodies[i]);
        cr_assert_eq(answer.kv.outcome, KV_UNKNOWN, "%s", bodies[i]);
        cr_assert_eq(answer.error, ETCD_ERR_BROKEN);
        cr_assert_neq(answer.message[0], '\0');
    }
    read_txn(
        KV_GET, 200,
        "{" HEADER
        ",\"succeeded\":true,\"responses\":[{\"response_range\":{\"kvs\":[{\"key\":\"YQ\"}]}}]}");
    cr_assert_eq(answer.kv.outcome, KV_UNKNOWN);
}

/* ---- errors ---- */

static void expect_error(const char *message, int code, enum kv_outcome outcome,
                         enum etcd_error trouble)
{
    char body[512];

    snprintf(body, sizeof body, "{\"error\":\"%s\",\"message\":\"%s\",\"code\":%d}",
             message, message, code);
    read_txn(KV_PUT, 400, body);
    cr_assert_eq(answer.kv.outcome, outcome, "%s", message);
    cr_assert_eq(answer.error, trouble, "%s", message);
    cr_assert_str_eq(answer.message, message);
}

Test(etcd_text, an_error_says_whether_the_request_can_have_been_applied)
{
    expect_error("etcdserver: too many operations in txn request", 3, KV_TOO_LARGE,
                 ETCD_ERR_NONE);
    expect_error("etcdserver: request is too large", 3, KV_TOO_LARGE, ETCD_ERR_NONE);
    expect_error("etcdserver: duplicate key given in txn request", 3, KV_REFUSED,
                 ETCD_ERR_OTHER);
    expect_error("etcdserver: requested lease not found", 5, KV_LEASE_EXPIRED,
                 ETCD_ERR_NONE);
    expect_error("etcdserver: permission denied", 7, KV_REFUSED, ETCD_ERR_PERMISSION);
    expect_error("etcdserver: mvcc: database space exceeded", 8, KV_UNKNOWN,
                 ETCD_ERR_FULL);
    expect_error("etcdserver: mvcc: required revision has been compacted", 11,
                 KV_COMPACTED, ETCD_ERR_NONE);
    expect_error("etcdserver: mvcc: required revision is a future revision", 11,
                 KV_REFUSED, ETCD_ERR_OTHER);
    expect_error("etcdserver: request timed out", 14, KV_UNKNOWN, ETCD_ERR_NO_LEADER);
    expect_error("context deadline exceeded", 2, KV_UNKNOWN, ETCD_ERR_NO_LEADER);
    for (int code = 9; code <= 14; code += 5)
        expect_error("etcdserver: rpc not supported for learner", code, KV_REFUSED,
                     ETCD_ERR_LEARNER);
    expect_error("etcdserver: corrupt cluster", 15, KV_UNKNOWN, ETCD_ERR_OTHER);
}

Test(etcd_text, an_error_of_etcd_3_6_has_other_members)
{
    read_txn(
        KV_PUT, 404,
        "{\"code\":5,\"message\":\"etcdserver: requested lease not found\",\"details\":[]}");
    cr_assert_eq(answer.kv.outcome, KV_LEASE_EXPIRED);
}

Test(etcd_text, a_new_token_is_wanted_when_the_old_one_is_refused)
{
    expect_error("etcdserver: invalid auth token", 16, KV_REFUSED, ETCD_ERR_OTHER);
    cr_assert(answer.token_refused);
    expect_error("etcdserver: permission denied", 7, KV_REFUSED, ETCD_ERR_PERMISSION);
    cr_assert_not(answer.token_refused);
}

Test(etcd_text, what_answers_before_the_gateway_is_told_by_its_words)
{
    read_txn(KV_PUT, 404, "Not Found\n");
    cr_assert_eq(answer.error, ETCD_ERR_GATEWAY);
    cr_assert_eq(answer.kv.outcome, KV_REFUSED);
    cr_assert_str_eq(answer.message, "HTTP status 404: Not Found");
    read_txn(KV_PUT, 400,
             "CommonName of client sending a request against gateway will be ignored\n");
    cr_assert_eq(answer.error, ETCD_ERR_COMMON_NAME);
    read_txn(KV_PUT, 502, "Bad Gateway");
    cr_assert_eq(answer.error, ETCD_ERR_BROKEN);
    cr_assert_eq(answer.kv.outcome, KV_UNKNOWN);
}

Test(etcd_text, a_long_error_is_cut)
{
    static char body[4096];

    memset(body, 'x', sizeof body - 1);
    read_txn(KV_PUT, 500, body);
    cr_assert_eq(strlen(answer.message), ETCD_JSON_MESSAGE_MAX - 1);
}

/* ---- users and versions ---- */

static char *token_of(unsigned status, const char *body)
{
    return etcd_json_decode_token(status, body, strlen(body), &answer);
}

Test(etcd_text, a_login_brings_a_token_or_the_reason_why_not)
{
    char *body = etcd_json_encode_login("tally", "\"secret\""),
         *token = token_of(200, "{" HEADER ",\"token\":\"abc.14\"}");

    cr_assert_str_eq(body, "{\"name\":\"tally\",\"password\":\"\\\"secret\\\"\"}");
    cr_assert_str_eq(token, "abc.14");
    free(body);
    free(token);
    cr_assert_null(token_of(
        400,
        "{\"message\":\"etcdserver: authentication failed, invalid user ID or password\",\"code\":3}"));
    cr_assert_eq(answer.error, ETCD_ERR_PASSWORD);
    cr_assert_null(token_of(200, "{}"));
    cr_assert_eq(answer.error, ETCD_ERR_BROKEN);
}

Test(etcd_text, an_etcd_that_asks_for_no_users_needs_no_token)
{
    char *token = token_of(
        412, "{\"message\":\"etcdserver: authentication is not enabled\",\"code\":9}");

    cr_assert_str_eq(token, "");
    free(token);
}

Test(etcd_text, only_versions_from_3_4_on_will_do_and_some_lose_data)
{
    static const char *const body =
        "{\"etcdserver\":\"3.4.23\",\"etcdcluster\":\"3.4.0\"}";
    char version[ETCD_JSON_VERSION_MAX];
    const char *advice;

    cr_assert(etcd_json_decode_version(body, strlen(body), version));
    cr_assert_str_eq(version, "3.4.23");
    cr_assert_not(etcd_json_decode_version("{}", 2, version));
    cr_assert_eq(etcd_error_check_version("3.3.27", &advice), ETCD_ERR_VERSION);
    cr_assert_eq(etcd_error_check_version("3.4.23", &advice), ETCD_ERR_NONE);
    cr_assert_str_empty(advice);
    cr_assert_eq(etcd_error_check_version("3.5.5", &advice), ETCD_ERR_NONE);
    cr_assert_not(*advice == '\0');
    cr_assert_eq(etcd_error_check_version("3.6.0-rc.1", &advice), ETCD_ERR_NONE);
    cr_assert_str_empty(advice);
}

static bool read_status(const char *rest, struct etcd_json_status *said)
{
    char body[512];

    snprintf(body, sizeof body, "{" HEADER ",\"raftIndex\":\"48\"%s}", rest);
    return etcd_json_decode_status(200, body, strlen(body), said);
}

Test(etcd_text, a_member_says_how_far_it_has_applied_the_log)
{
    struct etcd_json_status said;

    cr_assert(read_status(",\"leader\":\"1\",\"raftAppliedIndex\":\"47\"", &said));
    cr_assert_eq(said.cluster, UINT64_MAX);
    cr_assert_eq(said.revision, 7);
    cr_assert_eq(said.index, 47);
    cr_assert(said.serves);
    cr_assert_not(read_status("", &said));
    cr_assert_not(etcd_json_decode_status(200, "", 0, &said));
}

Test(etcd_text, a_member_without_a_leader_and_a_learner_serve_nobody)
{
    struct etcd_json_status said;

    cr_assert(read_status(",\"raftAppliedIndex\":\"47\"", &said));
    cr_assert_not(said.serves);
    cr_assert(read_status(
        ",\"raftAppliedIndex\":\"47\",\"leader\":\"1\",\"isLearner\":true", &said));
    cr_assert_not(said.serves);
}

Test(etcd_text, a_sentence_about_trouble_names_the_endpoint_the_cause_and_the_cure)
{
    char said[ETCD_ERROR_TEXT_MAX];

    for (int trouble = ETCD_ERR_NONE + 1; trouble <= ETCD_ERR_OTHER; trouble++) {
        etcd_error_explain((enum etcd_error)trouble, "http://a:1", "words", said);
        cr_assert_eq(strncmp(said, "http://a:1 ", 11), 0);
        cr_assert_not_null(strstr(said, " (words): "));
        cr_assert_null(strstr(said, "(null)"));
    }
}
