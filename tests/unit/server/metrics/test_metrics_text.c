/* tests/unit/server/metrics/test_metrics_text.c: Tests the node's metrics in the
 * Prometheus text format. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "server/metrics/prometheus_text.h"

Test(metrics_text, label_values_are_escaped)
{
    const struct readiness readiness = {.reason = READINESS_YES};
    char *text = metrics_text("a\"b\\c\nd", figures_map(1), gauges_map(), &readiness);

    cr_assert_not_null(text);
    cr_expect_not_null(strstr(text, ",node=\"a\\\"b\\\\c\\nd\"} 1\n"), "%s", text);
    free(text);
}
