/* replica/ctl/cmd/doctor/asterisk/rules_dialplan.h: Checks that the dialplan applies the outbound rules,
 * and has the routes and phones that their settings name. Findings go under RULES_CHECK. */
#ifndef REPLICA_CTL_CMD_DOCTOR_ASTERISK_RULES_DIALPLAN_H
#define REPLICA_CTL_CMD_DOCTOR_ASTERISK_RULES_DIALPLAN_H
#include "common/rules/settings.h"
#include "replica/ctl/cmd/doctor/asterisk/freepbx.h"

#define RULES_CHECK "rules"
#define RULES_CALL  "tally-rules,s,1("
#define DELETE_GLOBAL \
    "Asterisk keeps a deleted global until it restarts, so give it an empty value, and reload the dialplan"

/* Why a part of the rules has no effect. Both strings are static, and NULL if it works. */
struct rules_obstacle {
    const char *cause, *remedy;
};

struct rules_route {
    bool exists, is_emergency, is_intra_company;
    /* Why the route may exist although it was not found. It is static, or NULL. */
    const char *doubt;
};

/* ---- rules_on_freepbx.c ---- */

bool freepbx_is_present(struct dialplan_console *console);
/* Returns what keeps calls from reaching the rules. */
struct rules_obstacle freepbx_check_hook(struct dialplan_console *console);
/* Returns what keeps an answered trunk from running tally-answered. */
struct rules_obstacle freepbx_check_answer(struct dialplan_console *console);
/* Advances to the next route that outbound-allroutes includes. Returns false if there is none. */
bool freepbx_next_route(struct listing *includes, struct slice *id);
struct rules_route freepbx_find_route(struct dialplan_console *console, struct slice id);
bool freepbx_has_extension(struct dialplan_console *console, struct slice extension);
/* Warns about each Intra-Company route that the value of TALLY_FREE_ROUTES does not name. */
void freepbx_suggest_free_routes(struct doctor *d, struct dialplan_console *console,
                                 struct slice free_routes);

/* ---- rules_on_asterisk.c: `dialplan` lists all contexts ---- */

struct asterisk_routes {
    bool any;           /* an extension calls tally-rules */
    bool lacks_answer;  /* one of those has a Dial(), but no U(tally-answered) */
    bool has_emergency; /* one of those sets TALLY_EMERGENCY */
    bool has_auto;      /* one of those passes `auto` as the route */
    bool has_name;      /* one of those passes `name` as another route */
    bool has_computed;  /* one of those passes a route that the listing does not show */
    /* One of those has U(tally-answered) for only some trunks. */
    bool has_unmetered_trunk;
    /* Each of these is the name of one such extension, or empty. */
    struct slice skips_rules; /* It may reach a trunk without passing tally-rules. */
    struct slice late_limit;  /* It tests a trunk limit between tally-rules and Dial(). */
    struct slice keeps_digit; /* It has the table look up an outside-line digit. */
    /* The step that passes an extension's name, such as s, as the number. `line` is NULL if none does. */
    struct listing passes_name;
};
struct asterisk_routes asterisk_find_routes(struct listing dialplan, struct slice name);
/* Finds a route that an extension passes to tally-rules, or that the lookup of `auto` returns. */
struct rules_route asterisk_find_route(struct dialplan_console *console,
                                       struct listing dialplan, struct slice name);
/* Returns true if a switch supplies steps, as from a realtime table. */
bool asterisk_hides_steps(struct listing dialplan);
#define HIDDEN_STEPS "Asterisk does not list the steps behind a switch"

/* Begins each endpoint's line in `endpoints`, the output of "pjsip list endpoints". */
#define ENDPOINT_LABEL " Endpoint: "
/* Finds the next endpoint's name, and advances *endpoints. Returns false if there is none. */
bool asterisk_next_endpoint(const char **endpoints, struct slice *id);
/* Returns the endpoint with this name, or else one that differs in case. `at` is NULL if neither exists. */
struct slice asterisk_find_endpoint(const char *endpoints, struct slice name);

#endif
