/* tests/unit/replica/ctl/lib/test_ctl_cmdline.c: Tests tallyctl's error messages for
 * invalid command lines. */
#include <criterion/criterion.h>
#include <string.h>

#include "replica/ctl/lib/cmdline.h"

/* Fills the unused stack with nonzero bytes. An uninitialized string buffer then has no
 * NUL terminator, so a sanitizer catches code that reads it. */
__attribute__((noinline)) static void fill_stack(void)
{
    volatile char garbage[8192];

    for (size_t i = 0; i < sizeof garbage; i++)
        garbage[i] = 'x';
}

static void expect_error(const char *arg, const char *expected)
{
    char program[] = "tallyctl", command[] = "status", option[128], error[256];
    char *argv[] = {program, command, option, NULL};
    struct ctl_cmdline cmdline;

    memccpy(option, arg, '\0', sizeof option);
    fill_stack();
    cr_expect_not(ctl_cmdline_parse(3, argv, &cmdline, error, sizeof error), "%s", arg);
    cr_expect_str_eq(error, expected);
    cr_expect_str_eq(cmdline.command, "status");
}

Test(ctl_cmdline, an_unknown_option_is_reported_as_it_was_written)
{
    expect_error("--nosuch", "unknown option --nosuch");
    expect_error("--limt=3", "unknown option --limt=3");
    expect_error("-x", "unknown option -x");
}

Test(ctl_cmdline, an_unexpected_missing_or_invalid_option_value_is_rejected)
{
    expect_error("--json=1", "--json takes no value");
    expect_error("--limit", "--limit needs a value: N");
    expect_error("--sort=size", "--sort size: expected one of: name total");
}

Test(ctl_cmdline, the_options_of_verbs_are_parsed_unless_only_calls_accept_them)
{
    char program[] = "tallyctl", command[] = "recall", option[] = "--match=PREFIX",
         error[256];
    char *argv[] = {program, command, option, NULL};
    struct ctl_cmdline cmdline;

    /* The value is left to verb_parse_option(), which ignores case. */
    cr_assert(ctl_cmdline_parse(3, argv, &cmdline, error, sizeof error), "%s", error);
    cr_expect_str_eq(ctl_cmdline_option(&cmdline, "match"), "PREFIX");
    expect_error("--once", "--once needs a value: KEY");
    expect_error("--default=x", "unknown option --default=x");
}
