/* A FastAGI server that says "you are currently caller number 42", with a process for
 * each call. See applications.md in Tally's manual. */
#include <arpa/inet.h>
#include <errno.h>
#include <jansson.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum { RETRY_SECONDS = 10 }; /* This bridges a restart of the node. */

static double now_seconds(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* Makes one attempt, in nng's REQ protocol. Returns the response, or NULL. */
static json_t *send_once(const char *path, const char *text, time_t seconds)
{
    /* The greeting, the type of message, its length in 64 bits, and a request number. */
    unsigned char header[21] = {0, 'S', 'P', 0, 0, 0x30, [8] = 1, [17] = 0x80};
    const uint32_t length = htonl((uint32_t)strlen(text) + 4);
    const struct timeval timeout = {.tv_sec = seconds};
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const int node = socket(AF_UNIX, SOCK_STREAM, 0);
    json_t *response = NULL;

    memcpy(header + 13, &length, sizeof length);
    snprintf(address.sun_path, sizeof address.sun_path, "%s", path);
    /* connect() waits too, once the backlog of a frozen node is full. */
    if (setsockopt(node, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0 &&
        setsockopt(node, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) == 0 &&
        connect(node, (struct sockaddr *)&address, sizeof address) == 0 &&
        write(node, header, sizeof header) > 0 && dprintf(node, "%s", text) > 0 &&
        recv(node, header, sizeof header, MSG_WAITALL) == sizeof header)
        response = json_loadfd(node, JSON_DISABLE_EOF_CHECK, NULL);
    close(node);
    return response;
}

/* Retries after temporary errors. Returns the last response, or NULL with errno set. */
static json_t *request(const char *path, const char *text)
{
    for (const double deadline = now_seconds() + RETRY_SECONDS;; usleep(200000)) {
        /* Round up, because a timeout of 0 means none. */
        const time_t left = (time_t)(deadline - now_seconds());
        json_t *response = send_once(path, text, left > 0 ? left + 1 : 1);
        const char *type = response != NULL ? "" : "unavailable";

        json_unpack(response, "{s:s}", "type", &type);
        if (now_seconds() >= deadline ||
            (strcmp(type, "unavailable") != 0 && strcmp(type, "unknown_outcome") != 0))
            return response;
        json_decref(response);
    }
}

/* Counts the caller. Returns false if they get no number. */
static bool count(const char *path, json_int_t *number)
{
    /* The id makes retries idempotent. Two Asterisks can have the same UNIQUEID, so it
     * is random. */
    unsigned long long id[2];
    const char *error;
    json_t *response;
    char text[128];
    bool counted;

    if (getentropy(id, sizeof id) != 0)
        return false;
    snprintf(text, sizeof text,
             "{\"do\": \"count\", \"counter\": \"visitors\", \"id\": \"call-%llx-%llx\"}",
             id[0], id[1]);
    response = request(path, text);
    error = strerror(errno);
    counted = json_unpack(response, "{s:s}", "error", &error) != 0 &&
              json_unpack(response, "{s:I}", "number", number) == 0;
    if (!counted)
        fprintf(stderr, "cannot count at %s: %s\n", path, error);
    json_decref(response);
    return counted;
}

/* Runs an AGI command. Ends the call's process if the caller has hung up. */
static void agi(FILE *call, const char *command)
{
    char line[1024];

    dprintf(fileno(call), "%s\n", command);
    if (fgets(line, sizeof line, call) == NULL || strncmp(line, "200 ", 4) != 0 ||
        strncmp(line, "200 result=-1", 13) == 0)
        _exit(0);
}

static void serve(FILE *call, const char *path)
{
    json_int_t number;
    char line[8192];

    while (fgets(line, sizeof line, call) != NULL && line[0] != '\n')
        continue; /* Each line is a variable, such as "agi_callerid: 201". */
    agi(call, "ANSWER");
    if (!count(path, &number)) {
        agi(call, "STREAM FILE please-try-call-later \"\"");
        return;
    }
    agi(call, "STREAM FILE queue-thereare \"\"");
    snprintf(line, sizeof line, "SAY NUMBER %" JSON_INTEGER_FORMAT " \"\"", number);
    agi(call, line);
}

int main(int argc, char **argv)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr = {htonl(INADDR_LOOPBACK)}};
    const int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;

    if (argc != 3) {
        fprintf(stderr, "usage: %s SOCKET PORT\n", argv[0]);
        return 2;
    }
    address.sin_port = htons((uint16_t)atoi(argv[2]));
    if (setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        bind(listener, (struct sockaddr *)&address, sizeof address) != 0 ||
        listen(listener, SOMAXCONN) != 0) {
        perror("cannot listen");
        return 1;
    }
    signal(SIGCHLD, SIG_IGN);
    signal(SIGPIPE, SIG_IGN);
    for (;;) {
        FILE *call = fdopen(accept(listener, NULL, NULL), "r");

        if (call == NULL)
            continue;
        if (fork() == 0) {
            close(listener);
            serve(call, argv[1]);
            _exit(0);
        }
        fclose(call);
    }
}
