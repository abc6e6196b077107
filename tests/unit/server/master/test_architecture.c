/* tests/unit/server/master/test_architecture.c: Tests what a 32-bit build may run. */
#include <criterion/criterion.h>
#include <errno.h>
#include <seccomp.h>
#include <string.h>
#include <sys/prctl.h>

#include "server/master/architecture.h"

static struct conf conf;

static void expect_only_64_bits(void)
{
    struct conf_error error = {""};

    cr_expect_eq(architecture_check(&conf, 8, &error), ERR_OK);
    cr_expect_eq(architecture_check(&conf, 4, &error), ERR_VERSION);
    cr_expect_not_null(strstr(error.text, "Install a 64-bit system"));
}

Test(architecture, workers_need_64_bits)
{
    conf.workers = 1;
    expect_only_64_bits();
}

Test(architecture, a_witness_needs_64_bits_only_for_http)
{
    struct conf_listen *const sites[] = {&conf.metrics.listen, &conf.web.listen,
                                         &conf.api.listen, NULL};
    struct conf_error error;

    cr_expect_eq(architecture_check(&conf, 4, &error), ERR_OK);
    for (size_t i = 0; sites[i] != NULL; i++) {
        sites[i]->len = 1;
        expect_only_64_bits();
        sites[i]->len = 0;
    }
}

Test(architecture, workers_run_on_32_bits_if_the_kernel_has_no_seccomp_filters)
{
    scmp_filter_ctx kernel = seccomp_init(SCMP_ACT_ALLOW);
    struct conf_error error;

    cr_assert_eq(seccomp_rule_add(kernel, SCMP_ACT_ERRNO(EINVAL), SCMP_SYS(prctl), 1,
                                  SCMP_A0(SCMP_CMP_EQ, PR_SET_SECCOMP, 0)),
                 0);
    cr_assert_eq(seccomp_load(kernel), 0);
    seccomp_release(kernel);
    conf.workers = 1;
    cr_expect_eq(architecture_check(&conf, 4, &error), ERR_OK);
}
