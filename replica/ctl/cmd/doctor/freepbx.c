#include "replica/ctl/cmd/doctor/freepbx.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/text/decimal.h"
#include "common/text/name.h"
#include "common/text/phone.h"
#include "replica/ctl/cmd/doctor/hidden_hook.h"
#include "replica/ctl/lib/client/paged_entry_listing.h"

#define FREEPBX_FILE "extensions_tally_freepbx.conf"

enum { CONTEXTS_MAX = 64, CONTEXT_NAME_SIZE = sizeof "macro-" + NAME_MAX_BYTES };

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

/* A breadth-first search for the contexts that one context leads to. */
struct search {
    const char *goal;
    bool found;
    char context[CONTEXTS_MAX][CONTEXT_NAME_SIZE];
    size_t count;
};

/* Queues the context `prefix` + name[0..len), unless it has been queued before. */
static void add_context(struct search *s, const char *prefix, const char *name,
                        size_t len)
{
    char context[CONTEXT_NAME_SIZE];

    if (!name_valid(name, len))
        return;
    snprintf(context, sizeof context, "%s%.*s", prefix, (int)len, name);
    s->found = s->found || strcmp(context, s->goal) == 0;
    for (size_t i = 0; i < s->count; i++)
        if (strcmp(s->context[i], context) == 0)
            return;
    if (s->count < CONTEXTS_MAX)
        memcpy(s->context[s->count++], context, strlen(context) + 1);
}

/* Adds the contexts that an application names, as in Gosub(x,s,1), GotoIf(1?x,s,1), Macro(x)
 * or MacroIf(1?x). */
static void add_targets(struct search *s, const char *application)
{
    const bool is_macro =
        memmem(application, strcspn(application, "\n"), "Macro", strlen("Macro")) != NULL;

    for (const char *at = application;
         *(at += strcspn(at, "(?:\n")) != '\0' && *at != '\n';) {
        const size_t len = strcspn(++at, ",()?: \n");

        if (is_macro)
            add_context(s, "macro-", at, len);
        if (at[len] == ',')
            add_context(s, "", at, len);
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
                   *application = dot != NULL ? dot + 2 : "",
                   *quote = line + strcspn(line, "'\n");

        if (begins_with(line + strspn(line, " "), "Include =>") && *quote == '\'')
            add_context(s, "", quote + 1, strcspn(quote + 1, "',\n"));
        if (returned && !jumps && line + strspn(line, " 0123456789") == dot)
            continue;
        add_targets(s, application);
        jumps = jumps || begins_with(application, "Goto");
        returned =
            begins_with(application, "Return(") || begins_with(application, "MacroExit(");
    }
}

/* Returns false if the context does not exist. Otherwise searches it, unless `s` is NULL. */
static bool read_context(doctor_show_context *show, struct doctor_trunks *t,
                         const char *name, struct search *s)
{
    char *output = t->console_failed ? NULL : show(name);
    const char *heading = output != NULL ? strstr(output, "[ Context '") : NULL;
    const bool exists = heading != NULL;

    t->console_failed = output == NULL;
    if (exists && s != NULL)
        search_context(s, next_line(heading));
    free(output);
    return exists;
}

static bool leads_to(doctor_show_context *show, struct doctor_trunks *t, const char *from,
                     const char *to)
{
    struct search s = {.goal = to};

    add_context(&s, "", from, strlen(from));
    for (size_t i = 0; i < s.count && !s.found; i++)
        read_context(show, t, s.context[i], &s);
    return s.found;
}

struct doctor_trunks doctor_read_trunks(doctor_show_context *show)
{
    struct doctor_trunks t = {0};

    t.has_subroutine = read_context(show, &t, "tally-trunk", NULL);
    if (t.has_subroutine) {
        t.is_hooked = leads_to(show, &t, FREEPBX_TRUNK_HOOK, "tally-trunk");
        t.follows_channels = leads_to(show, &t, "tally-trunk", "tally-outbound") &&
                             read_context(show, &t, "tally-outbound", NULL);
    }
    return t;
}

/* ---- the settings ---- */

/* Parses "MAX", or with `named` "NAME=MAX". Options may follow a comma. Like tally-trunk, it
 * ignores quotes and spaces. */
static enum doctor_setting parse_value(const char *value, bool named)
{
    char text[2 * NAME_MAX_BYTES] = "";
    const char *max = text;
    uint64_t slots;

    for (size_t len = 0; strchr(",\r\n", *value) == NULL && len < sizeof text - 1;
         value++)
        if (*value != '"' && *value != ' ')
            text[len++] = *value;
    if (named) {
        max += strcspn(text, "=:");
        if (*max == '\0' || !name_valid(text, (size_t)(max - text)))
            return DOCTOR_SETTING_INVALID;
        max++;
    }
    if (!decimal_parse(max, strlen(max), INT32_MAX, &slots))
        return DOCTOR_SETTING_INVALID;
    return slots > 0 ? DOCTOR_SETTING_LIMIT : DOCTOR_SETTING_NONE;
}

