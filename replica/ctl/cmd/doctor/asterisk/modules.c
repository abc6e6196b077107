/* In each list, a module follows those that it requires, because "module load" loads no
 * dependency. Source: `.requires` in each module's AST_MODULE_INFO, in Asterisk 16 and 22. */
#include "replica/ctl/cmd/doctor/asterisk/modules.h"

#define LOAD_THEM "load them, and add them to modules.conf"

/* ---- Modules whose absence is a failure. Adding one would change released exit codes. ---- */

static const char *const watcher_modules[] = {
    "app_dial",   "app_originate", "app_stack",    "res_rtp_multicast",
    "chan_rtp",   "func_cdr",      "func_channel", "func_global",
    "func_logic", "func_sysinfo",  "func_timeout", NULL};

/* Further modules for tally-request and tally-outbound. */
static const char *const subroutine_modules[] = {
    "app_exec",  "func_callerid", "func_cut", "func_groupcount",
    "func_rand", "func_strings",  NULL};

/* Further modules for the outbound rules, and for those that count minutes or end calls. */
static const char *const rule_modules[] = {"app_playback", "app_verbose",  "func_channel",
                                           "func_logic",   "func_timeout", NULL};
static const char *const freepbx_rule_modules[] = {"func_db", "func_dialplan", NULL};
static const char *const meter_modules[] = {"app_originate",    "res_rtp_multicast",
                                            "chan_rtp",         "func_cdr",
                                            "func_hangupcause", NULL};

/* ---- Modules whose absence is a warning ---- */

/* The subroutines need these even if the watcher is off. */
static const char *const request_modules[] = {
    "app_dial", "app_originate", "app_stack",   "res_rtp_multicast", "chan_rtp",
    "func_cdr", "func_channel",  "func_global", "func_logic",        "func_timeout",
    NULL};
static const char *const freepbx_modules[] = {"app_playback", "func_dialplan", NULL};
static const char *const minutes_modules[] = {
    "app_verbose", "func_config", "func_db", "func_devstate", "func_hangupcause", NULL};
static const char *const outage_modules[] = {"func_config", "func_db", NULL};
/* Without PJSIP, no call uses this module, and it would not load. */
static const char *const endpoint_modules[] = {"func_pjsip_endpoint", NULL};
/* Without this module, the rules take an endpoint's emergency mark for that of a route. */
static const char *const marked_endpoint_modules[] = {"func_sorcery", NULL};
/* Without this module, a transferred call can outlast its cut-off. */
static const char *const guard_modules[] = {"app_softhangup", NULL};
static const char *const tone_modules[] = {"app_chanspy", "app_playback", "func_db",
                                           NULL};
/* Audio needs a timer, the format of the installed sounds, and the phones' codec. Doctor knows
 * none of those, so it suggests these only if no module of their kind is running. */
static const char *const default_format[] = {"format_gsm", "codec_gsm", NULL};
static const char *const default_timer[] = {"res_timing_timerfd", NULL};
static const char *const default_codecs[] = {"codec_alaw", "codec_ulaw", NULL};
/* Asterisk generates silence as signed linear audio, and Tally's extra channels use ulaw. */
static const char *const silence_codec[] = {"codec_ulaw", NULL};

enum { FILE_NAME_SIZE = 64 };

/* Returns true if the file name of a running module has this prefix. A row of the listing ends
 * with the module's status and its support level. */
static bool is_any_running(const struct modules *m, const char *prefix)
{
    for (const char *row = m->listing; (row = doctor_after_prefix(row, prefix)) != NULL;
         row = next_line(row))
        if (memmem(row, strcspn(row, "\n"), "Not Running", 11) == NULL)
            return true;
    return false;
}

static bool is_running(const struct modules *m, const char *name)
{
    char file[FILE_NAME_SIZE];

    snprintf(file, sizeof file, "%s.so ", name);
    return is_any_running(m, file);
}

/* Adds each of `names` that is neither running nor on the list already. */
static void add_missing(const struct modules *m, const char *const *names,
                        struct module_list *list)
{
    for (; *names != NULL; names++) {
        const size_t len = strlen(list->text);
        char entry[FILE_NAME_SIZE];

        snprintf(entry, sizeof entry, " %s.so", *names);
        if (!is_running(m, *names) && strstr(list->text, entry) == NULL)
            snprintf(list->text + len, sizeof list->text - len, "%s", entry);
    }
}

