/* tests/unit/replica/health/test_verdict_nodes.c: when a port counts as closed, and what tallyctl status says about nodes and their etcd. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "replica/health/verdict_nodes.h"
#include "replica/membership/etcd_bootstrap.h"

/* ---- closed ports ---- */

enum { NOW_MS = 100000 };

static const struct roster_node from = {.key = {{1}}}, to = {.key = {{2}}};
static struct membership council;

/* Both have been heard for long, and the first one does not reach the second one's port for members. */
static void knock(bool refused)
{
    council.report_count = 2;
    council.reports[0] = (struct received_report){.key = from.key, .received_ms = NOW_MS};
    council.reports[1] = (struct received_report){.key = to.key, .received_ms = NOW_MS};
    node_report_add_unreachable(&council.reports[0].report, &to.key, PORT_ETCD_MEMBERS,
                                refused);
}

static bool is_closed(void)
{
    return etcd_bootstrap_port_blocked(&council, &from, &to, PORT_ETCD_MEMBERS, NOW_MS);
}

Test(closed, a_silent_port_is_closed_in_that_direction_only)
{
    knock(false);
    cr_assert(is_closed());
    cr_assert_not(
        etcd_bootstrap_port_blocked(&council, &to, &from, PORT_ETCD_MEMBERS, NOW_MS));
    cr_assert_not(
        etcd_bootstrap_port_blocked(&council, &from, &to, PORT_ETCD_CLIENTS, NOW_MS));
}

Test(closed, a_port_that_refuses_is_closed_only_if_etcd_works_behind_it)
{
    knock(true);
    council.reports[1].report.state = ETCD_WAITS;
    cr_assert_not(is_closed());
    council.reports[1].report.state = ETCD_WORKS;
    cr_assert(is_closed());
}

Test(closed, no_firewall_is_blamed_if_a_node_is_down_or_has_just_come_back)
{
    for (size_t i = 0; i < 2; i++) {
        knock(false);
        council.reports[i].received_ms = NOW_MS - MEMBERSHIP_TIMEOUT_MS;
        cr_assert_not(is_closed());
    }
    knock(false);
    council.reports[1].up_since_ms = NOW_MS - MEMBERSHIP_TIMEOUT_MS + 1;
    cr_assert_not(is_closed());
}

/* ---- the verdict ---- */

static json_t *status, *nodes;
static char said[8192];

/* Three nodes that are well. This one is a. */
static void begin(void)
{
    json_t *list = json_array();

    for (int i = 0; i < 3; i++)
        json_array_append_new(
            list, json_pack("{s:o, s:o, s:b, s:b, s:s?, s:b, s:s}", "name",
                            json_sprintf("%c", 'a' + i), "address",
                            json_sprintf("192.0.2.%d:5000", i + 1), "self", i == 0,
                            "connected", i > 0, "invited_by", i > 0 ? "a" : NULL,
                            "member", 1, "etcd", "works"));
    nodes = json_pack("{s:b, s:o}", "runs_etcd", 1, "list", list);
    status = json_pack("{s:o, s:{s:b}}", "nodes", nodes, "etcd", "numbers", 1);
}

static void end(void)
{
    json_decref(status);
}

TestSuite(nodes, .init = begin, .fini = end);

static void set(size_t node, const char *member, json_t *value)
{
    json_object_set_new(json_array_get(json_object_get(nodes, "list"), node), member,
                        value);
}

static void take_down(size_t node)
{
    set(node, "connected", json_false());
    set(node, "etcd", json_null());
}

static void end_final_numbers(void)
{
    json_object_set_new(json_object_get(status, "etcd"), "numbers", json_false());
}

static void note(void *arg, enum verdict_word word, const char *what, const char *todo)
{
    const size_t len = strlen(said);

    ++*(size_t *)arg;
    snprintf(said + len, sizeof said - len, "%s: %s\n%s\n",
             word == VERDICT_NOT_OK ? "NOT OK" : "ATTENTION", what, todo);
}

/* So many problems are found, and this text is in them. */
static void expect(size_t count, const char *text)
{
    size_t found = 0;

    said[0] = '\0';
    verdict_nodes_check(status, note, &found);
    cr_assert(found == count && strstr(said, text) != NULL, "%s", said);
}

Test(nodes, nothing_is_said_of_a_cluster_that_is_well_or_by_a_node_outside_of_one)
{
    expect(0, "");
    end_final_numbers();
    json_object_set_new(nodes, "removed", json_true());
    expect(0, "");
    json_object_del(status, "nodes");
    expect(0, "");
}

Test(nodes, removal_is_advised_only_if_numbers_are_not_final)
{
    take_down(1);
    expect(0, "");
    take_down(2);
    end_final_numbers();
    expect(1, "NOT OK: numbers are not FINAL: nothing is heard of b c\n");
    expect(1, "\n  tallyctl cluster remove b c\n");
}

Test(nodes, closed_ports_are_told_for_each_node_with_the_lines_for_its_firewall)
{
    json_object_set_new(nodes, "closed",
                        json_pack("[{s:s, s:s, s:i}, {s:s, s:s, s:i}]", "from", "a", "to",
                                  "c", "port", 5003, "from", "b", "to", "c", "port",
                                  5002));
    expect(
        1,
        "ATTENTION: c runs, but a firewall closes its port 5003 for a, port 5002 for b\n");
    expect(1, "ufw allow 5000,5002,5003/tcp\n");
}

Test(nodes, only_the_first_cause_is_blamed_for_numbers_that_are_not_final)
{
    set(1, "etcd", json_string("missing"));
    set(2, "etcd", json_string("other"));
    end_final_numbers();
    expect(2, "NOT OK: numbers are not FINAL: etcd is not installed on b\n");
    expect(2, VERDICT_INSTALL_ETCD);
    expect(2, "ATTENTION: c does not use the etcd that Tally runs\n");
}

Test(nodes, the_node_whose_etcd_does_not_start_says_why)
{
    json_object_set_new(nodes, "says", json_string("port 5002 is taken"));
    set(0, "etcd", json_string("blocked"));
    set(1, "etcd", json_string("fails"));
    expect(2, "etcd does not start on this node: port 5002 is taken\n");
    expect(2, "etcd does not start on b\ntallyctl status there says why\n");
}

Test(nodes, people_are_told_to_wait_if_tally_needs_no_help)
{
    set(2, "etcd", json_string("learns"));
    expect(1, "ATTENTION: the member of etcd on c is not ready (learns)\nwait");
    set(2, "member", json_false());
    expect(0, "");
    end_final_numbers();
    expect(1, "NOT OK: numbers are not FINAL: the nodes have yet to agree");
}

Test(nodes, a_silent_peer_that_nobody_invited_has_yet_to_change_over)
{
    set(1, "etcd", json_null());
    expect(1, "is not ready (unknown)");
    set(1, "invited_by", json_null());
    expect(1, "tallyctl cluster adopt");
}

Test(nodes, a_peer_section_without_effect_is_named)
{
    json_object_set_new(nodes, "unlisted", json_string("d"));
    expect(1, "ATTENTION: [peer d] in tally.conf has no effect");
}
