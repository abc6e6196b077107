/* replica/ctl/cmd/doctor/asterisk/features.h: Finds the parts of the include files that an Asterisk uses,
 * so that tallyctl doctor gives no advice about the others. */
#ifndef REPLICA_CTL_CMD_DOCTOR_ASTERISK_FEATURES_H
#define REPLICA_CTL_CMD_DOCTOR_ASTERISK_FEATURES_H
#include "replica/ctl/cmd/doctor/asterisk/config_files.h"
#include "replica/ctl/cmd/doctor/asterisk/outbound_rules.h"

struct features {
    struct outbound_rules rules;
    bool freepbx;        /* The include file for FreePBX is loaded. */
    bool subroutines;    /* Calls run any of Tally's subroutines. */
    bool watcher;        /* Limits use the watcher. */
    bool minutes;        /* Calls get a meter or a guard. */
    bool tone;           /* A tone precedes a cut-off. */
    bool payer;          /* A route runs tally-phone, itself or through tally-rules. */
    bool dials_uri;      /* A step names a SIP URI, or an endpoint's contacts. */
    bool own_meters;     /* The site's dialplan calls tally-minutes. */
    bool names_payer;    /* An endpoint sets TALLY_PAYER. */
    bool clears_globals; /* extensions.conf has clearglobalvars=yes. */
    bool country_table;  /* Plain Asterisk has loaded one. The caller sets this. */
};

/* `globals` and `configs` are the output of "dialplan show globals" and "config list". */
struct features features_find(const char *globals, const char *configs, bool freepbx);
/* Adds what a line of the dialplan uses. Its owner is a struct features. */
config_visitor features_add_step;

#endif
