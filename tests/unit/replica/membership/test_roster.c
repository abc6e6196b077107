/* tests/unit/replica/membership/test_roster.c: the list of nodes, and the word of an invitation as people paste it. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "replica/membership/invitation.h"

/* ---- the list ---- */

static void put(struct roster *roster, uint8_t number, const char *name,
                const char *address)
{
    struct roster_node node = {.key = {{number}}, .inviter = {{1}}, .order = number};

    snprintf(node.name, sizeof node.name, "%s", name);
    snprintf(node.address, sizeof node.address, "%s", address);
    roster_put(roster, &node);
}

static struct roster three(void)
{
    struct roster roster = {.era = 5};

    put(&roster, 3, "c", "c.example:5000");
    put(&roster, 1, "a", "192.0.2.1:4574");
    put(&roster, 2, "b", "[2001:db8::2]:4574");
    return roster;
}

Test(roster, a_late_list_brings_back_neither_a_removed_node_nor_an_earlier_era)
{
    const struct roster late = three();
    struct roster roster = three();

    roster.node[1].removed = true;
    roster.era++;
    cr_assert_not(roster_merge(&roster, &late));
    cr_assert_eq(roster_live_count(&roster), 2);
    cr_assert_eq(roster.era, 6);
}

Test(roster,
     the_later_of_two_nodes_with_one_name_shows_its_key_until_the_other_is_removed)
{
    struct roster roster = three();
    char name[ROSTER_NAME_SIZE];

    put(&roster, 4, "b", "192.0.2.4:4574");
    roster_display_name(&roster, &roster.node[1], name);
    cr_assert_str_eq(name, "b");
    roster_display_name(&roster, &roster.node[3], name);
    cr_assert_str_eq(name, "b-040000");
    roster.node[1].removed = true;
    roster_display_name(&roster, &roster.node[3], name);
    cr_assert_str_eq(name, "b");
}

Test(roster, etcd_has_three_members_on_three_machines_or_else_one)
{
    const struct roster_node *members[ROSTER_ETCD_MEMBERS];
    struct roster roster = three();

    cr_assert_eq(roster_etcd_members(&roster, members), 3);
    roster.node[0].removed = true;
    put(&roster, 4, "d", "c.example:6000");
    cr_assert_eq(roster_etcd_members(&roster, members), 1);
    cr_assert_str_eq(members[0]->name, "b");
    put(&roster, 5, "e", "192.0.2.5:4574");
    cr_assert_eq(roster_etcd_members(&roster, members), 3);
    cr_assert_str_eq(members[2]->name, "e");
}

Test(roster, a_list_that_is_cut_inside_a_line_is_refused)
{
    const struct roster roster = three();
    char text[ROSTER_TEXT_MAX];
    struct writer w = writer_of(text, sizeof text);
    struct roster read;

    roster_write(&roster, NULL, &w);
    cr_assert_eq(roster_read(text, w.len, &read, NULL), ERR_OK);
    cr_assert_not(roster_merge(&read, &roster));
    for (size_t len = 1; len < w.len; len++)
        cr_assert(text[len - 1] == '\n' ||
                      roster_read(text, len, &read, NULL) == ERR_MALFORMED,
                  "%zu bytes", len);
}

Test(roster, a_list_of_a_newer_version_is_told_from_a_damaged_one)
{
    static const char text[] = "tally nodes 2\nanything\n";
    struct roster read;

    cr_assert_eq(roster_read(text, sizeof text - 1, &read, NULL), ERR_VERSION);
}

Test(roster, an_address_leaves_room_for_the_ports_of_etcd)
{
    cr_assert(roster_address_valid("192.0.2.1:65532"));
    cr_assert_not(roster_address_valid("192.0.2.1:65533"));
    cr_assert_not(roster_address_valid("192.0.2.1"));
}

/* ---- the word ---- */

static const struct invitation_token made = {.inviter = {{0xfb, 0xff, 7}},
                                             .secret = {1, 2, 3}};

/* Static. */
static const char *word_of(const char *address)
{
    static char text[INVITATION_TOKEN_SIZE];
    struct invitation_token word = made;

    snprintf(word.address, sizeof word.address, "%s", address);
    invitation_write_token(&word, text);
    return text;
}

