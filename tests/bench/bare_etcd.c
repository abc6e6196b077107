/* tests/bench/bare_etcd.c: Baseline for the benchmark of FINAL numbers. Claims numbers
 * from etcd with no log, peers or callers, for comparison with three Tally nodes.
 *
 *   bare_etcd [--clients N] [--batch N] [--seconds S] URL
 *
 * Each client (default 3) keeps one transaction in flight. A transaction claims numbers
 * for one batch of counts (default 1), as a node does: it adds the batch to the client's
 * own key if that key is unchanged, then reads all clients' keys, whose sum is the last
 * number claimed. Prints one line of JSON in the format of bench_ipc. */
#include <curl/curl.h>
#include <getopt.h>
#include <inttypes.h>
#include <pthread.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/samples.h"

enum { CLIENTS_MAX = 16, TEXT_MAX = 32, RESPONSE_MAX = 16 * 1024 };

struct client {
    pthread_t thread;
    const char *url;
    unsigned number; /* client number, starting at 1 */
    CURL *curl;
    struct curl_slist *headers;
    char response[RESPONSE_MAX];
    size_t response_len;
    uint64_t mod_revision; /* mod revision of the client's key; 0 until it exists */
    int64_t sum;           /* value of the client's key */
    int64_t total;         /* last number that this client claimed */
    struct samples samples;
};

static unsigned batch = 1;
/* Prefix of all keys. It contains the pid, so that a run does not see another run's
 * keys. */
static char prefix[TEXT_MAX / 2];
static double deadline;

static void fail(const char *what, const char *why)
{
    fprintf(stderr, "bare_etcd: %s: %s\n", what, why);
    exit(1);
}

/* ---- transactions ---- */

static void base64(const char *text, char out[TEXT_MAX])
{
    sodium_bin2base64(out, TEXT_MAX, (const uint8_t *)text, strlen(text),
                      sodium_base64_VARIANT_ORIGINAL);
}

static size_t on_response_data(char *bytes, size_t item_size, size_t len, void *arg)
{
    struct client *c = arg;

    (void)item_size;
    if (len >= sizeof c->response - c->response_len)
        return 0;
    memcpy(c->response + c->response_len, bytes, len);
    c->response_len += len;
    c->response[c->response_len] = '\0';
    return len;
}

