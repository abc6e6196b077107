#include "replica/ctl/cmd/doctor/asterisk/include_revisions.h"

#include <stdlib.h>

#include "common/agi/subroutine_env.h"
#include "replica/ctl/cmd/doctor/asterisk/freepbx_module.h"

#define CHECK "versions"

struct include_file {
    const char *name;
    const char *context; /* It exists if any release of the file is loaded. */
    const char *remedy;
};

#define REPLACE_COPY \
    "replace any copy of it with the current version, and reload the dialplan"

static const struct include_file base_file = {
    "extensions_tally.conf", "tally-watch",
    "if it is edited or copied, replace it with the current version, and keep your TALLY= "
    "line. Then reload the dialplan"};
static const struct include_file freepbx_file = {FREEPBX_FILE, "tally-trunk",
                                                 REPLACE_COPY};
static const struct include_file module_file = {
    "extensions_tally_freepbx_module.conf", "tally-module-answered",
    "click Apply Config, or run: fwconsole reload"};
static const struct include_file override_file = {
    "extensions_tally_freepbx_override.conf", "tally-trunk-answered", REPLACE_COPY};

static long current_revision(void)
{
    char *dot;
    const long major = strtol(TALLY_VERSION, &dot, 10);

    return 100 * major + strtol(dot + 1, NULL, 10);
}

/* Returns 0 for a file that states no revision. */
static long loaded_revision(struct dialplan_console *console,
                            const struct include_file *file)
{
    for (struct listing step = dialplan_read(console, "tally-revision");
         listing_next(&step, LISTING_STEP);)
        if (slice_equals(step.name, file->name))
            return strtol(step.arguments.at, NULL, 10);
    return 0;
}

static bool check_file(struct doctor *d, struct dialplan_console *console,
                       const struct include_file *file)
{
    long revision;

    if (!dialplan_exists(console, file->context))
        return true;
    revision = loaded_revision(console, file);
    if (console->failed || revision >= current_revision())
        return true;
    if (revision >= INCLUDE_OLDEST_REVISION)
        doctor_warn(d, CHECK,
                    "the loaded %s is from an earlier release, but still works: %s",
                    file->name, file->remedy);
    else
        doctor_say(d, CHECK, file->remedy,
                   "the loaded %s is older than " INCLUDE_OLDEST_VERSION
                   ", so limits and outbound rules may "
                   "not apply, and were not checked",
                   file->name);
    return revision >= INCLUDE_OLDEST_REVISION;
}

bool include_revisions_check(struct doctor *d, struct dialplan_console *console)
{
    /* The module's file has the same contexts as the one for a manual setup. */
    const bool has_module = dialplan_exists(console, module_file.context);
    bool are_supported = check_file(d, console, &base_file);

    are_supported &= check_file(d, console, has_module ? &module_file : &freepbx_file);
    are_supported &= check_file(d, console, &override_file);
    return are_supported;
}
