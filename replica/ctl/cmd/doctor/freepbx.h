/* replica/ctl/cmd/doctor/freepbx.h: tallyctl doctor finds trunk limits and blacklists that
 * are set up as in deploy/docs/freepbx.md, but have no effect. */
#ifndef REPLICA_CTL_CMD_DOCTOR_FREEPBX_H
#define REPLICA_CTL_CMD_DOCTOR_FREEPBX_H
#include "replica/ctl/cmd/doctor/doctor.h"

/* `globals` and `dialplan` are the output of the console commands "dialplan show globals"
 * and "dialplan show". */
void doctor_trunks(struct doctor *d, const char *globals, const char *dialplan);
void doctor_blacklist(struct doctor *d);

struct doctor_trunks {
    bool
        has_limit; /* a TALLY_LIMIT_n or TALLY_MAX_n is set, with a maximum other than 0 */
    bool has_subroutine;   /* the context tally-trunk exists */
    bool is_hooked;        /* FreePBX's trunk hook leads to that context */
    bool follows_channels; /* that context leads to tally-outbound, which exists */
};
struct doctor_trunks doctor_parse_trunks(const char *globals, const char *dialplan);

#endif
