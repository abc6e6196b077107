#include "replica/ctl/cmd/doctor/hidden_hook.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "replica/ctl/cmd/doctor/config_files.h"

/* The end of Tally's hook in extensions_tally_freepbx.conf. */
#define LAST_STEP     "ExecIf($[0${MACRO_DEPTH} > 0]?MacroExit():Return())"
/* The only step of extensions_tally_freepbx_override.conf in FreePBX's subroutine. */
#define OVERRIDE_STEP "Goto(tally-trunk-answered,s,1)"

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

/* The override repeats the first steps of FreePBX 17 and 16. */
static bool is_unknown_first_step(const char *step)
{
    return (after(step, "1,") != NULL || after(step, "1(") != NULL) &&
           strstr(step, OVERRIDE_STEP) == NULL &&
           strstr(step, "?macro-setmusic,s,1(${ARG8}))") == NULL &&
           strstr(step, "?sendEmail") == NULL;
}

static const struct hook {
    const char *context;
    bool (*is_hidden)(const char *step);
    const char *loaded[2]; /* Tally's steps, as "dialplan show" lists them */
    const char *check, *subject, *cause, *remedy;
} hooks[HIDDEN_HOOKS] = {
    [HIDDEN_TRUNK_HOOK] =
        {
            .context = FREEPBX_TRUNK_HOOK,
            .is_hidden = is_own_step,
            .loaded = {" 1. Gosub(tally-trunk,s,1)", " 2. " LAST_STEP},
            .check = "trunks",
            .subject = "your",
            .cause = "Tally's hook was loaded first",
            .remedy =
                "move Tally's include lines below your hook, add \"same => "
                "n,Gosub(tally-trunk,s,1)\" before the hook returns, and reload the dialplan",
        },
    [HIDDEN_ANSWER_HOOK] =
        {
            .context = "sub-send-obroute-email",
            .is_hidden = is_unknown_first_step,
            .loaded = {" 1. " OVERRIDE_STEP, ""},
            .check = "rules",
            .subject = "the first step of",
            .cause = "extensions_tally_freepbx_override.conf replaces it",
            .remedy =
                "if an update of FreePBX has changed this step, update Tally. Until then, you can "
                "remove the line from extensions_override_freepbx.conf, but no minutes are then counted",
        },
};

struct parser {
    const struct hook *hook;
    bool in_comment; /* between ";--" and "--;" */
    bool in_hook;    /* in the hook's context */
    bool in_s;       /* in its extension s */
};

/* Advances *p by one line. Returns true if the line is a step that Tally would hide.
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
        const char *rest = after(after(line, "["), p->hook->context);

        p->in_hook = rest != NULL && *rest == ']';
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
    return step != NULL && p->in_s && p->hook->is_hidden(step);
}

unsigned hidden_hook_find_line(FILE *file, enum hidden_hook hook)
{
    struct parser parser = {.hook = &hooks[hook]};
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

static bool is_tallys_loaded(const struct hook *hook, doctor_show_context *show)
{
    char *lines = show(hook->context);
    const bool loaded = lines != NULL && strstr(lines, hook->loaded[0]) != NULL &&
                        strstr(lines, hook->loaded[1]) != NULL;

    free(lines);
    return loaded;
}

static void check_file(struct doctor *d, const char *path, doctor_show_context *show)
{
    FILE *file = fopen(path, "re");
    char printable[PATH_MAX];

    doctor_copy_line(printable, sizeof printable, path);
    if (file == NULL) {
        doctor_say(d, "trunks", NULL,
                   "not checked for a trunk hook of your own: cannot read %s", printable);
        return;
    }
    for (enum hidden_hook id = 0; id < HIDDEN_HOOKS; id++) {
        const struct hook *hook = &hooks[id];
        const unsigned line =
            fseek(file, 0, SEEK_SET) == 0 ? hidden_hook_find_line(file, id) : 0;

        if (line > 0 && is_tallys_loaded(hook, show))
            doctor_say(d, hook->check, hook->remedy,
                       "%s [%s] at %s:%u never runs, because %s", hook->subject,
                       hook->context, printable, line, hook->cause);
    }
    fclose(file);
}

void doctor_hidden_hooks(struct doctor *d, const char *configs, doctor_show_context *show)
{
    struct config_file file;

    /* #tryinclude lists missing files. */
    while (config_list_next(&configs, &file))
        if (slice_equals(file.module, "pbx_config") &&
            (access(file.path, F_OK) == 0 || errno != ENOENT))
            check_file(d, file.path, show);
}
