/* replica/control/cluster.c: "invite", "apply", "enter", "remove" and "adopt": what tallyctl cluster asks of its node. */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "replica/cluster/cluster.h"
#include "replica/cluster/join.h"
#include "replica/control/request.h"
#include "replica/dir/key.h"

static const char by_hand[] =
    "this node's cluster is set up by hand, in [peer] of tally.conf: change it there. To use "
    "tallyctl cluster from now on, run on each node: tallyctl cluster adopt";
static const char is_out[] =
    "this node was removed from its cluster: run that on another node";

static json_t *say(json_t *sentence)
{
    return json_pack("{s:o}", "error", sentence);
}

static json_t *say_unsaved(enum err err)
{
    return control_error(
        err == ERR_FULL
            ? "the disk is full: make room, and try again"
            : "the node cannot write to its state directory: its log says why");
}

static const char *text_of(const json_t *request, const char *member)
{
    const char *text = json_string_value(json_object_get(request, member));

    return text != NULL ? text : "";
}

/* Returns why no request of these can be answered, or NULL. */
static json_t *refuse_any(const struct cluster *c)
{
    if (c == NULL)
        return control_error(
            "the node does not run. To start it, run: systemctl start tally");
    if (c->enters)
        return json_pack("{s:s, s:b}", "error", "the node is entering a cluster", "again",
                         1);
    return NULL;
}

/* The same for changes of the list. A node that is still set up by hand would not hear of them. */
static json_t *refuse_change(const struct cluster *c, uint64_t now_ms)
{
    const struct roster *roster;

    if (c == NULL || c->enters)
        return refuse_any(c);
    if (cluster_is_by_hand(c) || membership_is_out(&c->council))
        return control_error(cluster_is_by_hand(c) ? by_hand : is_out);
    roster = &c->council.roster;
    for (size_t i = 0; c->network != NULL && i < network_count(c->network); i++) {
        struct network_peer peer;

        network_peer(c->network, i, &peer);
        if (roster->count > 1 && roster->node[1].order == 1 && peer.figures.connected &&
            roster_is_live(roster, &peer.key) &&
            roster_find(roster, &peer.key)->order == 1 &&
            membership_heard(&c->council, &peer.key, now_ms) == NULL)
            return say(
                json_sprintf("%s has not changed over: upgrade Tally there, and run "
                             "there: tallyctl cluster adopt",
                             peer.figures.name));
    }
    return NULL;
}

/* ---- at a node of the cluster ---- */

static json_t *do_invite(const struct control_view *view, const json_t *request)
{
    const json_t *list = json_object_get(request, "keys");
    const char *address = text_of(request, "address");
    const size_t count = json_array_size(list);
    const uint64_t now_s = clock_wall_ms() / 1000;
    struct public_key keys[ROSTER_LIVE_MAX];
    json_t *refusal = refuse_change(view->about.cluster, clock_mono_ms());
    bool good = count > 0 && count <= ROSTER_LIVE_MAX && roster_address_valid(address);
    enum err err;

    if (refusal != NULL)
        return refusal;
    for (size_t i = 0; i < count && good; i++)
        good = json_is_string(json_array_get(list, i)) &&
               row_key(json_string_value(json_array_get(list, i)), &keys[i]);
    if (!good)
        return control_error(
            "expected 1 to 16 keys, and this node's address with its port");
    err = membership_invite(&view->about.cluster->council, keys, count, address, now_s);
    if (err == ERR_RANGE)
        return say(
            json_sprintf("no room: a cluster has at most %d nodes, %d with the removed "
                         "ones, and a node makes at most %d invitations an hour",
                         ROSTER_LIVE_MAX, ROSTER_MAX, INVITATIONS_MAX));
    if (err != ERR_OK)
        return say_unsaved(err);
    return json_pack("{s:o}", "ends_ms",
                     control_json_u64((now_s + INVITATION_GOOD_S) * 1000));
}

/* A live node, or one that is awaited. *was: a removed node had this name. */
static bool find_named(const struct membership *c, const char *name,
                       struct public_key *key, bool *was)
{
    char known[ROSTER_NAME_SIZE];

