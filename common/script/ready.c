#include "common/script/ready.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/request/verb.h"
#include "common/script/draft.h"

/* Each %s stands for the options of that verb. */
static const char ready_made[] =
    "; Answer, say which caller this is, and hang up.\n"
    "[script hits]\n"
    "step = answer\n"
    "step = wait 1s\n"
    "step = count id=${uniqueid}-${threadid}-${channel} once=${arg.once} vote=${arg.vote}\n"
    "step = stream-file queue-thereare\n"
    "step = say-number\n"
    "step = stream-file vm-goodbye\n"
    "step = hangup\n"
    "\n"
    "; AGI(agi://host/count,tickets,by=1,id=${CALL_ID},tag=web): no sound, the dialplan continues.\n"
    "[script count]\n"
    "counter = ${arg1}\n"
    "step = count%s\n"
    "step = set-variable TALLY_STATUS ${status}\n"
    "step = set-variable TALLY_NUMBER ${number}\n"
    "step = set-variable TALLY_TOTAL ${total}\n"
    "step = set-variable TALLY_NODE ${node}\n"
    "step = set-variable TALLY_REPEAT ${counted-before}\n"
    "step = set-variable TALLY_ERROR ${error}\n"
    "\n"
    "; AGI(agi://host/get,tickets): reads a counter; the number is its total.\n"
    "[script get]\n"
    "counter = ${arg1}\n"
    "step = get%s\n"
    "step = set-variable TALLY_STATUS ${status}\n"
    "step = set-variable TALLY_NUMBER ${number}\n"
    "step = set-variable TALLY_TOTAL ${total}\n"
    "step = set-variable TALLY_NODE ${node}\n"
    "step = set-variable TALLY_ERROR ${error}\n"
    "\n"
    "; AGI(agi://host/recall,agent,of=agi_callerid): reads the note into the variable ${agent}.\n"
    "[script recall]\n"
    "step = recall\n"
    "step = set-variable TALLY_STATUS ${status}\n"
    "step = set-variable TALLY_NODE ${node}\n"
    "step = set-variable TALLY_ERROR ${error}\n"
    "\n"
    "; AGI(agi://host/remember,agent=201,of=agi_callerid,for=24h)\n"
    "[script remember]\n"
    "step = remember\n"
    "step = set-variable TALLY_STATUS ${status}\n"
    "step = set-variable TALLY_NODE ${node}\n"
    "step = set-variable TALLY_ERROR ${error}\n"
    "\n"
    "; AGI(agi://host/forget,agent,of=agi_callerid)\n"
    "[script forget]\n"
    "step = forget\n"
    "step = set-variable TALLY_STATUS ${status}\n"
    "step = set-variable TALLY_NODE ${node}\n"
    "step = set-variable TALLY_ERROR ${error}\n"
    "\n"
    "; AGI(agi://host/limit,trunk1=30): the call holds one of 30 slots until it ends, or the status is DENIED.\n"
    "[script limit]\n"
    "step = limit\n"
    "step = set-variable TALLY_STATUS ${status}\n"
    "step = set-variable TALLY_NUMBER ${number}\n"
    "step = set-variable TALLY_NODE ${node}\n"
    "step = set-variable TALLY_ERROR ${error}\n"
    "step = dialplan\n"
    "\n"
    "; AGI(agi://host/free,trunk1): releases the slot before the call ends.\n"
    "[script free]\n"
    "step = free\n"
    "step = set-variable TALLY_STATUS ${status}\n"
    "step = set-variable TALLY_NODE ${node}\n"
    "step = set-variable TALLY_ERROR ${error}\n"
    "\n"
    "; Press 1 to 9: counts vote-1 to vote-9 (/vote/song: song-1 to song-9). After any other key, the caller may "
    "try again.\n"
    "[script vote]\n"
    "step = answer\n"
    "step = wait 1s\n"
    "step = get-data vm-press 10s 1 into=digit digits=1-9 tries=3\n"
    "step = count ${counter}-${digit} once=${arg.once} vote=${arg.vote}\n"
    "step = stream-file auth-thankyou\n"
    "step = stream-file vm-goodbye\n"
    "step = hangup\n"
    "\n"
    "; Runs when the requested script does not exist or the call is invalid.\n"
    "[script refused]\n"
    "step = verbose \"tally refuses this call: ${error}\"\n"
    "step = set-variable TALLY_STATUS ${status}\n"
    "step = set-variable TALLY_ERROR ${error}\n";

/* Formats " NAME=${arg.NAME}" for each option that a call can pass to the verb. */
static void format_options(enum verb verb, char text[SCRIPT_LINE_MAX])
{
    size_t len = 0;

    *text = '\0';
    for (enum verb_option o = 0; o < VERB_OPTIONS; o++) {
        const char *name = verb_options[o].name;

        if (verb_accepts(&verb_specs[verb], VERB_IN_CALL, o))
            len += (size_t)snprintf(text + len, SCRIPT_LINE_MAX - len, " %s=${arg.%s}",
                                    name, name);
        assert(len < SCRIPT_LINE_MAX);
    }
}

const char *script_ready_made(char text[SCRIPT_READY_TEXT_SIZE])
{
    char count[SCRIPT_LINE_MAX], get[SCRIPT_LINE_MAX];

    static_assert(sizeof ready_made + sizeof count + sizeof get <= SCRIPT_READY_TEXT_SIZE,
                  "the scripts fit");
    format_options(VERB_COUNT, count);
    format_options(VERB_GET, get);
    snprintf(text, SCRIPT_READY_TEXT_SIZE, ready_made, count, get);
    return text;
}

/* Starts a script from its heading, "[script NAME]". Returns false if out of memory. */
static bool add_script(struct script_table *table, struct script_ready *ready,
                       const char *heading)
{
    const char *name = heading + strlen("[script ");
    struct conf_script *script;

    assert(ready->count < SCRIPT_READY_MAX);
    script = &ready->script[ready->count++];
    snprintf(script->name, sizeof script->name, "%.*s", (int)strcspn(name, "]"), name);
    script->lines = script_keep(table, SCRIPT_READY_LINES_MAX * sizeof *script->lines);
    return script->lines != NULL;
}

/* Appends a line of the form "NAME = VALUE". Returns false if out of memory. */
static bool add_line(struct script_table *table, struct conf_script *script,
                     const char *text)
{
    const size_t name_len = strcspn(text, " ");
    const char *value = text + name_len + strlen(" = ");
    struct conf_line *line;

    assert(script->count < SCRIPT_READY_LINES_MAX);
    line = &script->lines[script->count++];
    line->name = script_keep_text(table, text, name_len);
    line->value = script_keep_text(table, value, strcspn(value, "\n"));
    return line->name != NULL && line->value != NULL;
}

enum err script_ready(struct script_table *table, struct script_ready *ready)
{
    char text[SCRIPT_READY_TEXT_SIZE];
    bool ok = true;

    memset(ready, 0, sizeof *ready);
    for (const char *at = script_ready_made(text); ok && *at != '\0';
         at = strchr(at, '\n') + 1) {
        if (*at == '[')
            ok = add_script(table, ready, at);
        else if (*at != ';' && *at != '\n')
            ok = add_line(table, &ready->script[ready->count - 1], at);
    }
    return ok ? ERR_OK : ERR_MEMORY;
}
