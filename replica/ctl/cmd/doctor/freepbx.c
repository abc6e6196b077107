#include "replica/ctl/cmd/doctor/freepbx.h"

#include <stdio.h>
#include <string.h>

#include "common/text/phone.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"

#define HOOK         "macro-dialout-trunk-predial-hook"
#define FREEPBX_FILE "extensions_tally_freepbx.conf"

enum { CONTEXTS_MAX = 64, CONTEXT_NAME_MAX = 80 };

/* ---- the dialplan ---- */

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return line + (*line == '\n');
}

static bool begins_with(const char *text, const char *prefix)
{
    return strncasecmp(text, prefix, strlen(prefix)) == 0;
}

/* Returns the first line after the heading of the context `prefix` + name[0..len), or NULL. */
static const char *find_prefixed(const char *dialplan, const char *prefix,
                                 const char *name, size_t len)
{
    char heading[2 * CONTEXT_NAME_MAX];
    const char *found;

    if (len == 0 || len > CONTEXT_NAME_MAX)
        return NULL;
    snprintf(heading, sizeof heading, "[ Context '%s%.*s'", prefix, (int)len, name);
    found = strstr(dialplan, heading);
    return found != NULL ? next_line(found) : NULL;
}

static const char *find_context(const char *dialplan, const char *name)
{
    return find_prefixed(dialplan, "", name, strlen(name));
}

/* A breadth-first search for the contexts that one context leads to. */
struct search {
    const char *dialplan, *context[CONTEXTS_MAX];
    size_t count;
};

static void add_context(struct search *s, const char *context)
{
    for (size_t i = 0; i < s->count; i++)
        if (s->context[i] == context)
            return;
    if (context != NULL && s->count < CONTEXTS_MAX)
        s->context[s->count++] = context;
}

/* Adds the contexts that a line names, as in Gosub(x,s,1), GotoIf(1?x,s,1), Macro(x) or
 * Include => 'x'. */
static void add_targets(struct search *s, const char *line)
{
    for (const char *at = line; *(at += strcspn(at, "(?:'\n")) != '\0' && *at != '\n';) {
        const size_t len = strcspn(++at, ",()?:' \n");

        add_context(s, find_prefixed(s->dialplan, "", at, len));
        add_context(s, find_prefixed(s->dialplan, "macro-", at, len));
    }
}

/* A line of a context begins with its priority, as in "2. Return()", unless it has a label or
 * starts an extension. Such a plain line cannot be reached after a return, unless the
 * dialplan jumps by number. An empty line ends the context.
 * Source: Asterisk main/pbx.c, show_dialplan_helper(). */
static void search_context(struct search *s, const char *line)
{
    bool returned = false, jumps = false;

    for (; *line != '\0' && *line != '\n'; line = next_line(line)) {
        const char *dot = memmem(line, strcspn(line, "\n"), ". ", 2),
                   *application = dot != NULL ? dot + 2 : "";

        if (returned && !jumps && line + strspn(line, " 0123456789") == dot)
            continue;
        add_targets(s, line);
        jumps = jumps || begins_with(application, "Goto");
        returned =
            begins_with(application, "Return(") || begins_with(application, "MacroExit(");
    }
}

static bool leads_to(const char *dialplan, const char *from, const char *to)
{
    const char *target = find_context(dialplan, to);
    struct search s = {.dialplan = dialplan};

    add_context(&s, find_context(dialplan, from));
    for (size_t i = 0; i < s.count; i++) {
        if (s.context[i] == target)
            return true;
        search_context(&s, s.context[i]);
    }
    return false;
}

static bool has_limit(const char *globals)
{
    for (const char *line = globals; *line != '\0'; line = next_line(line)) {
        const char *name = line + strspn(line, " "),
                   *max = memrchr(line, '=', strcspn(line, "\n"));

        if ((begins_with(name, "TALLY_LIMIT_") || begins_with(name, "TALLY_MAX_")) &&
            max != NULL && strspn(max, "=\"0 ") < strcspn(max, "\n"))
            return true;
    }
    return false;
}

struct doctor_trunks doctor_parse_trunks(const char *globals, const char *dialplan)
{
    return (struct doctor_trunks){
        .has_limit = has_limit(globals),
        .has_subroutine = find_context(dialplan, "tally-trunk") != NULL,
        .is_hooked = leads_to(dialplan, HOOK, "tally-trunk"),
        .follows_channels = leads_to(dialplan, "tally-trunk", "tally-outbound")};
}

void doctor_trunks(struct doctor *d, const char *globals, const char *dialplan)
{
    const struct doctor_trunks t = doctor_parse_trunks(globals, dialplan);

    if (t.has_subroutine && !t.follows_channels)
        doctor_say(
            d, "trunks",
            "replace extensions_tally.conf and " FREEPBX_FILE
            " with the current versions, keep "
            "your TALLY= line, and reload the dialplan",
            "an include file is from an older release: a transfer can release the slot of a busy trunk");
    if (!t.has_limit)
        return;
    if (!t.has_subroutine)
        doctor_say(
            d, "trunks",
            "include it at the end of extensions_custom.conf, and reload the dialplan",
            "no trunk is limited, because " FREEPBX_FILE " is not loaded");
    else if (!t.is_hooked)
        doctor_say(
            d, "trunks",
            "add \"same => n,Gosub(tally-trunk,s,1)\" before the hook returns, and reload the dialplan",
            "no trunk is limited, because [" HOOK "] never calls tally-trunk");
    else
        doctor_say(d, "trunks", NULL, "the trunk hook calls tally-trunk");
}

/* ---- the blacklist ---- */

/* Without `country`, an international number is stored as its digits, and a prefix keeps
 * its form. */
static bool is_international(const char *key)
{
    return key[0] == '+' || begins_with(key, "00") ||
           (key[strspn(key, "0123456789")] == '\0' && phone_may_be_international(key));
}

/* Unlike listing_each(), this prints no error if the node cannot list its notes. */
static bool has_international_numbers(struct doctor *d)
{
    json_t *page = NULL;
    bool found = false;

    do {
        json_t *request = listing_request("notes", "blacklist", page);
        const json_t *note;
        size_t i;

        json_decref(page);
        page = NULL;
        (void)ctl_node_try_request(&d->ctl->node, request, CTL_TIMEOUT_MS, &page);
        json_array_foreach(json_object_get(page, "notes"), i, note)
        {
            found = found || is_international(json_get_text(note, "of", ""));
        }
    } while (!found && json_get_true(page, "more"));
    json_decref(page);
    return found;
}

void doctor_blacklist(struct doctor *d)
{
    if (d->status != NULL &&
        json_get_number(json_object_get(d->status, "settings"), "country") == 0 &&
        has_international_numbers(d))
        doctor_say(
            d, "blacklist",
            "set country in [node] of tally.conf to your calling code, such as 49, and run: systemctl restart tally",
            "it has international numbers, which match no caller ID in national format, because country is not set");
}
