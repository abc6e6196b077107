/* What the node tells Prometheus. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "server/metrics/text.h"

Test(metrics_text, a_label_holds_any_text)
{
    const struct readiness served = {.reason = READINESS_YES};
    char *text = metrics_text("a\"b\\c\nd", figures_map(1), gauges_map(), &served);

    cr_assert_not_null(text);
    cr_expect_not_null(strstr(text, ",node=\"a\\\"b\\\\c\\nd\"} 1\n"), "%s", text);
    free(text);
}
