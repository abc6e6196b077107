#include "replica/ctl/cmd/doctor/hidden_hook.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

/* The end of Tally's hook in extensions_tally_freepbx.conf. */
#define LAST_STEP "ExecIf($[0${MACRO_DEPTH} > 0]?MacroExit():Return())"

bool hidden_hook_is_possible(const char *context)
{
    return strstr(context, " 1. Gosub(tally-trunk,s,1)") != NULL &&
           strstr(context, " 2. " LAST_STEP) != NULL;
}

/* If the text starts with `prefix` after any spaces, returns the rest. Otherwise NULL. */
static const char *after(const char *text, const char *prefix)
{
    text += strspn(text, " \t");
    return strncasecmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

/* `step` is "PRIORITY,APPLICATION". FreePBX's own hook only returns. */
static bool is_own_step(const char *step)
{
    static const char *const others[] = {"Return", "MacroExit", "NoOp",
                                         "Gosub(tally-trunk,", LAST_STEP};
    const char *comma = strchr(step, ',');

    for (size_t i = 0; comma != NULL && i < sizeof others / sizeof *others; i++)
        if (after(comma + 1, others[i]) != NULL)
            return false;
    return comma != NULL;
}

struct parser {
    bool in_comment; /* between ";--" and "--;" */
    bool in_hook;    /* in the hook's context */
    bool in_s;       /* in its extension s */
};

/* Advances *p by one line. Returns true if the line is a step of the administrator's hook.
 * Source: Asterisk main/config.c, config_text_file_load(); pbx/pbx_config.c. */
static bool read_line(struct parser *p, const char *line)
{
    const char *comment = strstr(line, ";--"), *step;
    const bool was_in_comment = p->in_comment;

    /* A row of dashes, as in ";-----", is an ordinary comment. */
    if (comment != NULL && comment == strchr(line, ';') && comment[3] != '-')
        p->in_comment = true;
    if (strstr(line, "--;") != NULL)
        p->in_comment = false;
    if (was_in_comment)
        return false;
    if (after(line, "[") != NULL) {
        p->in_hook = after(line, "[" FREEPBX_TRUNK_HOOK "]") != NULL;
        p->in_s = false;
    }
    step = strchr(line, '=');
    if (!p->in_hook || step == NULL)
        return false;
    step += strspn(step, "=>");
    if (after(line, "exten") != NULL) {
        step = after(step, "s,");
        p->in_s = step != NULL;
    } else if (after(line, "same") == NULL) {
        return false;
    }
    return step != NULL && p->in_s && is_own_step(step);
}

unsigned hidden_hook_find_line(FILE *file)
{
    struct parser parser = {0};
    char *line = NULL;
    size_t size = 0;
    unsigned number = 0;
    bool found = false;

    while (!found && getline(&line, &size, file) >= 0) {
        number++;
        found = read_line(&parser, line);
    }
    free(line);
    return found ? number : 0;
}

static void check_file(struct doctor *d, const char *path)
{
    FILE *file = fopen(path, "re");
    char printable[PATH_MAX];
    unsigned line;

    doctor_copy_line(printable, sizeof printable, path);
    if (file == NULL) {
        doctor_say(d, "trunks", NULL,
                   "not checked for a trunk hook of your own: cannot read %s", printable);
        return;
    }
    line = hidden_hook_find_line(file);
    fclose(file);
    if (line > 0)
        doctor_say(
            d, "trunks",
            "move Tally's include lines below your hook, add \"same => "
            "n,Gosub(tally-trunk,s,1)\" before the hook returns, and reload the dialplan",
            "your [" FREEPBX_TRUNK_HOOK "] at %s:%u never runs, because Tally's "
            "hook was loaded first",
            printable, line);
}

/* Each row has the module that loaded a file, and the file's path, padded with spaces.
 * Source: Asterisk main/config.c, handle_cli_config_list(). */
void doctor_hidden_hook(struct doctor *d, const char *configs)
{
    for (const char *row = configs; *row != '\0'; row += *row == '\n') {
        const char *start = after(row, "pbx_config ");
        char path[PATH_MAX];
        size_t len;

        row += strcspn(row, "\n");
        if (start == NULL)
            continue;
        start += strspn(start, " ");
        for (len = (size_t)(row - start); len > 0 && start[len - 1] == ' ';)
            len--;
        snprintf(path, sizeof path, "%.*s", (int)len, start);
        if (access(path, F_OK) == 0 ||
            errno != ENOENT) /* #tryinclude lists missing files. */
            check_file(d, path);
    }
}
