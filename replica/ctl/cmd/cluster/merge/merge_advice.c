#include "replica/ctl/cmd/cluster/merge/merge_advice.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/request/key.h"
#include "replica/ctl/cmd/cluster/merge/prefix_advice.h"
#include "replica/ctl/cmd/cluster/merge/shared_phones.h"

static const char *merge_prefix(const struct merge_advice *a)
{
    return a->log->marker.options.prefix;
}

/* ---- problems ---- */

static const char *needed_prefix(const struct merge_advice *a)
{
    if (*merge_prefix(a) != '\0')
        return merge_prefix(a);
    return a->finding.problem == PREFIX_MISSING || a->is_site_uncompared ? a->site : "";
}

bool merge_advice_is_prefix_used(const struct merge_advice *a)
{
    return used_prefixes_has(a->used, needed_prefix(a));
}

/* Gets the name of a phone that stays among another site's phones if the merge has `prefix`. */
static bool find_stranded(const struct merge_advice *a, const char *prefix,
                          char name[KEY_ESCAPED_SIZE])
{
    const struct site_phone *phone = used_prefixes_find_phone(a->used, a->phones, prefix);

    if (phone != NULL)
        key_escape(phone->name.bytes, phone->name.len, name);
    return phone != NULL;
}

bool merge_advice_print_problem(const struct merge_advice *a)
{
    char phone[KEY_ESCAPED_SIZE];

    if (merge_advice_is_prefix_used(a)) {
        ctl_complain(
            "the cluster already uses the prefix %s. Choose another, unless both sides are "
            "one site",
            needed_prefix(a));
        return true;
    }
    if (*merge_prefix(a) != '\0' && find_stranded(a, merge_prefix(a), phone))
        ctl_complain(
            "warning: phones such as %s already have a prefix that the cluster uses. They keep "
            "their names, so their calls go on the other site's bills",
            phone);
    prefix_advice_print(a->finding, needed_prefix(a));
    return prefix_refuses(a->finding);
}

/* ---- commands ---- */

static void print_quoted(const char *option, const char *value)
{
    fprintf(stderr, " %s '", option);
    for (; *value != '\0'; value++)
        if (*value == '\'')
            fputs("'\\''", stderr);
        else
            fputc(*value, stderr);
    fputc('\'', stderr);
}

/* The options of the current command still apply. */
static void print_command(const struct merge_advice *a, bool is_forced,
                          const char *prefix)
{
    const char *const *given = a->log->ctl.cmdline->option;
    const struct merge_options *options = &a->log->marker.options;
    char token[INVITATION_TOKEN_SIZE];

    fputs("    tallyctl cluster join", stderr);
    if (a->token != NULL) {
        invitation_write_token(a->token, token);
        fprintf(stderr, *token == '[' ? " '%s'" : " %s", token);
    }
    fputs(is_forced ? " --merge --force" : " --merge", stderr);
    if (*prefix != '\0')
        fprintf(stderr, " --prefix %s", prefix);
    if (options->has_keep)
        print_quoted("--keep", options->keep);
    if (a->token != NULL && given[CTL_OPT_ADDRESS] != NULL)
        print_quoted("--address", given[CTL_OPT_ADDRESS]);
    fputs(a->token != NULL && given[CTL_OPT_NO_INSTALL] != NULL ? " --no-install\n"
                                                                : "\n",
          stderr);
}

/* ---- choices ---- */

static bool is_free(const struct merge_advice *a, const char *prefix)
{
    return *prefix != '\0' && !used_prefixes_has(a->used, prefix);
}

static void choose_prefix(const struct merge_advice *a, char prefix[SITE_PREFIX_SIZE])
{
    if (is_free(a, merge_prefix(a)))
        memcpy(prefix, merge_prefix(a), SITE_PREFIX_SIZE);
    else if (is_free(a, a->site))
        memcpy(prefix, a->site, SITE_PREFIX_SIZE);
    else
        used_prefixes_find_free(a->used, a->phones, prefix);
}

/* A name such as mobile-201 may only look prefixed, so this does not advise setting that prefix.
 * Returns false if the names suggest no free prefix, or if a better source has one. */
static bool print_suggested_prefix(const struct merge_advice *a)
{
    char prefix[SITE_PREFIX_SIZE];

    if (*merge_prefix(a) != '\0' || *a->site != '\0' ||
        !prefix_suggested(a->phones, prefix) || !is_free(a, prefix))
        return false;
    fprintf(
        stderr,
        "If the sites have different phones, follow \"Sites with the same extensions\" in merging.md.\n"
        "If this site has already set TALLY_SITE=%s and made its test call, run:\n",
        prefix);
    print_command(a, false, prefix);
    return true;
}

/* The command without --force comes first, because only that one checks the test call. */
static void print_own_prefix(const struct merge_advice *a)
{
    char prefix[SITE_PREFIX_SIZE], phone[KEY_ESCAPED_SIZE];

    choose_prefix(a, prefix);
    if (strcmp(prefix, merge_prefix(a)) != 0 || prefix_refuses(a->finding)) {
        fprintf(
            stderr,
            "If the sites have different phones, follow \"Sites with the same extensions\" in merging.md:\n"
            "set TALLY_SITE=%s in this site's Asterisk, make a test call, and run:\n",
            prefix);
        print_command(a, false, prefix);
    }
    if (find_stranded(a, prefix, phone)) {
        fprintf(
            stderr,
            "Phones such as %s have called under another prefix, so %s does not rename them.\n"
            "If those calls were tests, and nothing else stops the merge, put them on the other site's bills:\n",
            phone, prefix);
        print_command(a, true, prefix);
    }
}

static void print_room_steps(const struct merge_advice *a)
{
    char path[PATH_MAX];

    fprintf(
        stderr,
        "Now that this node has joined, do that as follows, while the room makes no calls:\n"
        "    tallyctl -d %s stays PHONE  # bill this site's open stay\n"
        "    tallyctl check-out PHONE  # bill the cluster's\n",
        realpath(a->log->dir, path) != NULL ? path : a->log->dir);
    print_command(a, true, merge_prefix(a));
    fputs("    tallyctl check-out PHONE  # clear this site's totals and credit\n",
          stderr);
}

static void print_same_phones(const struct merge_advice *a)
{
    fputs("If each name is the same phone at both sites, unite their totals and bills:\n",
          stderr);
    print_command(a, true, merge_prefix(a));
    fputs(SHARED_ROOMS_RULE, stderr);
    if (a->token == NULL)
        print_room_steps(a);
}

void merge_advice_print_choices(const struct merge_advice *a)
{
    char phone[KEY_ESCAPED_SIZE];
    const bool has_printed_force =
        is_free(a, merge_prefix(a)) && find_stranded(a, merge_prefix(a), phone);

    if (!print_suggested_prefix(a))
        print_own_prefix(a);
    if (merge_advice_is_prefix_used(a))
        fputs(
            "If both sides are one site, such as a PBX and its standby, see \"Shared rooms\" in\n"
            "merging.md, and merge with --force, and with that site's prefix as --prefix.\n",
            stderr);
    else if (a->shared > 0 && !has_printed_force)
        print_same_phones(a);
    if (a->token == NULL)
        fputs("Or bring only the counters:\n    tallyctl cluster join --add\n", stderr);
}
