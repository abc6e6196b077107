/* replica/ctl/cmd/doctor/emergency_reach.c: Checks that calls to the emergency numbers reach their
 * routes, in a dialplan that the administrator wrote. Asterisk lists a context's extensions in the
 * order of their precedence. Source: Asterisk main/pbx.c, pbx_find_extension(). */
#include <stdlib.h>

#include "replica/ctl/cmd/doctor/emergency.h"
#include "replica/ctl/cmd/doctor/rules_dialplan.h"

enum { JUMPS_MAX = 20, ALIAS_DIGITS_MAX = 6 };

/* What a call meets first: no extension, the end of its steps, something that the listing does not
 * decide, tally-rules or the emergency mark. */
enum fate { UNMATCHED, UNMARKED, UNKNOWN, RULED, MARKED };

struct address {
    char context[DIALPLAN_NAME_SIZE], number[DIAL_NUMBER_SIZE];
    char priority[DIALPLAN_NAME_SIZE]; /* a number or a label */
};

struct call {
    struct dialplan_console *console;
    struct address to;
    bool has_caller_id; /* It takes the extensions that need a certain caller ID. */
    unsigned jumps;
    struct listing first; /* the first step that it runs */
    enum fate fate;
};

/* Parses the "[[CONTEXT,]EXTENSION,]PRIORITY" of a jump from *a. Returns false if it is computed. */
static bool parse_jump(struct slice target, struct address *a)
{
    const struct address from = *a;
    unsigned last = 0;
    struct dial_edit edit;

    while (dialplan_argument(target, last + 1).len > 0)
        last++;
    dialplan_copy(a->priority, dialplan_argument(target, last));
    a->priority[strcspn(a->priority, "(")] = '\0';
    if (last == 2)
        dialplan_copy(a->context, dialplan_argument(target, 0));
    if (last > 0 &&
        dial_edit_parse(dialplan_argument(target, last - 1), "${EXTEN", &edit))
        dial_edit_apply(&edit, from.number, a->number);
    else if (last > 0)
        doctor_copy_slice(a->number, sizeof a->number,
                          dialplan_argument(target, last - 1));
    return !strchr(a->context, '$') && !strchr(a->number, '$') &&
           !strpbrk(a->priority, "$+");
}

static bool is_jump(const struct listing *step)
{
    return slice_equals(step->application, "Goto") ||
           slice_equals(step->application, "Gosub");
}

/* Returns true if the step can leave its extension, or skip steps for some numbers. */
static bool may_divert(const struct listing *step)
{
    const bool branches = slice_starts_with(step->application, "GotoIf") ||
                          slice_equals(step->application, "GosubIf") ||
                          listing_runs(step, "Goto").at != NULL ||
                          listing_runs(step, "Gosub").at != NULL;

    return (branches && (slice_has_any(dialplan_after(step->arguments, "?"), ",$") ||
                         dialplan_has(step->arguments, "${EXTEN"))) ||
           slice_starts_with(step->application, "Macro") ||
           slice_starts_with(listing_runs(step, "Dial"), "Local/");
}

/* Returns true if a switch or a timed include, which dialplan_match() omits, can take the
 * number before the context `matched` does. */
static bool may_be_preceded(struct dialplan_console *console, const struct address *a,
                            struct slice matched)
{
    json_t *included = dialplan_includes(console, a->context), *is_timed;
    const char *name;
    bool found = false;

    json_object_foreach(included, name, is_timed)
    {
        struct listing switches = dialplan_read(console, "%s", name);
        struct dialplan_matches timed = {0};

        if (found || slice_equals(matched, name))
            break;
        if (json_is_true(is_timed))
            timed = dialplan_match(console, a->number, name);
        found = timed.count > 0 || listing_next(&switches, LISTING_SWITCH);
        free(timed.extensions);
    }
    json_decref(included);
    return found;
}

/* Asterisk searches all matching extensions again for each priority. 0 stands for the label. */
static bool find_step(const struct call *call, struct dialplan_matches matches,
                      unsigned long priority, const char *label, struct listing *step)
{
    for (size_t i = 0; i < matches.count; i++)
        for (*step = matches.extensions[i]; listing_next_step(step);)
            if ((!step->is_conditional || call->has_caller_id) &&
                (priority > 0 ? step->priority == priority
                              : slice_equals(step->label, label)))
                return true;
    *step = (struct listing){.context.at = "", .name.at = ""};
    return false;
}

static enum fate follow(struct call *call, const struct address *a)
{
    const struct dialplan_matches matches =
        dialplan_match(call->console, a->number, a->context);
    struct listing step;
    /* The listing omits the label of an extension's first step. */
    const bool exists =
        find_step(call, matches, strtoul(a->priority, NULL, 10), a->priority, &step) ||
        find_step(call, matches, 1, "", &step);
    enum fate fate = exists ? UNMARKED : UNMATCHED;

    if (call->jumps++ == 0)
        call->first = step;
    if (call->jumps > JUMPS_MAX || may_be_preceded(call->console, a, step.context))
        fate = UNKNOWN;
    for (bool more = fate == UNMARKED;
         more && !slice_equals(step.application, "Return") &&
         !slice_equals(step.application, "Hangup");
         more = find_step(call, matches, step.priority + 1UL, "", &step)) {
        struct address target = *a;
        enum fate next = UNMARKED;

        if (listing_sets(&step, EMERGENCY_MARK))
            next = MARKED;
        else if (dialplan_has(step.arguments, RULES_CALL))
            next = is_jump(&step) ? RULED : UNKNOWN;
        else if (is_jump(&step) ? !parse_jump(step.arguments, &target)
                                : may_divert(&step))
            next = UNKNOWN;
        else if (is_jump(&step) && !dialplan_is_tallys(target.context))
            next = follow(call, &target);
        /* A jump without the dialed number is a forward, as from a trunk's context. */
        if (next == RULED && dialplan_has(step.arguments, ",") &&
            !dialplan_has(step.arguments, "${EXTEN") &&
            !dialplan_has(step.arguments, "${ARG"))
            break;
        if (next == MARKED || (fate != UNKNOWN && next != UNMATCHED))
            fate = next;
        if (next >= RULED || slice_equals(step.application, "Goto"))
            break;
    }
    free(matches.extensions);
    return fate;
}