/* Like add_missing(), for a list that the caller reports as a failure. */
static void require(struct modules *m, const char *const *names,
                    struct module_list *missing)
{
    add_missing(m, names, missing);
    add_missing(m, names, &m->reported);
}

void modules_check_agi(struct modules *m)
{
    if (is_running(m, "res_agi"))
        return;
    if (is_running(m, "res_speech"))
        doctor_say(m->doctor, "asterisk", "load it, and add it to modules.conf",
                   "AGI() is missing, because res_agi.so is not running");
    else
        doctor_say(
            m->doctor, "asterisk",
            "load res_speech.so and then res_agi.so, and add them to modules.conf",
            "AGI() is missing, because res_speech.so and res_agi.so are not running");
}

bool modules_check_watcher(struct modules *m)
{
    struct module_list missing = {""};

    require(m, watcher_modules, &missing);
    if (missing.text[0] != '\0')
        doctor_say(m->doctor, "asterisk", LOAD_THEM,
                   "limit may fall back to GOSUB; the watcher needs these modules:%s",
                   missing.text);
    return missing.text[0] == '\0';
}

void modules_check_subroutines(struct modules *m, struct dialplan_console *console)
{
    struct module_list missing = {""};

    require(m, subroutine_modules, &missing);
    if (missing.text[0] != '\0' && dialplan_exists(console, "tally-outbound"))
        doctor_say(m->doctor, "asterisk", LOAD_THEM,
                   "tally-request and tally-outbound need these modules:%s",
                   missing.text);
}

void modules_check_rules(struct modules *m, const struct features *used)
{
    struct module_list missing = {""};

    if (used->rules.any)
        require(m, rule_modules, &missing);
    if (used->rules.any && used->freepbx)
        require(m, freepbx_rule_modules, &missing);
    if (used->rules.metered || used->rules.locks)
        require(m, meter_modules, &missing);
    if (missing.text[0] != '\0')
        doctor_say(m->doctor, "rules", LOAD_THEM,
                   "the outbound rules need these modules:%s", missing.text);
}

static void warn_of_missing(struct modules *m, const char *const *names,
                            const char *feature)
{
    const char *added = m->reported.text + strlen(m->reported.text);

    add_missing(m, names, &m->reported);
    if (*added != '\0')
        doctor_warn(m->doctor, "modules",
                    "for %s, load these modules and add them to modules.conf:%s", feature,
                    added);
}

static void warn_of_audio(struct modules *m, const struct features *used)
{
    const bool lacks_format =
        (used->tone || used->rules.any) && !is_any_running(m, "format_");

    if (lacks_format)
        warn_of_missing(m, default_format, "Asterisk's default sounds");
    /* A refusal's sounds may be in the phones' codec, but the tone is always transcoded. */
    if ((lacks_format || used->tone) && !is_any_running(m, "codec_"))
        warn_of_missing(m, default_codecs, "sounds on G.711 phones");
    if (used->tone && !is_any_running(m, "res_timing_"))
        warn_of_missing(m, default_timer, "the warning tone's timer");
}

void modules_warn_of_others(struct modules *m, const struct features *used)
{
    if (used->subroutines)
        warn_of_missing(m, request_modules, "Tally's subroutines");
    if (used->freepbx)
        warn_of_missing(m, freepbx_modules, FREEPBX_FILE);
    if (used->minutes)
        warn_of_missing(m, minutes_modules, "minutes and cut-offs");
    if (used->minutes && is_running(m, "chan_pjsip"))
        warn_of_missing(m, endpoint_modules, "minutes by account code");
    if (used->payer && used->dials_uri && is_running(m, "chan_pjsip"))
        warn_of_missing(m, endpoint_modules, "redirects of calls to a SIP URI");
    if (used->minutes)
        warn_of_missing(m, guard_modules, "cut-offs after a transfer");
    if (used->tone)
        warn_of_missing(m, tone_modules, "the warning tone");
    if (used->rules.any)
        warn_of_missing(m, outage_modules, "locks while Tally is down");
    warn_of_audio(m, used);
}

void modules_warn_for_silence(struct modules *m, const struct features *used,
                              const char *settings)
{
    if ((used->watcher || used->subroutines) &&
        doctor_after_prefix(settings, "Transmit silence during rec: Enabled") != NULL)
        warn_of_missing(m, silence_codec, "Tally's extra channels with transmit_silence");
}

void modules_warn_for_marked_endpoints(struct modules *m)
{
    warn_of_missing(m, marked_endpoint_modules,
                    "the rules on endpoints that set TALLY_EMERGENCY");
}
