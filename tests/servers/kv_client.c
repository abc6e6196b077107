/* tests/servers/kv_client.c: asks a real etcd through replica/etcd/etcd.h.
 *
 *   kv_client [--timeout MS] [--user NAME --password WORD] [--ca FILE] [--cert FILE --key FILE] ENDPOINT...
 *
 * Each line of standard input is a request, and its answer is a line of standard output, written before the next request is
 * read. tests/lib/kv_lines.h has both formats, and the functions that read and write them. Two requests are for this
 * program alone:
 *   about      "about CLUSTER TERM" of the last answer that had them
 *   health     one line, "yes" or "no" (is etcd reached), then endpoint, microseconds, version and the sentence about what
 *              is wrong, with a blank between them and "-" for what is empty
 * What etcd.h logs goes to standard error. Exit code: 0 at the end of the input, 2 usage, or a line that is no request. */
#include <getopt.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "replica/etcd/etcd.h"
#include "tests/lib/kv_lines.h"

static struct kv_lines lines;
static uint64_t cluster, term;

static int usage(void)
{
    fputs("usage: kv_client [--timeout MS] [--user NAME --password WORD] [--ca FILE] "
          "[--cert FILE --key FILE] ENDPOINT...\n",
          stderr);
    return 2;
}

static void on_answer(void *arg, const struct kv_response *answer)
{
    (void)arg;
    if (answer->outcome == KV_OK) {
        cluster = answer->cluster_id;
        term = answer->term;
    }
    kv_lines_write(&lines, answer, stdout);
}

static const char *shown(const char *text)
{
    return *text == '\0' ? "-" : text;
}

static void write_health(const struct etcd *etcd)
{
    struct etcd_health health = etcd_health(etcd);

    printf("%s %s %" PRIu64 " %s %s\n", health.reached ? "yes" : "no", health.endpoint,
           health.latency_us, shown(health.version), shown(health.message));
}

/* Returns false if the line is no request. */
static bool do_line(struct etcd *etcd, uv_loop_t *loop, uint64_t timeout_ms, char *line)
{
    if (strcmp(line, "about\n") == 0) {
        printf("about %" PRIu64 " %" PRIu64 "\n", cluster, term);
    } else if (strcmp(line, "health\n") == 0) {
        write_health(etcd);
    } else if (!kv_lines_read(&lines, line)) {
        return false;
    } else {
        if (etcd_send(etcd, &lines.request, timeout_ms, on_answer, NULL) != ERR_OK)
            abort();
        /* To the end of all that is under way. */
        uv_run(loop, UV_RUN_DEFAULT);
    }
    fflush(stdout);
    return true;
}

static int do_lines(struct etcd *etcd, uv_loop_t *loop, uint64_t timeout_ms)
{
    char *line = NULL;
    size_t size = 0;
    bool good = true;

    while (good && getline(&line, &size, stdin) > 0)
        good = do_line(etcd, loop, timeout_ms, line);
    free(line);
    if (!good)
        fputs("kv_client: this line is no request\n", stderr);
    return good ? 0 : 2;
}

int main(int argc, char **argv)
{
    static const struct option options[] = {
        {"timeout", required_argument, NULL, 't'},
        {"user", required_argument, NULL, 'u'},
        {"password", required_argument, NULL, 'p'},
        {"ca", required_argument, NULL, 'a'},
        {"cert", required_argument, NULL, 'c'},
        {"key", required_argument, NULL, 'k'},
        {0},
    };
    uv_loop_t loop;
    struct etcd_config config = {.loop = &loop};
    struct etcd *etcd;
    uint64_t timeout_ms = 10000;
    int option, code;

    while ((option = getopt_long(argc, argv, "", options, NULL)) != -1)
        switch (option) {
        case 't':
            timeout_ms = strtoull(optarg, NULL, 10);
            break;
        case 'u':
            config.user = optarg;
            break;
        case 'p':
            config.password = optarg;
            break;
        case 'a':
            config.ca = optarg;
            break;
        case 'c':
            config.cert = optarg;
            break;
        case 'k':
            config.key = optarg;
            break;
        default:
            return usage();
        }
    while (optind < argc && config.endpoint_count < ETCD_ENDPOINTS_MAX)
        config.endpoints[config.endpoint_count++] = argv[optind++];
    if (config.endpoint_count == 0 || optind < argc)
        return usage();
    signal(SIGPIPE, SIG_IGN);
    log_init("kv_client", LOG_LEVEL_INFO);
    uv_loop_init(&loop);
    if (etcd_new(&config, &etcd) != ERR_OK)
        return 2;
    code = do_lines(etcd, &loop, timeout_ms);
    etcd_free(etcd);
    uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop) == 0 ? code : 1;
}
