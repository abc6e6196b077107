/* replica/ctl/cmd/doctor/doctor.h: the checks of tallyctl doctor. Each says one line, or none if it
 * cannot tell. The working directory is the state directory, or its parent if it is missing. */
#ifndef REPLICA_CTL_CMD_DOCTOR_DOCTOR_H
#define REPLICA_CTL_CMD_DOCTOR_DOCTOR_H
#include <jansson.h>
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/conf/conf.h"
#include "common/text/slice.h"
#include "replica/ctl/lib/ctl.h"
#include "replica/ctl/lib/processes.h"

/* The state directory, which is empty or missing before the first start. */
enum doctor_state {
    DOCTOR_STATE_EXISTS,
    DOCTOR_STATE_EMPTY,
    DOCTOR_STATE_MISSING,
    DOCTOR_STATE_FORBIDDEN, /* this user may not enter it, so only Asterisk is checked */
};

struct doctor {
    enum doctor_state state;
    struct ctl *ctl;
    const struct conf *conf; /* NULL: only the state directory is known */
    struct processes processes;
    json_t *status; /* of a node that runs; NULL: it does not, or does not answer */
    json_t *lines;  /* {"check", "ok", "degraded", "what", "do"} */
    char asterisk_data_dir
        [PATH_MAX]; /* astdatadir; empty if Asterisk has not reported it */
    /* The routes on which the local Asterisk bills calls, each with its site's prefix or "". NULL
     * if they are unknown. */
    json_t *billed_routes;
    bool
        has_hidden_routes; /* It may bill further routes, whose names its dialplan does not show. */
    bool counts_no_minutes; /* Neither its rules nor its own dialplan count any. */
    bool ill;
};

/* Add a line. remedy: what to change; NULL: nothing, all is well. */
void doctor_say(struct doctor *d, const char *check, const char *remedy,
                const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Adds a line that does not affect the exit status, such as one about a protection that this
 * system cannot provide. */
void doctor_warn(struct doctor *d, const char *check, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Adds a line for each problem of a verdict (health/verdict.h), and frees the array. */
void doctor_say_problems(struct doctor *d, const char *check, json_t *problems);
/* Runs a shell script with `arg` as $0. Returns its exit status, or -1. If that is 0,
 * *output is its standard output, which the caller frees; otherwise it is NULL. */
int doctor_capture(const char *script, const char *arg, char **output);
/* Copies one line of such output, with "?" for bytes that are not printable. */
void doctor_copy_line(char *to, size_t size, const char *line);
void doctor_copy_slice(char *to, size_t size, struct slice text);
/* Returns the rest of the first line that begins with `prefix`, ignoring indentation, or
 * NULL. */
const char *doctor_after_prefix(const char *text, const char *prefix);
/* Returns 0 if the label is missing, or if a word such as "Unlimited" follows it. */
unsigned long doctor_number_after(const char *text, const char *label);

/* replica/ctl/cmd/doctor/disk.c: the state directory and its disk. */
void doctor_directory(struct doctor *d);
void doctor_key(struct doctor *d);
void doctor_room(struct doctor *d);
void doctor_sync(struct doctor *d);
void doctor_backup(struct doctor *d);
/* replica/ctl/cmd/doctor/history.c: how much history the node keeps. */
void doctor_history(struct doctor *d);
/* replica/ctl/cmd/doctor/prices.c: routes without a price. Call it after doctor_asterisk(). */
void doctor_prices(struct doctor *d);
/* Reports the current price of a route, as bills name it, for a site's prefix or "". */
void doctor_price_of_route(struct doctor *d, const char *check, const char *site,
                           const char *route);
/* replica/ctl/cmd/doctor/host.c: the machine. */
void doctor_clock(struct doctor *d);
void doctor_descriptors(struct doctor *d);
void doctor_ports(struct doctor *d);
/* replica/ctl/cmd/doctor/listeners.c: optional listeners and TLS certificates. */
void doctor_listeners(struct doctor *d);
/* replica/ctl/cmd/doctor/protections.c: what needs a recent kernel or systemd. */
void doctor_protections(struct doctor *d);
enum { DOCTOR_UNIT_SIZE = 256 };
/* Finds the packaged unit that runs the process. Returns false if there is none. */
bool doctor_find_unit(pid_t pid, char unit[DOCTOR_UNIT_SIZE]);
/* replica/ctl/cmd/doctor/etcd.c: etcd, if the node runs and asks one. */
void doctor_etcd(struct doctor *d);
/* replica/ctl/cmd/doctor/asterisk/asterisk.c: the dialplan and modules of the local Asterisk. */
void doctor_asterisk(struct doctor *d);
/* Returns false after printing an error if a phone cannot dial the text. */
bool doctor_accepts_number(const char *dialed);
/* Reports only what the outbound rules would do with such a number. */
void doctor_asterisk_number(struct doctor *d, const char *dialed);
/* replica/ctl/cmd/doctor/number_list.c: reports under `check` if the notes `name` have numbers
 * that calls cannot match. Returns false if the node has no such notes. */
bool doctor_number_list(struct doctor *d, const char *check, const char *name);
/* Returns true if the node can list these notes. Prints no error. */
bool doctor_can_list(struct doctor *d, const char *name);
/* Returns true if the list has the number or a prefix of it. Both return false without a node. */
bool doctor_list_matches(struct doctor *d, const char *name, const char *number);
/* Returns true if the list has a national entry that is longer than an area code. */
bool doctor_list_may_have_local(struct doctor *d, const char *name);
/* Returns the running node's calling code, or else the configured one, or 0. */
unsigned doctor_country(const struct doctor *d);
/* replica/ctl/cmd/doctor/asterisk/sounds.c: the sounds that scripts play, if Asterisk is on this
 * machine. Call it after doctor_asterisk(), which sets asterisk_data_dir. */
void doctor_sounds(struct doctor *d);

#endif
