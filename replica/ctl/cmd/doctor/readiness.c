/* replica/ctl/cmd/doctor/readiness.c: The check of tallyctl doctor that the running node
 * is serving calls and API clients. */
#include "replica/ctl/cmd/doctor/doctor.h"

void doctor_served(struct doctor *d)
{
    struct readiness_facts facts;
    struct readiness readiness;

    if (!d->ctl->node.running)
        return;
    if (d->status != NULL) {
        readiness_read(d->status, &facts);
        readiness_evaluate(&facts, &readiness);
    } else {
        ctl_node_diagnose(&readiness);
    }
    if (readiness.reason == READINESS_YES)
        doctor_say(d, "serving", NULL, "callers and programs are served");
    else
        doctor_say(d, "serving", readiness.remedy, "%s", readiness.what);
}
