/* replica/ctl/cmd/doctor/asterisk/emergency_reach.c: Checks that calls to the numbers of the dialplan's own
 * emergency routes reach those routes. */
#include "replica/ctl/cmd/doctor/asterisk/emergency.h"
#include "replica/ctl/cmd/doctor/asterisk/emergency_call.h"

static void report(struct doctor *d, const char *context, const char *number,
                   const struct emergency_call *call)
{
    const struct slice name = call->first.name, owner = call->first.context;
    char text[1024];

    if (call->fate == CALL_UNKNOWN)
        snprintf(
            text, sizeof text,
            "cannot tell whether calls to %s in [%s] reach their emergency route, because a timed include, a switch or a "
            "computed jump can decide: put that route into [%s] itself",
            number, context, context);
    else if (call->fate == CALL_UNMATCHED)
        snprintf(
            text, sizeof text,
            "calls to %s in [%s] match no extension: if phones dial there, include the emergency route first",
            number, context);
    else
        snprintf(
            text, sizeof text,
            "calls to %s in [%s] miss their emergency route%s, because %.*s in [%.*s] takes them: "
            "if phones dial there, make the emergency route the first match of \"dialplan show %s@%s\"",
            number, context,
            call->fate == CALL_RULED ? ", and the rules can refuse them" : "",
            (int)name.len, name.at, (int)owner.len, owner.at, number, context);
    doctor_copy_line(text, sizeof text, text);
    doctor_warn(d, EMERGENCY_CHECK, "%s", text);
}

/* Each emergency number that a context includes must reach its route. One that includes none has
 * `others` checked instead, of which one must work: the rest may be another site's. It may also be
 * a trunk's context, so without an outbound route, only a fate of at least `least` is reported.
 * The keys of `reported` are numbers that already have a warning for this context.
 * Sets *has_phones if phones seem to dial in this context. Returns true if it has warned. */
static bool check_context(struct doctor *d, struct dialplan_console *console,
                          const char *context, json_t *others, enum call_fate least,
                          const json_t *reported, bool *has_phones)
{
    json_auto_t *included = dialplan_includes(console, context), *own = json_object();
    json_t *unused;
    struct emergency_call worst = {.fate = CALL_MARKED};
    bool is_outbound = false, one_works = false, has_own, warns;
    char sample[DIAL_NUMBER_SIZE];
    const char *name, *worst_number = NULL;

    json_object_foreach(included, name, unused)
    {
        is_outbound |= emergency_add_routed_numbers(
            console, dialplan_read(console, "%s", name), own);
    }
    has_own = json_object_size(own) > 0;
    json_object_foreach(has_own ? own : others, name, unused)
    {
        for (int pass = 0; pass < 2; pass++) {
            const bool has_caller_id = pass == 0;
            const struct emergency_call call =
                emergency_call_trace(console, context, name, has_caller_id);
            const enum call_fate fate = call.fate;

            /* An unmarked extension for just this number is a route of its own. */
            one_works |=
                fate == CALL_MARKED || (fate == CALL_UNMARKED &&
                                        dial_pattern_number(call.first.name, 0, sample));
            if (fate != CALL_MARKED && (worst.fate == CALL_MARKED || fate > worst.fate) &&
                (fate >= least || (has_caller_id && (has_own || is_outbound))) &&
                json_object_get(reported, name) == NULL) {
                worst = call;
                worst_number = name;
            }
        }
    }
    warns = worst.fate != CALL_MARKED && (has_own || !one_works) && !console->failed;
    if (warns)
        report(d, context, worst_number, &worst);
    *has_phones |=
        worst.fate != CALL_MARKED || (one_works && (others != NULL || is_outbound));
    return warns;
}

bool emergency_check_reach(struct doctor *d, struct dialplan_console *console,
                           const json_t *entries, const json_t *reported)
{
    const struct listing all = dialplan_read_all(console);
    json_auto_t *numbers = json_object();
    char name[DIALPLAN_NAME_SIZE];
    bool has_phones = json_object_size(reported) > 0, warned = false;

    emergency_add_routed_numbers(console, all, numbers);
    /* If no context is clearly the phones', it may be one in which nothing can be decided. */
    for (enum call_fate least = CALL_RULED;
         least == CALL_RULED || (least == CALL_UNKNOWN && !has_phones); least--)
        for (struct listing l = all; listing_next(&l, LISTING_CONTEXT);) {
            const bool is_entry =
                json_object_get(entries, dialplan_copy(name, l.context));

            warned |= check_context(d, console, name, is_entry ? numbers : NULL, least,
                                    json_object_get(reported, name), &has_phones);
        }
    return warned;
}
