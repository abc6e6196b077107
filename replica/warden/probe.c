#include "replica/warden/probe.h"

#include <string.h>

json_t *look_ask(struct reach *requests, const struct roster_node *node, const char *path,
                 const char *body)
{
    struct question_to_member request = {node->address, path, body, NULL};

    reach_ask(requests, &request, 1);
    return request.answer;
}

void look_at_members(struct reach *requests, const struct roster *roster,
                     struct members_look *probe)
{
    struct question_to_member list[REACH_MAX];
    size_t count = 0;

    for (size_t i = 0; i < roster->count; i++) {
        const char *address = roster->node[i].address;

        if (roster->node[i].removed)
            continue;
        list[count++] =
            (struct question_to_member){address, "/v3/maintenance/status", "{}", NULL};
        list[count++] =
            (struct question_to_member){address, "/v3/cluster/member/list", "{}", NULL};
    }
    reach_ask(requests, list, count);
    memset(probe, 0, sizeof *probe);
    for (size_t i = 0, at = 0; i < roster->count; i++) {
        struct member_status *status = &probe->of[i];

        if (roster->node[i].removed)
            continue;
        member_status_read(list[at].answer, list[at + 1].answer, status);
        json_decref(list[at++].answer);
        json_decref(list[at++].answer);
        if (status->id != 0 && status->id == status->leader && status->count > 0)
            probe->leader = &roster->node[i];
    }
}

static bool is_healthy(const struct members_look *probe, const struct roster *roster,
                       uint64_t id)
{
    for (size_t i = 0; i < roster->count; i++)
        if (probe->of[i].id == id && probe->of[i].leader != 0)
            return true;
    return false;
}

bool look_all_work(const struct members_look *probe, const struct roster *roster,
                   const struct roster_node *self)
{
    const struct member_status *leader = &probe->of[probe->leader - roster->node];

    for (const struct member *m = leader->members; m < leader->members + leader->count;
         m++)
        if (!m->learner && !member_status_is_of(m, self) &&
            !is_healthy(probe, roster, m->id))
            return false;
    return true;
}

void look_at_ports(struct reach *requests, const struct roster *roster,
                   const struct roster_node *self, struct report *report)
{
    const struct roster_node *members[ROSTER_MEMBERS];
    struct port_try list[2 * ROSTER_MEMBERS];
    size_t count = 0;

    for (size_t i = roster_members(roster, members); i > 0; i--) {
        if (members[i - 1] == self)
            continue;
        list[count++] =
            (struct port_try){.node = members[i - 1], .port = PORT_ETCD_CLIENTS};
        if (roster_is_member(roster, &self->key))
            list[count++] =
                (struct port_try){.node = members[i - 1], .port = PORT_ETCD_MEMBERS};
    }
    reach_try(requests, list, count);
    for (size_t i = 0; i < count; i++)
        if (list[i].result != TRY_OPEN)
            report_note(report, &list[i].node->key, list[i].port,
                        list[i].result == TRY_REFUSED);
}

uint16_t look_at_version(struct reach *requests, const struct roster_node *node)
{
    json_t *response = look_ask(requests, node, "/version", NULL);
    const char *text = json_string_value(json_object_get(response, "etcdcluster"));
    const uint16_t version = text != NULL ? member_status_version(text) : 0;

    json_decref(response);
    return version;
}

/* Returns the revision of a node's etcd member, or 0 if it does not respond. The read is
 * linearizable: it reflects every write that completed before it began. */
static uint64_t read_revision(struct reach *requests, const struct roster_node *node)
{
    json_t *response = look_ask(requests, node, "/v3/kv/range", "{\"key\":\"AA==\"}");
    const uint64_t revision =
        member_status_number(json_object_get(response, "header"), "revision");

    json_decref(response);
    return revision;
}

bool look_is_lower(struct reach *requests, const struct members_look *probe,
                   const struct roster *roster, const struct roster_node *self)
{
    for (size_t i = 0; i < roster->count; i++) {
        uint64_t other, own;

        if (&roster->node[i] == self || probe->of[i].leader == 0 || probe->of[i].learner)
            continue;
        other = read_revision(requests, &roster->node[i]);
        own = read_revision(requests, self);
        if (own > 0 && own < other)
            return true;
    }
    return false;
}
