/* Tests of the prefix that a joining site is told to take. */
#include <criterion/criterion.h>
#include <string.h>

#include "replica/ctl/cmd/cluster/merge/used_prefixes.h"

Test(used_prefixes, a_free_one_is_in_neither_list_and_not_on_the_joining_side)
{
    json_t *inventory = json_pack("{s:{s:b, s:b}, s:{s:b}}", "prefix", "", 1, "b-", 1,
                                  "phone", "C-201", 1),
           *current = json_pack("{s:{s:b}}", "prefix", "d-", 1);
    struct used_prefixes used = {0};
    struct site_phones joining = {0};
    char prefix[SITE_PREFIX_SIZE];

    used_prefixes_add_lists(&used, inventory, current);
    site_phones_declare(&joining, phone_text("e-201"), PHONE_NOTE_TERMS,
                        phone_text("at=1 site=e-"));
    used_prefixes_find_free(&used, &joining, prefix);
    cr_expect_str_eq(prefix, "f-");
    cr_expect_not(used_prefixes_has(&used, ""));
    site_phones_clear(&joining);
    used_prefixes_clear(&used);
    json_decref(inventory);
    json_decref(current);
}

Test(used_prefixes, there_is_a_free_one_after_the_last_letter)
{
    struct used_prefixes used = {0};
    char prefix[SITE_PREFIX_SIZE];

    for (int taken = 0; taken <= 'z' - 'b' + 1; taken++) {
        used_prefixes_find_free(&used, &(struct site_phones){0}, prefix);
        used_prefixes_add_name(&used, (struct slice){prefix, strlen(prefix)});
    }
    cr_expect_str_eq(prefix, "b2-");
    used_prefixes_clear(&used);
}
