#include "replica/ctl/lib/ctl.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/conf/conf.h"
#include "common/text/name.h"

const char ctl_default_conf[] = "/etc/tally/tally.conf";

enum ctl_exit ctl_usage(const char *format, ...)
{
    char text[512];
    va_list args;
    bool suggests;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    suggests = *text != '\0' && text[strlen(text) - 1] == '?';
    ctl_complain("%s%s", text, suggests ? "" : "; tallyctl --help tells the usage");
    return CTL_USAGE;
}

/* A node that runs keeps to the file as it was before the mistake, so a command goes on if it finds the node. But restore makes a
 * state directory by this file. */
static enum err read_conf(const struct ctl *ctl, const char *path, struct conf **conf,
                          struct conf_error *error)
{
    enum err err;

    if (strcmp(ctl->words->command, "restore") == 0)
        return conf_read(path, conf, error);
    err = conf_read_lenient(path, conf, error);
    if (err == ERR_OK && error->text[0] != '\0')
        ctl_complain("%s; going on all the same, because the state directory is known",
                     error->text);
    return err;
}

enum ctl_exit ctl_find(const struct ctl *ctl, struct ctl_where *where)
{
    const char *dir = ctl->words->option[CTL_OPT_DIR];
    const char *path = ctl->words->option[CTL_OPT_CONF];
    struct conf_error error;
    struct conf *conf;

    *where = (struct ctl_where){.user = ""};
    if (dir != NULL)
        return ctl_path(ctl, dir, where->state_dir) ? CTL_FINE : CTL_USAGE;
    if (read_conf(ctl, path != NULL ? path : ctl_default_conf, &conf, &error) != ERR_OK) {
        ctl_complain("%s%s", error.text,
                     path != NULL ? "" : "; -c FILE or -d DIR names another place");
        return CTL_USAGE;
    }
    snprintf(where->state_dir, sizeof where->state_dir, "%s", conf->state_dir);
    snprintf(where->archive, sizeof where->archive, "%s", conf->archive_dir);
    snprintf(where->node_name, sizeof where->node_name, "%s", conf->node_name);
    snprintf(where->user, sizeof where->user, "%s", conf->user);
    snprintf(where->socket, sizeof where->socket, "%s", conf->programs.socket);
    conf_free(conf);
    return CTL_FINE;
}

bool ctl_path(const struct ctl *ctl, const char *word, char path[PATH_MAX])
{
    bool absolute = word[0] == '/' || ctl->here[0] == '\0';
    size_t len = (size_t)snprintf(path, PATH_MAX, "%s%s%s", absolute ? "" : ctl->here,
                                  absolute ? "" : "/", word);

    if (len >= PATH_MAX || word[0] == '\0') {
        ctl_usage("%.64s: expected a path of 1 to %d bytes", word, PATH_MAX - 1);
        return false;
    }
    while (len > 1 && path[len - 1] == '/')
        path[--len] = '\0';
    return true;
}

bool ctl_limit(const struct ctl *ctl, uint64_t *limit)
{
    const char *text = ctl->words->option[CTL_OPT_LIMIT];
    unsigned long long number;

    *limit = UINT64_MAX;
    if (text == NULL)
        return true;
    if (!ctl_words_number(text, &number)) {
        ctl_usage("--limit %.64s: expected a number from 1 on", text);
        return false;
    }
    *limit = number;
    return true;
}

bool ctl_check_names(char *const *names, int count)
{
    for (int i = 0; i < count; i++)
        if (!name_valid(names[i], strlen(names[i]))) {
            ctl_usage("%.80s: expected a counter's name: 1 to 64 letters, digits and ._-",
                      names[i]);
            return false;
        }
    return true;
}

bool ctl_check_reason(const char *reason)
{
    if (tag_valid(reason, strlen(reason)))
        return true;
    ctl_usage("--reason: expected at most %d bytes without control characters",
              TAG_MAX_BYTES);
    return false;
}

enum ctl_exit ctl_request(struct ctl *ctl, json_t *request, json_t **reply)
{
    enum err err = ctl_ask(&ctl->node, request, reply);

    if (err == ERR_OK)
        return CTL_FINE;
    return err == ERR_AGAIN ? CTL_UNREACHABLE : CTL_NOT_FINE;
}

/* Not with json_pack(): for a million counters that takes several times as long. */
void ctl_print_total(const struct ctl *ctl, const char *name, int64_t total, bool retired)
{
    if (ctl->json)
        printf("{\"name\":\"%s\",\"total\":%" PRId64 "%s}\n", name, total,
               retired ? ",\"retired\":true" : "");
    else
        printf("%-40s %20" PRId64 "%s\n", name, total, retired ? " retired" : "");
}

void ctl_print_problem(const json_t *problem)
{
    const bool bad = strcmp(json_get_text(problem, "severity", "-"), "not ok") == 0;
    const char *word = bad ? "NOT OK" : "ATTENTION",
               *todo = json_get_text(problem, "do", "-");
    size_t len = strcspn(todo, "\n");
    char sentence[2048];

    printf("%s%s%s: ", ctl_color(bad ? CTL_BAD : CTL_WARN), word, ctl_color(CTL_PLAIN));
    ctl_print_wrapped(json_get_text(problem, "what", "-"), (int)strlen(word) + 2, 2);
    snprintf(sentence, sizeof sentence, "%.*s", (int)len, todo);
    fputs("    ", stdout);
    ctl_print_wrapped(sentence, 4, 4);
    while (todo[len] != '\0') {
        todo += len + 1;
        len = strcspn(todo, "\n");
        fputs("    ", stdout);
        ctl_print_text(todo, len);
        putchar('\n');
    }
}