static void client_open(struct client *c)
{
    c->curl = curl_easy_init();
    c->headers = curl_slist_append(NULL, "Content-Type: application/json");
    if (c->curl == NULL || c->headers == NULL)
        fail("open", "no memory");
    c->samples = samples_new();
    curl_easy_setopt(c->curl, CURLOPT_URL, c->url);
    curl_easy_setopt(c->curl, CURLOPT_HTTPHEADER, c->headers);
    curl_easy_setopt(c->curl, CURLOPT_WRITEFUNCTION, on_response_data);
    curl_easy_setopt(c->curl, CURLOPT_WRITEDATA, c);
    curl_easy_setopt(c->curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(c->curl, CURLOPT_PROXY, "");
}

static void client_close(struct client *c)
{
    curl_easy_cleanup(c->curl);
    curl_slist_free_all(c->headers);
    samples_free(&c->samples);
}

/* Finds the next occurrence of `member` at or after *at, advances *at past it, and
 * returns the new *at. Returns NULL if there is none. */
static const char *next_member(const char **at, const char *member)
{
    const char *found = strstr(*at, member);

    if (found != NULL)
        *at = found + strlen(member);
    return found != NULL ? *at : NULL;
}

/* Returns the sum of the values of all clients' keys in an etcd response. */
static int64_t read_total(const char *response)
{
    const char *value;
    int64_t total = 0;

    while ((value = next_member(&response, "\"value\":\"")) != NULL) {
        char text[TEXT_MAX] = "";
        size_t len;

        if (sodium_base642bin((uint8_t *)text, sizeof text - 1, value,
                              strcspn(value, "\""), NULL, &len, NULL,
                              sodium_base64_VARIANT_ORIGINAL) != 0)
            fail("reply", "a value is not base64");
        total += strtoll(text, NULL, 10);
    }
    return total;
}

static void claim(struct client *c)
{
    char text[TEXT_MAX], key[TEXT_MAX], value[TEXT_MAX], range_start[TEXT_MAX],
        range_end[TEXT_MAX];
    char body[512];
    const char *at = c->response, *revision;

    snprintf(text, sizeof text, "%s/%02u", prefix, c->number);
    base64(text, key);
    snprintf(text, sizeof text, "%s/", prefix);
    base64(text, range_start);
    snprintf(text, sizeof text, "%s0", prefix);
    base64(text, range_end);
    snprintf(text, sizeof text, "%" PRId64, c->sum + batch);
    base64(text, value);
    snprintf(
        body, sizeof body,
        "{\"compare\":[{\"key\":\"%s\",\"target\":\"MOD\",\"mod_revision\":\"%" PRIu64
        "\"}],\"success\":[{\"requestPut\":{\"key\":\"%s\",\"value\":\"%s\"}},"
        "{\"requestRange\":{\"key\":\"%s\",\"range_end\":\"%s\"}}]}",
        key, c->mod_revision, key, value, range_start, range_end);
    c->response_len = 0;
    curl_easy_setopt(c->curl, CURLOPT_POSTFIELDS, body);
    if (curl_easy_perform(c->curl) != CURLE_OK)
        fail(c->url, "no answer");
    revision = next_member(&at, "\"revision\":\"");
    if (revision == NULL || strstr(c->response, "\"succeeded\":true") == NULL)
        fail("reply", c->response);
    c->mod_revision = strtoull(revision, NULL, 10);
    c->sum += batch;
    c->total = read_total(at);
}

/* ---- load generation ---- */

static void *run_client(void *arg)
{
    struct client *c = arg;

    do {
        double start = samples_now();

        claim(c);
        samples_add(&c->samples, samples_now() - start);
    } while (samples_now() < deadline);
    return NULL;
}

static void run_load(const char *url, unsigned count, double seconds)
{
    static struct client clients[CLIENTS_MAX];
    struct samples all = samples_new();
    double start = samples_now();
    int64_t sum = 0, total = 0;

    deadline = start + seconds;
    for (unsigned i = 0; i < count; i++) {
        clients[i] = (struct client){.url = url, .number = i + 1};
        client_open(&clients[i]);
        if (pthread_create(&clients[i].thread, NULL, run_client, &clients[i]) != 0)
            fail("load", "no thread");
    }
    for (unsigned i = 0; i < count; i++) {
        pthread_join(clients[i].thread, NULL);
        samples_add_all(&all, &clients[i].samples);
        sum += clients[i].sum;
        if (clients[i].total > total)
            total = clients[i].total;
        client_close(&clients[i]);
    }
    if (total != sum)
        fail("load", "the last number is not the sum of all counts");
    printf("{\"counts\": %" PRId64 ", \"rate\": %.0f", sum,
           (double)sum / (samples_now() - start));
    samples_print(&all);
    samples_free(&all);
}

static double parse_number(const char *text, double max)
{
    char *rest;
    double n = strtod(text, &rest);

    if (*rest != '\0' || n <= 0 || n > max)
        fail(text, "is out of range");
    return n;
}

int main(int argc, char **argv)
{
    static const struct option options[] = {{"clients", required_argument, NULL, 'c'},
                                            {"batch", required_argument, NULL, 'b'},
                                            {"seconds", required_argument, NULL, 's'},
                                            {NULL, 0, NULL, 0}};
    char url[256];
    unsigned clients = 3;
    double seconds = 3;
    int option;

    while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
        if (option == 'c')
            clients = (unsigned)parse_number(optarg, CLIENTS_MAX);
        else if (option == 'b')
            batch = (unsigned)parse_number(optarg, 100000);
        else if (option == 's')
            seconds = parse_number(optarg, 3600);
        else
            return 2;
    }
    if (argc - optind != 1)
        fail("usage", "see tests/bench/bare_etcd.c");
    if (sodium_init() < 0 || curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        return 1;
    snprintf(prefix, sizeof prefix, "bare-%d", (int)getpid());
    snprintf(url, sizeof url, "%s/v3/kv/txn", argv[optind]);
    run_load(url, clients, seconds);
    return 0;
}