    for (size_t i = 0; i < c->roster.count; i++) {
        roster_name(&c->roster, &c->roster.node[i], known);
        *key = c->roster.node[i].key;
        if (strcmp(known, name) == 0 && !c->roster.node[i].removed)
            return true;
        *was = *was || strcmp(known, name) == 0;
    }
    for (size_t i = 0; i < c->invitations.count; i++) {
        const struct invitation *invitation = &c->invitations.all[i];

        *key = invitation->user.key;
        if (membership_awaits(c, invitation, clock_wall_ms() / 1000) &&
            strcmp(invitation->user.name, name) == 0)
            return true;
    }
    return false;
}

static json_t *do_remove(const struct control_view *view, const json_t *request)
{
    const json_t *names = json_object_get(request, "names");
    struct public_key keys[ROSTER_LIVE_MAX];
    struct cluster *c = view->about.cluster;
    json_t *refusal = refuse_change(c, clock_mono_ms());
    size_t count = 0;
    enum err err;

    if (refusal != NULL)
        return refusal;
    if (json_array_size(names) == 0 || json_array_size(names) > ROSTER_LIVE_MAX)
        return control_error("expected the names of 1 to 16 nodes");
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        bool was = false;

        if (name != NULL && find_named(&c->council, name, &keys[count], &was)) {
            if (roster_same_key(&keys[count++], &c->key.public))
                return say(
                    json_sprintf("%s is this node: run that on one that stays", name));
        } else if (!was) {
            return say(
                json_sprintf("the cluster has no node %s: tallyctl cluster lists them",
                             name != NULL ? name : "without a name"));
        }
    }
    err = membership_remove(&c->council, keys, count, clock_mono_ms());
    return err == ERR_OK ? json_object() : say_unsaved(err);
}

/* Each node makes the same list of the same tally.conf. */
static json_t *do_adopt(const struct control_view *view, const json_t *request)
{
    struct cluster *c = view->about.cluster;
    struct roster roster = {.count = 0};
    /* If tally.conf leaves this node out, the others' entries for it win over this one. */
    struct roster_node self = {
        .key = view->about.key, .inviter = view->about.key, .order = 2};
    json_t *refusal = refuse_any(c);
    enum err err;

    if (refusal != NULL || cluster_has_list(c))
        return refusal != NULL ? refusal : json_object();
    if (!cluster_is_by_hand(c))
        return control_error(
            "tally.conf names no other node. To begin a cluster, run: tallyctl "
            "cluster invite");
    for (const struct conf_peer *p = c->written.peers;
         p < c->written.peers + c->written.count; p++) {
        struct roster_node node = {.order = 1, .removed = p->gone};

        memcpy(node.key.byte, p->key, sizeof p->key);
        node.inviter = node.key;
        memcpy(node.name, p->name, sizeof node.name);
        snprintf(node.address, sizeof node.address, "%s",
                 p->gone ? "none:4574" : p->address);
        if (!roster_address_valid(node.address))
            return say(
                json_sprintf("[peer %s]: its address is too long, or its port is above "
                             "65532 and leaves no room for etcd's",
                             p->name));
        roster_put(&roster, &node);
    }
    memcpy(self.name, c->council.config.name, sizeof self.name);
    snprintf(self.address, sizeof self.address, "%s", text_of(request, "address"));
    if (roster_find(&roster, &self.key) == NULL && roster_address_valid(self.address))
        roster_put(&roster, &self);
    if (!roster_is_live(&roster, &self.key))
        return control_error(
            "tally.conf has no [peer] with this node's key and address: add it");
    err = membership_merge(&c->council, &roster, clock_mono_ms());
    return err == ERR_OK ? json_object() : say_unsaved(err);
}

/* ---- at a node that joins ---- */

static json_t *json_hex(const uint8_t *bytes, size_t len)
{
    char hex[2 * APPLICATION_MAX + 1];

    return json_string(sodium_bin2hex(hex, sizeof hex, bytes, len));
}