enum doctor_setting doctor_parse_setting(const char *line)
{
    const bool named = begins_with(line, "TALLY_LIMIT_");
    const char *prefix = named ? "TALLY_LIMIT_" : "TALLY_MAX_";
    const char *id, *equals = line + strcspn(line, "=\n");
    uint64_t trunk;

    if (!begins_with(line, prefix) || *equals != '=' || strchr("\r\n", equals[1]) != NULL)
        return DOCTOR_SETTING_NONE;
    id = line + strlen(prefix);
    /* The dialplan looks up the exact name: in upper case, and without padding. */
    if (strncmp(line, prefix, strlen(prefix)) != 0 || (id[0] == '0' && id[1] != '=') ||
        !decimal_parse(id, (size_t)(equals - id), INT32_MAX, &trunk))
        return DOCTOR_SETTING_INVALID;
    return parse_value(equals + 1, named);
}

/* Returns true if a valid setting names a trunk that FreePBX lacks. FreePBX has a global
 * OUT_ID for each trunk; a dialplan without any says nothing about its trunks. */
static bool names_unknown_trunk(const char *globals, const char *setting)
{
    const char *id = setting + strcspn(setting, "0123456789");
    const size_t len = strcspn(id, "=") + 1;
    bool has_trunks = false;

    for (const char *line = globals; *line != '\0'; line = next_line(line)) {
        line += strspn(line, " ");
        if (!begins_with(line, "OUT_"))
            continue;
        if (strncmp(line + strlen("OUT_"), id, len) == 0)
            return false;
        has_trunks = has_trunks || is_digit(line[strlen("OUT_")]);
    }
    return has_trunks;
}

/* Reports each setting that limits nothing. Returns true if another one sets a limit. */
static bool check_settings(struct doctor *d, const char *globals)
{
    bool has_limit = false;

    for (const char *line = globals; *line != '\0'; line = next_line(line)) {
        char printable[2 * NAME_MAX_BYTES];
        enum doctor_setting setting;

        line += strspn(line, " ");
        setting = doctor_parse_setting(line);
        doctor_copy_line(printable, sizeof printable, line);
        if (setting == DOCTOR_SETTING_LIMIT && !names_unknown_trunk(globals, line))
            has_limit = true;
        else if (setting == DOCTOR_SETTING_LIMIT)
            doctor_say(
                d, "trunks",
                "use the ID at the end of the trunk's URL under Connectivity > Trunks. "
                "Asterisk keeps a deleted variable until it restarts, so give it an empty value instead",
                "%s limits nothing, because FreePBX has no trunk with this ID",
                printable);
        else if (setting == DOCTOR_SETTING_INVALID)
            doctor_say(
                d, "trunks",
                "write TALLY_LIMIT_ID=NAME=MAX, as in TALLY_LIMIT_1=carrier=30, and reload the "
                "dialplan. NAME has letters, digits and ._-. Asterisk keeps a deleted variable "
                "until it restarts, so give it an empty value instead",
                "%s is invalid, so it limits nothing", printable);
    }
    return has_limit;
}

bool doctor_trunks(struct doctor *d, const char *globals, doctor_show_context *show)
{
    const bool has_limit = check_settings(d, globals);
    const struct doctor_trunks t = doctor_read_trunks(show);

    if (t.console_failed) {
        doctor_say(d, "trunks", "check Asterisk's log",
                   "not checked: Asterisk's console has stopped responding");
        return false;
    }
    if (t.has_subroutine && !t.follows_channels)
        doctor_say(
            d, "trunks",
            "replace extensions_tally.conf and " FREEPBX_FILE
            " with the current versions, keep "
            "your TALLY= line, and reload the dialplan",
            "an include file is from an older release: a transfer can release the slot of a busy trunk");
    if (!has_limit)
        return t.has_subroutine;
    if (!t.has_subroutine)
        doctor_say(
            d, "trunks",
            "include it at the end of extensions_custom.conf, and reload the dialplan",
            "no trunk is limited, because " FREEPBX_FILE " is not loaded");
    else if (!t.is_hooked)
        doctor_say(
            d, "trunks",
            "add \"same => n,Gosub(tally-trunk,s,1)\" before the hook returns, and reload the dialplan",
            "no trunk is limited, because [" FREEPBX_TRUNK_HOOK
            "] never calls tally-trunk");
    else
        doctor_say(d, "trunks", NULL, "the trunk hook calls tally-trunk");
    return t.has_subroutine;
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
            "set country in [node] of tally.conf to your calling code, such as 49, and run: systemctl reload tally",
            "it has international numbers, which match no caller ID in national format, because country is not set");
}
