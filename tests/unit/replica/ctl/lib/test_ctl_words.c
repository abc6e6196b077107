/* tests/unit/replica/ctl/lib/test_ctl_words.c: what tallyctl says of a command line that it cannot take. */
#include <criterion/criterion.h>
#include <string.h>

#include "replica/ctl/lib/words.h"

/* What earlier calls have left on the stack: no end of a text within a kilobyte. A sanitizer then notices who reads a text that
 * nobody wrote. */
__attribute__((noinline)) static void fill_stack(void)
{
    volatile char left[8192];

    for (size_t i = 0; i < sizeof left; i++)
        left[i] = 'x';
}

static void is_refused(const char *word, const char *expected)
{
    char program[] = "tallyctl", command[] = "status", option[128], error[256];
    char *argv[] = {program, command, option, NULL};
    struct ctl_cmdline words;

    memccpy(option, word, '\0', sizeof option);
    fill_stack();
    cr_expect_not(ctl_cmdline_parse(3, argv, &words, error, sizeof error), "%s", word);
    cr_expect_str_eq(error, expected);
}

Test(ctl_words, an_option_that_does_not_exist_is_named_with_the_one_that_was_meant)
{
    is_refused("--nosuch", "--nosuch is no option");
    is_refused("--jsn", "--jsn is no option: did you mean --json?");
    is_refused("--limt=3", "--limt=3 is no option: did you mean --limit?");
    is_refused("-x", "-x is no option");
}

Test(ctl_words, an_option_with_a_value_too_many_or_too_few_is_refused)
{
    is_refused("--json=1", "--json takes no value");
    is_refused("--limit", "--limit needs a value: N");
    is_refused("--sort=size", "--sort size: expected one of: name total");
}
