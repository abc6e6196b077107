/* replica/ctl/cmd/doctor/asterisk/country_table.h: Reads the country table that Asterisk has loaded, with
 * the administrator's overrides. It names the route of a call whose dialplan passes `auto`.
 * Source: deploy/asterisk/src/country.conf. */
#ifndef REPLICA_CTL_CMD_DOCTOR_ASTERISK_COUNTRY_TABLE_H
#define REPLICA_CTL_CMD_DOCTOR_ASTERISK_COUNTRY_TABLE_H
#include "replica/ctl/cmd/doctor/asterisk/dial_pattern.h"
#include "replica/ctl/cmd/doctor/asterisk/dialplan_search.h"
#include "replica/ctl/cmd/doctor/doctor.h"

#define COUNTRY_SETUP           "/usr/share/tally/setup.sh"
#define COUNTRY_EMERGENCY_ROUTE "emergency"
#define COUNTRY_EMERGENCY_LIST  "tally-country-emergency"
#define COUNTRY_OVERRIDES       "tally-country-custom"
#define COUNTRY_TABLE           "tally-country-table"

/* Returns true for the name of a route that tally-rules looks up. Its case matters. */
bool country_route_is_auto(struct slice route);
/* Returns true for one of the names that countries.md lists. */
bool country_route_is_standard(struct slice route);

bool country_table_is_loaded(struct dialplan_console *console);
/* The administrator can also write this list without the rest of a table. */
bool country_table_lists_emergency_numbers(struct dialplan_console *console);

/* These return a new object with a key for each result, in the table's order. */
json_t *country_table_emergency_numbers(struct dialplan_console *console);
/* The names that the lookup can give a call that is billed. One that contains "$" is computed. */
json_t *country_table_routes(struct dialplan_console *console);

/* The console owns the names. */
struct country_lookup {
    struct slice route;            /* empty if a step of the table is not understood */
    struct slice table_route;      /* as in struct rules_query */
    char called[DIAL_NUMBER_SIZE]; /* the number without a code such as *67 */
};
/* Looks up a number without separators, as tally-rules does. */
struct country_lookup country_table_lookup(struct dialplan_console *console,
                                           const char *number);
/* Returns the name of the number's route in the table alone, without the overrides. */
struct slice country_table_original(struct dialplan_console *console, const char *number);

/* Warns if the loaded table is for another country than the node's setting `country`. */
void country_table_check_code(struct doctor *d, struct dialplan_console *console);

#endif