static json_t *do_apply(const struct control_view *view, const json_t *request)
{
    const struct cluster *c = view->about.cluster;
    uint8_t bytes[APPLICATION_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct application application = {.port = ROSTER_PORT};
    struct public_key invitation;
    struct key_pair key;
    json_t *refusal = refuse_any(c);
    enum err err = ERR_OK;

    if (refusal != NULL)
        return refusal;
    if (cluster_is_by_hand(c))
        return control_error(
            "this node's tally.conf names other nodes. Take its sections [peer] "
            "out, and run: systemctl reload tally");
    if (!row_key(text_of(request, "invitation"), &invitation) ||
        !roster_address_valid(text_of(request, "reached")))
        return control_error(
            "expected an invitation's key, and where its node was reached");
    key = c->key;
    if (json_is_true(json_object_get(request, "new_key")))
        err = key_read_named(ENTRY_NEXT_KEY, true, &key);
    application.key = key.public;
    if (!json_is_true(json_object_get(request, "empty")))
        application.cluster = view->figures.core.cluster;
    if (c->written.listen[0] != '\0')
        application.port = (uint16_t)roster_port(c->written.listen, PORT_PEERS);
    memcpy(application.name, c->council.config.name, sizeof application.name);
    snprintf(application.reached, sizeof application.reached, "%s",
             text_of(request, "reached"));
    application_write(&application, &crypto_real, &key, &invitation, &w);
    sodium_memzero(&key, sizeof key);
    if (err != ERR_OK)
        return say_unsaved(err);
    return json_pack("{s:o, s:o}", "application", json_hex(bytes, w.len), "key",
                     json_hex(application.key.byte, sizeof application.key.byte));
}

static bool share_other_node(const struct roster *a, const struct roster *b,
                             const struct public_key *self)
{
    for (size_t i = 0; i < a->count; i++)
        if (!roster_same_key(&a->node[i].key, self) &&
            roster_find(b, &a->node[i].key) != NULL)
            return true;
    return false;
}

static json_t *do_enter(const struct control_view *view, const json_t *request)
{
    static const char *const ways[ENTRY_WAYS] = {
        [ENTRY_KEEP] = "keep", [ENTRY_DROP] = "drop", [ENTRY_ADD] = "add"};
    const char *nodes = text_of(request, "nodes");
    struct cluster *c = view->about.cluster;
    enum entry_way way = ENTRY_KEEP;
    json_t *refusal = refuse_any(c);
    struct public_key self;
    struct roster roster;
    enum err err;

    if (refusal != NULL)
        return refusal;
    while (way < ENTRY_WAYS && strcmp(ways[way], text_of(request, "log")) != 0)
        way++;
    if (way == ENTRY_WAYS || !row_key(text_of(request, "key"), &self) ||
        roster_read(nodes, strlen(nodes), &roster, NULL) != ERR_OK ||
        !roster_is_live(&roster, &self) || !cluster_has_good_keys(&roster))
        return control_error(
            "expected a list of nodes, this node's key in it, and what becomes "
            "of its log: keep, drop or add");
    /* It has entered already: the request may be made twice. */
    if (roster_same_key(&self, &c->key.public) &&
        roster_is_live(&c->council.roster, &self)) {
        if (!share_other_node(&roster, &c->council.roster, &self))
            return control_error(
                "this node has become part of another cluster meanwhile: see tallyctl cluster");
        err = membership_merge(&c->council, &roster, clock_mono_ms());
    } else {
        err = entry_note(&roster, &self, way);
        c->enters = err == ERR_OK;
    }
    return err == ERR_OK ? json_object() : say_unsaved(err);
}

const struct control_request control_invite_request = {
    .name = "invite", .answer = do_invite, .members = {"keys", "address"}};
const struct control_request control_remove_request = {
    .name = "remove", .answer = do_remove, .members = {"names"}};
const struct control_request control_adopt_request = {
    .name = "adopt", .answer = do_adopt, .members = {"address"}};
const struct control_request control_apply_request = {
    .name = "apply",
    .answer = do_apply,
    .members = {"invitation", "reached", "new_key", "empty"}};
const struct control_request control_enter_request = {
    .name = "enter", .answer = do_enter, .members = {"nodes", "key", "log"}};
