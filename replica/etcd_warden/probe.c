#include "replica/etcd_warden/probe.h"

#include <string.h>

#include "replica/etcd_warden/plan_limits.h"
#include "replica/etcd_warden/port_check.h"

json_t *warden_probe_request(struct warden_requests *requests,
                             const struct roster_node *node, const char *path,
                             const char *body)
{
    struct member_request request = {
        .address = node->address, .path = path, .body = body};

    warden_requests_send(requests, &request, 1);
    return request.response;
}

/* A removed node is not trusted. Its member is asked only whether it keeps up, so it can
 * neither be taken for the leader nor affect this node's settings. */
static void parse_untrusted(const json_t *response, struct member_status *status)
{
    member_status_parse(response, NULL, status);
    *status = (struct member_status){
        .id = status->id, .leader = status->leader, .commit_index = status->commit_index};
}

void warden_probe_members(struct warden_requests *requests, const struct roster *roster,
                          const struct roster_node *self, uint64_t nodes,
                          struct warden_probe *probe)
{
    struct member_request list[WARDEN_REQUESTS_MAX];
    size_t count = 0;

    for (size_t i = 0; i < roster->count; i++) {
        const struct roster_node *node = &roster->node[i];
        const bool removed = node->removed && node != self;

        if ((nodes >> i & 1) == 0)
            continue;
        list[count++] = (struct member_request){.address = node->address,
                                                .path = "/v3/maintenance/status",
                                                .body = "{}",
                                                .to_removed = removed};
        if (!removed)
            list[count++] = (struct member_request){.address = node->address,
                                                    .path = "/v3/cluster/member/list",
                                                    .body = "{}"};
    }
    warden_requests_send(requests, list, count);
    memset(probe, 0, sizeof *probe);
    for (size_t i = 0, at = 0; i < roster->count; i++) {
        const struct member_request *status = &list[at];

        if ((nodes >> i & 1) == 0)
            continue;
        if (status->to_removed)
            parse_untrusted(status->response, &probe->status[i]);
        else
            member_status_parse(status->response, list[++at].response, &probe->status[i]);
        at++;
    }
    for (size_t i = 0; i < count; i++)
        json_decref(list[i].response);
}

void warden_probe_patiently(struct warden_requests *requests,
                            const struct roster_node *node, struct member_status *status)
{
    struct member_request list[2] = {{.address = node->address,
                                      .path = "/v3/maintenance/status",
                                      .body = "{}",
                                      .timeout_ms = PLAN_PATIENT_MS,
                                      .until_new_roster = true}};

    list[1] = list[0];
    list[1].path = "/v3/cluster/member/list";
    warden_requests_send(requests, list, 2);
    memset(status, 0, sizeof *status);
    member_status_parse(list[0].response, list[1].response, status);
    json_decref(list[0].response);
    json_decref(list[1].response);
}

void warden_probe_ports(struct warden_requests *requests, const struct roster *roster,
                        const struct roster_node *self, struct node_report *report,
                        uint32_t rtt_us[ROSTER_MAX])
{
    const struct roster_node *members[ROSTER_ETCD_MEMBERS];
    struct port_check list[2 * ROSTER_ETCD_MEMBERS];
    size_t count = 0;

    for (size_t i = roster_etcd_members(roster, members); i > 0; i--) {
        if (members[i - 1] == self)
            continue;
        list[count++] =
            (struct port_check){.node = members[i - 1], .port = PORT_ETCD_CLIENTS};
        if (roster_is_etcd_member(roster, &self->key))
            list[count++] =
                (struct port_check){.node = members[i - 1], .port = PORT_ETCD_MEMBERS};
    }
    port_check_run(requests, list, count);
    memset(rtt_us, 0, ROSTER_MAX * sizeof *rtt_us);
    for (size_t i = 0; i < count; i++)
        if (list[i].result == CHECK_OPEN)
            rtt_us[list[i].node - roster->node] = list[i].rtt_us;
        else
            node_report_add_unreachable(report, &list[i].node->key, list[i].port,
                                        list[i].result == CHECK_REFUSED);
}

uint16_t warden_probe_cluster_version(struct warden_requests *requests,
                                      const struct roster_node *node)
{
    json_t *response = warden_probe_request(requests, node, "/version", NULL);
    const char *text = json_string_value(json_object_get(response, "etcdcluster"));
    const uint32_t release = text != NULL ? member_status_release(text) : 0;

    json_decref(response);
    return (uint16_t)(release / MEMBER_PATCHES);
}

/* Returns the revision of a node's etcd member, or 0 if it does not respond. The read is
 * linearizable: it reflects every write that completed before it began. */
static uint64_t read_revision(struct warden_requests *requests,
                              const struct roster_node *node)
{
    json_t *response =
        warden_probe_request(requests, node, "/v3/kv/range", "{\"key\":\"AA==\"}");
    const uint64_t revision =
        member_status_number(json_object_get(response, "header"), "revision");

    json_decref(response);
    return revision;
}

bool warden_probe_revision_lags(struct warden_requests *requests,
                                const struct warden_probe *probe,
                                const struct roster *roster,
                                const struct roster_node *self)
{
    for (size_t i = 0; i < roster->count; i++) {
        uint64_t other, own;

        if (&roster->node[i] == self || roster->node[i].removed ||
            probe->status[i].leader == 0 || probe->status[i].learner)
            continue;
        other = read_revision(requests, &roster->node[i]);
        own = read_revision(requests, self);
        if (own > 0 && own < other)
            return true;
    }
    return false;
}
