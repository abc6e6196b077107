/* replica/ctl/cmd/doctor/asterisk/emergency.h: Warns of setups that can refuse an emergency call, or that
 * take other calls for one. */
#ifndef REPLICA_CTL_CMD_DOCTOR_ASTERISK_EMERGENCY_H
#define REPLICA_CTL_CMD_DOCTOR_ASTERISK_EMERGENCY_H
#include "replica/ctl/cmd/doctor/asterisk/config_files.h"
#include "replica/ctl/cmd/doctor/asterisk/route_table.h"
#include "replica/ctl/cmd/doctor/doctor.h"

#define EMERGENCY_CHECK "emergency"
#define EMERGENCY_MARK  "TALLY_EMERGENCY"

/* Returns true if a step outside Tally's contexts marks an emergency call. */
bool emergency_has_route(struct listing dialplan);
/* These warn if no route is an emergency route. */
void emergency_check_routes(struct doctor *d, struct listing dialplan);
void emergency_check_freepbx_routes(struct doctor *d, struct dialplan_console *console);
/* Warns of each Emergency route of FreePBX whose numbers an earlier, ordinary route takes. */
void emergency_check_route_order(struct doctor *d, const struct route_table *table);

/* These three are for plain Asterisk. The keys of `entries` are the contexts in which calls begin. */

/* Warns of the country table's emergency numbers that phones cannot call, that ring a phone, or that
 * pass the rules. Adds each such context to `reported`, with an object whose keys are those numbers.
 * Returns true if it has warned. */
bool emergency_check_listed(struct doctor *d, struct dialplan_console *console,
                            const json_t *entries, json_t *reported);
/* Warns of each context in which an emergency number misses its route, unless `reported` has that
 * number. Returns true if it has warned. */
bool emergency_check_reach(struct doctor *d, struct dialplan_console *console,
                           const json_t *entries, const json_t *reported);
/* If the dialplan lists no emergency numbers, warns of each context in which phones can call
 * neither 112 nor 911, or else reports that no other number was checked. */
void emergency_check_unlisted(struct doctor *d, struct dialplan_console *console,
                              const json_t *entries);

/* Warns of each PJSIP endpoint that an emergency route of plain Asterisk dials, and that does not exist. */
void emergency_check_trunks(struct doctor *d, struct dialplan_console *console);

/* `globals` is the output of "dialplan show globals". */
void emergency_check_globals(struct doctor *d, const char *globals);

/* The console needs a command for each endpoint, so the configuration files are searched first. */
struct emergency_search {
    struct doctor *doctor;
    bool in_pjsip;   /* A file sets TALLY_EMERGENCY for PJSIP, perhaps in a template. */
    json_t *entries; /* Its keys are the values of each setting `context`. */
};
/* Sets those two, or warns of a line that sets the variable for another channel driver. Its owner
 * is a struct emergency_search. */
config_visitor emergency_search_setting;

/* Returns true if a PJSIP endpoint has the mark. */
bool emergency_check_endpoints(struct doctor *d, struct dialplan_console *console);

/* `settings` is the output of "pjsip show settings". */
void emergency_check_overload(struct doctor *d, const char *settings, bool is_freepbx);

#endif
