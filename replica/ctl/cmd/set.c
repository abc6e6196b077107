/* replica/ctl/cmd/set.c: tallyctl set: make a counter's total N. It reads the total and adds the difference, so what is counted in
 * between stays counted. */
#include "replica/ctl/cmd/set.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/ctl/lib/client/correction.h"
#include "replica/ctl/lib/client/unknown_name.h"

static const int64_t most = (int64_t)1 << 62; /* as the node has it */

struct setting {
    const char *name, *reason;
    int64_t wanted, was;
    struct unknown_name newcomer;
    struct msg_request request;
    struct msg_response response; /* if there is a difference; of the last correction */
    int64_t left;                 /* of the difference, beside that correction */
};

static bool read_total(const char *text, int64_t *total)
{
    char *end;
    long long value;

    errno = 0;
    value = strtoll(text, &end, 10);
    *total = value;
    return errno == 0 && end != text && *end == '\0' && value >= -most && value <= most;
}

static enum ctl_exit read_words(const struct ctl_words *words, struct setting *s)
{
    const char *reason = words->option[CTL_OPT_REASON];

    if (!ctl_check_names(words->arg, 1))
        return CTL_USAGE;
    if (!read_total(words->arg[1], &s->wanted))
        return ctl_usage("%.80s: expected a total, such as 1042", words->arg[1]);
    if (reason != NULL && !ctl_check_reason(reason))
        return CTL_USAGE;
    s->name = words->arg[0];
    s->reason = reason;
    return CTL_FINE;
}

/* ---- what came of it ---- */

static void print_json(const struct setting *s)
{
    int64_t amount = s->wanted - s->was;
    json_t *json = json_pack("{s:s, s:I, s:I}", "name", s->name, "was",
                             (json_int_t)s->was, "amount", (json_int_t)amount);
    char id[ID_HEX + 1];

    if (amount == 0 || status_has_number(s->response.status))
        json_object_set_new(json, "total",
                            json_integer(amount == 0 ? s->was : s->response.total));
    if (amount != 0) {
        id_format(&s->request.id, id);
        json_object_set_new(json, "id", json_string(id));
        json_object_set_new(json, "status", json_string(status_name(s->response.status)));
    }
    if (s->newcomer.is_new && status_has_number(s->response.status))
        json_object_set_new(json, "new", json_true());
    ctl_print_json_new(json);
}

static void print_text(const struct setting *s)
{
    int64_t meanwhile = s->response.total - s->wanted;

    if (s->wanted == s->was) {
        printf("%s: the total is %" PRId64 " already, nothing was changed\n", s->name,
               s->was);
        return;
    }
    printf("%s: the total was %" PRId64 " and is now %" PRId64 " (%s)", s->name, s->was,
           s->response.total, status_name(s->response.status));
    if (meanwhile != 0)
        printf(", with %+" PRId64 " counted meanwhile", meanwhile);
    putchar('\n');
}

/* To standard error: the name may be misspelt. */
static void tell_new(const struct setting *s)
{
    const char *meant = s->newcomer.meant;
    const char *did_you_mean = *meant != '\0' ? ": did you mean " : "";
    const char *mark = *meant != '\0' ? "?" : "";

    if (s->wanted == s->was)
        ctl_complain("nothing was ever counted under the name %s%s%s%s", s->name,
                     did_you_mean, meant, mark);
    else
        ctl_complain("%s is a new counter%s%s%s", s->name, did_you_mean, meant, mark);
}

static enum ctl_exit tell(const struct ctl *ctl, const struct setting *s)
{
    bool good = s->wanted == s->was || status_has_number(s->response.status);

    if (ctl->json)
        print_json(s);
    else if (good)
        print_text(s);
    if (!good) {
        ctl_complain("%s%s", correct_refusal(s->response.status),
                     s->response.status == STATUS_UNKNOWN
                         ? ". Look at the total before you set it again"
                         : "");
        if (s->left + s->request.amount != s->wanted - s->was)
            ctl_complain("a part of the difference was added before that. To add the "
                         "rest, set the total again");
        return CTL_NOT_FINE;
    }
    if (s->newcomer.is_new)
        tell_new(s);
    return CTL_FINE;
}

/* ---- doing it ---- */

bool set_reaches(int64_t from, int64_t to)
{
    uint64_t difference =
        from < to ? (uint64_t)to - (uint64_t)from : (uint64_t)from - (uint64_t)to;

    return difference <= (uint64_t)SET_CORRECTIONS_MAX * INT32_MAX;
}

/* As much of the difference as one correction adds. */
static int32_t next_amount(int64_t left)
{
    return left > INT32_MAX ? INT32_MAX : left < -INT32_MAX ? -INT32_MAX : (int32_t)left;
}

/* Most differences take one correction. If one is refused, those before it stay. */
static enum ctl_exit correct_all(struct setting *s, const char *reason)
{
    enum ctl_exit code;

    s->left = s->wanted - s->was;
    do {
        s->request = correct_request(s->name, next_amount(s->left), reason);
        code = correct_ask(&s->request, &s->response);
        s->left -= s->request.amount;
    } while (code == CTL_FINE && status_has_number(s->response.status) && s->left != 0);
    return code;
}

static enum ctl_exit add_difference(struct setting *s)
{
    char reason[TAG_MAX_BYTES + 1];

    if (!set_reaches(s->was, s->wanted)) {
        ctl_complain("%s is %" PRId64 ": one set adds at most %" PRId64, s->name, s->was,
                     (int64_t)SET_CORRECTIONS_MAX * INT32_MAX);
        return CTL_NOT_FINE;
    }
    snprintf(reason, sizeof reason, "set to %" PRId64, s->wanted);
    return correct_all(s, s->reason != NULL ? s->reason : reason);
}

static enum ctl_exit set_run(struct ctl *ctl)
{
    struct setting setting = {.name = NULL};
    enum ctl_exit code = read_words(ctl->words, &setting);

    if (code != CTL_FINE)
        return code;
    if (!ctl->node.running) {
        ctl_complain("the node does not run: only a running node counts");
        return CTL_UNREACHABLE;
    }
    code = correct_read_total(ctl, setting.name, &setting.was);
    if (code == CTL_FINE && setting.was == 0)
        setting.newcomer = unknown_name_look(&ctl->node, setting.name);
    if (code == CTL_FINE && setting.wanted != setting.was)
        code = add_difference(&setting);
    return code == CTL_FINE ? tell(ctl, &setting) : code;
}

const struct ctl_command ctl_set_command = {
    .name = "set",
    .args = "NAME N",
    .least = 2,
    .most = 2,
    .line = "make a counter's total N",
    .text =
        "It reads the total and adds the difference as a correction, which the log\n"
        "holds. Calls that are counted in between stay counted, so the total may end\n"
        "above N. If it is N already, nothing is written. Only a running node counts.\n"
        "\n"
        "Example: go on behind the last number of an old script\n"
        "  tallyctl set tickets 1042 --reason 'moved from MySQL'\n",
    .option = {{CTL_OPT_REASON, "why, for the log"}},
    .run = set_run,
};
