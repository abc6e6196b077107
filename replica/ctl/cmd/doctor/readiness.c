/* replica/ctl/cmd/doctor/readiness.c: tallyctl doctor tells whether the running node serves callers and programs. */
#include "replica/ctl/cmd/doctor/doctor.h"

void doctor_served(struct doctor *d)
{
    struct readiness_facts facts;
    struct readiness served;

    if (!d->ctl->node.running)
        return;
    if (d->status != NULL) {
        readiness_read(d->status, &facts);
        readiness_judge(&facts, &served);
    } else {
        ctl_node_judge_silence(&served);
    }
    if (served.reason == READINESS_YES)
        doctor_say(d, "serving", NULL, "callers and programs are served");
    else
        doctor_say(d, "serving", served.todo, "%s", served.what);
}