static bool has_marking_extension(struct dialplan_console *console,
                                  const struct address *a)
{
    for (struct listing step = dialplan_read(console, "%s", a->context);
         listing_next(&step, LISTING_STEP);)
        if (listing_sets(&step, EMERGENCY_MARK) &&
            dial_extension_matches(step.name, a->number))
            return true;
    return false;
}

/* Adds the numbers of the extensions that set the mark, or of short ones that jump there, as keys.
 * Returns true if a step passes the dialed number to tally-rules. */
static bool add_numbers(struct dialplan_console *console, struct listing step,
                        json_t *numbers)
{
    bool is_outbound = false;
    struct address a = {0};

    while (listing_next(&step, LISTING_STEP)) {
        const bool marks = listing_sets(&step, EMERGENCY_MARK);

        is_outbound |=
            dialplan_has(dialplan_after(step.arguments, RULES_CALL), "${EXTEN");
        dialplan_copy(a.context, step.context);
        for (unsigned i = 0;
             (marks || is_jump(&step)) && dial_pattern_number(step.name, i, a.number);
             i++) {
            struct address target = a;

            if (marks || (strlen(a.number) <= ALIAS_DIGITS_MAX &&
                          parse_jump(step.arguments, &target) &&
                          has_marking_extension(console, &target)))
                json_object_set_new(numbers, a.number, json_true());
        }
    }
    return is_outbound;
}

static void report(struct doctor *d, const struct call *call)
{
    const struct slice name = call->first.name, owner = call->first.context;
    const char *number = call->to.number, *context = call->to.context;
    char text[1024];

    if (call->fate == UNKNOWN)
        snprintf(
            text, sizeof text,
            "cannot tell whether calls to %s in [%s] reach their emergency route, because a timed include, a switch or a "
            "computed jump can decide: put that route into [%s] itself",
            number, context, context);
    else if (call->fate == UNMATCHED)
        snprintf(
            text, sizeof text,
            "calls to %s in [%s] match no extension: if phones dial there, include the emergency route first",
            number, context);
    else
        snprintf(
            text, sizeof text,
            "calls to %s in [%s] miss their emergency route%s, because %.*s in [%.*s] takes them: "
            "if phones dial there, make the emergency route the first match of \"dialplan show %s@%s\"",
            number, context, call->fate == RULED ? ", and the rules can refuse them" : "",
            (int)name.len, name.at, (int)owner.len, owner.at, number, context);
    doctor_copy_line(text, sizeof text, text);
    doctor_warn(d, EMERGENCY_CHECK, "%s", text);
}

/* Each emergency number that a context includes must reach its route. One that includes none has
 * `others` checked instead, of which one must work: the rest may be another site's. It may also be
 * a trunk's context, so without an outbound route, only a fate of at least `least` is reported.
 * Returns true if phones seem to dial in this context. */
static bool check_context(struct doctor *d, struct dialplan_console *console,
                          const char *context, json_t *others, enum fate least)
{
    json_t *included = dialplan_includes(console, context), *own = json_object(), *unused;
    struct address a = {.priority = "1"};
    struct call worst = {.fate = MARKED};
    bool is_outbound = false, one_works = false, has_own;
    char sample[DIAL_NUMBER_SIZE];
    const char *name;

    json_object_foreach(included, name, unused)
    {
        is_outbound |= add_numbers(console, dialplan_read(console, "%s", name), own);
    }
    has_own = json_object_size(own) > 0;
    snprintf(a.context, sizeof a.context, "%s", context);
    json_object_foreach(has_own ? own : others, name, unused)
    {
        snprintf(a.number, sizeof a.number, "%s", name);
        for (int pass = 0; pass < 2; pass++) {
            struct call call = {.console = console, .to = a, .has_caller_id = pass == 0};
            const enum fate fate = call.fate = follow(&call, &a);

            /* An unmarked extension for just this number is a route of its own. */
            one_works |=
                fate == MARKED ||
                (fate == UNMARKED && dial_pattern_number(call.first.name, 0, sample));
            if (fate != MARKED && (worst.fate == MARKED || fate > worst.fate) &&
                (fate >= least || (call.has_caller_id && (has_own || is_outbound))))
                worst = call;
        }
    }
    if (worst.fate != MARKED && (has_own || !one_works) && !console->failed)
        report(d, &worst);
    json_decref(included);
    json_decref(own);
    return worst.fate != MARKED || (one_works && (others != NULL || is_outbound));
}

void emergency_check_reach(struct doctor *d, struct dialplan_console *console,
                           const json_t *entries)
{
    const struct listing all = dialplan_read_all(console);
    json_t *numbers = json_object();
    char name[DIALPLAN_NAME_SIZE];
    bool has_phones = false;

    add_numbers(console, all, numbers);
    /* If no context is clearly the phones', it may be one in which nothing can be decided. */
    for (enum fate least = RULED; least >= UNKNOWN && !has_phones; least--)
        for (struct listing l = all; listing_next(&l, LISTING_CONTEXT);) {
            const bool is_entry =
                json_object_get(entries, dialplan_copy(name, l.context));

            has_phones |=
                check_context(d, console, name, is_entry ? numbers : NULL, least);
        }
    json_decref(numbers);
}