static void expect_read(const char *text, const char *address)
{
    struct invitation_token word;

    cr_assert_eq(invitation_read_token(text, &word), ERR_OK, "%s", text);
    cr_assert_str_eq(word.address, address);
    cr_assert(roster_same_key(&word.inviter, &made.inviter));
    cr_assert_arr_eq(word.secret, made.secret, sizeof word.secret);
}

Test(word, it_names_the_port_only_if_that_is_not_the_usual_one)
{
    static const char *const cases[][2] = {{"192.0.2.1:4574", "192.0.2.1/"},
                                           {"192.0.2.1:5000", "192.0.2.1:5000/"},
                                           {"tally.example:4574", "tally.example/"},
                                           {"[2001:db8::1]:4574", "2001:db8::1/"},
                                           {"[2001:db8::1:80]:4574", "2001:db8::1:80/"},
                                           {"[2001:db8::1]:5000", "[2001:db8::1]:5000/"}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *text = word_of(cases[i][0]);

        cr_assert(strncmp(text, cases[i][1], strlen(cases[i][1])) == 0, "%s", text);
        expect_read(text, cases[i][0]);
    }
}

Test(word, it_may_be_pasted_with_its_command_in_quotes_or_wrapped)
{
    /* Before it, in the middle of its letters, and behind it. */
    static const char *const cases[][3] = {
        {"tallyctl cluster join ", "", "\n"},
        {"tally-2# /usr/bin/tallyctl cluster join ", "", ""},
        {"'", "", "'"},
        {"\"", "", "\""},
        {"`", "", "`"},
        {"\u201c", "", "\u201d"},
        {"join\u00a0", "\u200b", ""},
        {"  ", "\r\n    ", " \r\n"}};
    const char *word = word_of("192.0.2.1:4574");
    char text[2 * INVITATION_TOKEN_SIZE];

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        snprintf(text, sizeof text, "%s%.40s%s%.60s%s", cases[i][0], word, cases[i][1],
                 word + 40, cases[i][2]);
        expect_read(text, "192.0.2.1:4574");
    }
}

Test(word, people_may_write_another_address_before_it)
{
    char text[INVITATION_TOKEN_SIZE];

    snprintf(text, sizeof text, "other.example:6000%s",
             strchr(word_of("192.0.2.1:4574"), '/'));
    expect_read(text, "other.example:6000");
}

Test(word, it_is_refused_if_it_is_cut_off_mistyped_or_has_no_address)
{
    const char *whole = word_of("192.0.2.1:4574"), *slash = strchr(whole, '/');
    char text[INVITATION_TOKEN_SIZE];
    struct invitation_token word;

    cr_assert_eq(invitation_read_token(slash, &word), ERR_MALFORMED);
    cr_assert_eq(invitation_read_token(slash + 1, &word), ERR_MALFORMED);
    for (size_t i = 0; whole[i] != '\0'; i++) {
        memcpy(text, whole, sizeof text);
        text[i] = whole[i] == 'Q' ? 'g' : 'Q';
        cr_assert(whole + i < slash ||
                      invitation_read_token(text, &word) == ERR_MALFORMED,
                  "%s", text);
        text[i] = '\0';
        cr_assert_eq(invitation_read_token(text, &word), ERR_MALFORMED, "%s", text);
    }
}

Test(invitation, it_lasts_one_hour_and_bears_a_clock_that_is_set_back_a_little)
{
    const struct invitation invitation = {.created_s = 10000},
                            withdrawn = {.created_s = 0};

    cr_assert(invitation_is_valid(&invitation, 13599, 0));
    cr_assert_not(invitation_is_valid(&invitation, 13600, 0));
    cr_assert(invitation_is_valid(&invitation, 13600, INVITATION_GRACE_S));
    cr_assert(invitation_is_valid(&invitation, 9700, 0));
    cr_assert_not(invitation_is_valid(&invitation, 9699, 0));
    cr_assert_not(invitation_is_valid(&withdrawn, 1, 0));
}
