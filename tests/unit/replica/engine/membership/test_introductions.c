/* tests/unit/replica/engine/membership/test_introductions.c: Tests that a machine which was reset to
 * an earlier image, and so has its old key, accepts introductions only from its present
 * cluster. */
#include <criterion/criterion.h>
#include <sodium.h>
#include <stdio.h>

#include "replica/engine/membership/founding.h"
#include "replica/engine/membership/membership.h"
#include "tests/lib/history.h"

enum { RESET = 1, SENDER, OLD_FOUNDER, OTHER, RESTORED, NODES };

static struct key_pair keys[NODES];
static struct membership reset, sender;

static enum err save_roster(void *arg, const struct roster *roster)
{
    (void)arg;
    (void)roster;
    return ERR_OK;
}

static void set_up(void)
{
    cr_assert_geq(sodium_init(), 0);
    for (unsigned i = RESET; i < NODES; i++)
        keys[i] = history_key((uint8_t)i);
    reset.started_ms = 1;
    reset.config = (struct membership_config){.own_key = keys[RESET].public,
                                              .key = &keys[RESET],
                                              .crypto = &crypto_real,
                                              .save_roster = save_roster,
                                              .random = randombytes_buf};
    sender.config = reset.config;
    sender.config.own_key = keys[SENDER].public;
    sender.config.key = &keys[SENDER];
}

TestSuite(introductions, .init = set_up);

/* Lists a node, with its proof of admission. A founder is its own inviter. */
static void list(struct membership *m, unsigned number, unsigned inviter, bool removed)
{
    struct roster_node node = {.key = keys[number].public,
                               .inviter = keys[inviter].public,
                               .order = (uint32_t)m->roster.count + 1,
                               .name = "node",
                               .removed = removed};

    snprintf(node.address, sizeof node.address, "192.0.2.%u:4574", number);
    roster_put(&m->roster, &node);
    proofs_sign(&m->proofs, &m->roster, &crypto_real, &keys[inviter]);
}

static bool sender_is_admitted(void)
{
    static struct introduction introduction;
    uint8_t bytes[INTRODUCTION_MAX];
    const size_t len = membership_introduce(&sender, &keys[RESET].public, bytes);

    if (len == 0)
        return false;
    cr_assert_eq(introduction_open(bytes, len, &crypto_real, &keys[RESET], &introduction),
                 ERR_OK);
    return membership_accept_introduction(&reset, &introduction,
                                          1 + MEMBERSHIP_TIMEOUT_MS) == ERR_OK;
}

Test(introductions, a_founder_admits_a_node_that_it_invited_after_its_image)
{
    list(&sender, RESET, RESET, false);
    list(&sender, SENDER, RESET, false);
    list(&reset, RESET, RESET, false);
    cr_expect(sender_is_admitted());
}

Test(introductions, a_member_admits_a_node_that_it_invited_after_its_image)
{
    list(&sender, OLD_FOUNDER, OLD_FOUNDER, false);
    list(&sender, RESET, OLD_FOUNDER, false);
    reset.roster = sender.roster;
    list(&sender, SENDER, RESET, false);
    cr_expect(sender_is_admitted());
}

Test(introductions, a_former_founder_that_has_joined_another_cluster_admits_nobody)
{
    list(&sender, RESET, RESET, false);
    list(&sender, SENDER, RESET, false);
    list(&reset, OTHER, OTHER, false);
    list(&reset, RESET, OTHER, false);
    cr_expect_not(sender_is_admitted());
}

Test(introductions, a_former_member_that_has_founded_another_cluster_admits_nobody)
{
    list(&sender, OLD_FOUNDER, OLD_FOUNDER, false);
    list(&sender, RESET, OLD_FOUNDER, false);
    list(&sender, SENDER, RESET, false);
    list(&reset, RESET, RESET, false);
    cr_expect_not(sender_is_admitted());
}

Test(introductions, a_removed_founder_that_has_founded_another_cluster_admits_nobody)
{
    list(&sender, RESET, RESET, true);
    list(&sender, SENDER, RESET, false);
    list(&reset, RESET, RESET, false);
    list(&reset, OTHER, RESET, false);
    cr_expect_not(sender_is_admitted());
}

/* Gives the invited nodes the founding id that results from a first invitation with this key. */
static void set_founding(struct membership *m, uint8_t invitation)
{
    static const struct invitations none;
    uint32_t order = founding_first_order(&none, &(struct public_key){{invitation}});

    for (size_t i = 1; i < m->roster.count; i++)
        m->roster.node[i].order = order++;
}

Test(introductions, a_founder_admits_only_nodes_with_its_founding_id)
{
    list(&reset, RESET, RESET, false);
    list(&reset, OTHER, RESET, false);
    sender.roster = reset.roster;
    list(&sender, SENDER, RESET, false);
    set_founding(&reset, 1);
    cr_expect_not(sender_is_admitted(),
                  "version 0.12.0 has founded the sender's cluster");
    set_founding(&sender, 2);
    cr_expect_not(sender_is_admitted());
    set_founding(&sender, 1);
    cr_expect(sender_is_admitted());
}

Test(introductions,
     a_former_cluster_that_has_removed_two_reset_machines_cannot_notify_them)
{
    list(&sender, RESET, RESET, true);
    list(&sender, OTHER, RESET, true);
    list(&sender, SENDER, OTHER, false);
    list(&reset, RESET, RESET, false);
    list(&reset, OTHER, RESET, false);
    set_founding(&reset, 1);
    cr_expect_not(sender_is_admitted());
}

/* The old founder was restored with a new key, so its old key is listed as a former one. */
static void found_again(void)
{
    list(&sender, OLD_FOUNDER, OLD_FOUNDER, false);
    list(&reset, RESTORED, RESTORED, false);
    list(&reset, OLD_FOUNDER, OLD_FOUNDER, true);
    snprintf(reset.roster.node[1].address, ROSTER_ADDRESS_SIZE, ROSTER_NO_ADDRESS);
    list(&sender, RESET, OLD_FOUNDER, false);
    list(&reset, RESET, RESTORED, false);
}

Test(introductions, a_former_member_that_has_joined_the_restored_founder_admits_nobody)
{
    found_again();
    list(&sender, SENDER, RESET, false);
    cr_expect_not(sender_is_admitted());
}

Test(introductions, a_signature_that_a_peer_made_under_the_former_founder_admits_nobody)
{
    found_again();
    list(&sender, OTHER, OLD_FOUNDER, false);
    list(&reset, OTHER, RESTORED, false);
    list(&sender, SENDER, OTHER, false);
    cr_expect_not(sender_is_admitted());
}
