#include "replica/engine/membership/non_members_protocol.h"

#include <assert.h>
#include <string.h>

#include "replica/engine/membership/founding.h"

enum sender_kind { UNKNOWN_SENDER, INVITED, JOIN_PENDING, REMOVED };

static bool has_key_prefix(const struct non_member_message *msg,
                           const struct public_key *key)
{
    return msg->len >= LINK_HINT_BYTES &&
           memcmp(msg->bytes, key->byte, LINK_HINT_BYTES) == 0;
}

/* Classifies the claimed sender of a message by the key prefix in its header, and stores
 * the full key in *key. The claim is not authenticated yet. */
static enum sender_kind find_sender(const struct membership *m,
                                    const struct non_member_message *msg,
                                    struct public_key *key)
{
    for (size_t i = 0; i < m->invitations.count; i++) {
        const struct invitation *invitation = &m->invitations.all[i];

        *key = invitation->key;
        if (has_key_prefix(msg, key))
            return INVITED;
        *key = invitation->invitee.key;
        if (has_key_prefix(msg, key) &&
            membership_join_pending(m, invitation, msg->now.wall_s))
            return JOIN_PENDING;
    }
    for (size_t i = 0; i < m->roster.count; i++) {
        *key = m->roster.node[i].key;
        /* A removal notice to a former key would remove its node from another cluster that
         * still lists this node. */
        if (m->roster.node[i].removed && !roster_is_former_key(&m->roster.node[i]) &&
            has_key_prefix(msg, key))
            return REMOVED;
    }
    return UNKNOWN_SENDER;
}

/* Returns the link (encrypted session) with the holder of `key`, creating it and evicting
 * the oldest if necessary. Returns NULL if out of memory or if the key is not a valid
 * public key. */
static struct link *get_link(struct non_members *nm, const struct public_key *key)
{
    struct link **entry = &nm->link[nm->next];
    struct id run, challenge;

    for (size_t i = 0; i < NON_MEMBERS_MAX; i++)
        if (nm->link[i] != NULL && link_is_for(nm->link[i], key->byte, sizeof key->byte))
            return nm->link[i];
    nm->next = (nm->next + 1) % NON_MEMBERS_MAX;
    if (*entry != NULL)
        link_free(*entry);
    nm->membership->config.random(&run, sizeof run);
    nm->membership->config.random(&challenge, sizeof challenge);
    *entry = link_new(nm->crypto, nm->key, key, &run, &challenge);
    return *entry;
}

static void send_response(struct link *link, const struct non_member_message *msg,
                          uint8_t type, const struct writer *w)
{
    uint8_t sealed[JOIN_RESPONSE_MAX + LINK_OVERHEAD];

    assert(!w->full && w->len <= JOIN_RESPONSE_MAX);
    msg->respond(msg->arg, sealed, link_seal(link, type, w->start, w->len, sealed));
}

static void send_hello_if_needed(struct link *link, const struct non_member_message *msg)
{
    uint8_t sealed[LINK_OVERHEAD + LINK_HELLO_BYTES];

    if (link_wants_hello(link))
        msg->respond(msg->arg, sealed, link_seal_hello(link, sealed));
}

static bool handle_join_request(struct non_members *nm, struct link *link,
                                const struct public_key *invitation,
                                const struct link_message *opened,
                                const struct non_member_message *msg)
{
    uint8_t bytes[JOIN_RESPONSE_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct join_request request;
    struct join_response response;

    if (opened->type != LINK_JOIN ||
        join_msg_read_request(opened->payload, opened->len, nm->crypto, invitation,
                              &request) != ERR_OK)
        return false;
    membership_admit(nm->membership, invitation, &request, msg->host, &msg->cluster,
                     msg->now.wall_s, &response);
    if (response.verdict == ADMISSION_FOREIGN && nm->read_inventory != NULL)
        memcpy(response.name, JOIN_SERVES_INVENTORY, sizeof JOIN_SERVES_INVENTORY);
    join_msg_write_response(&response, &w);
    send_response(link, msg, LINK_ANSWER, &w);
    return true;
}

static bool handle_inventory_request(struct non_members *nm, struct link *link,
                                     const struct public_key *invitation,
                                     const struct link_message *opened,
                                     const struct non_member_message *msg)
{
    uint8_t bytes[JOIN_RESPONSE_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);
    struct reader r = reader_of(opened->payload, opened->len);
    const uint64_t offset = read_u64(&r);

    if (!reader_done(&r) || nm->read_inventory == NULL)
        return false;
    write_u64(&w, offset);
    if (offset == JOIN_OFFSET_FOUNDING) {
        if (nm->membership->roster.count > 0)
            write_u32(&w, founding_id(&nm->membership->roster));
    } else if (membership_has_open_invitation(nm->membership, invitation,
                                              msg->now.wall_s)) {
        w.len += offset == JOIN_OFFSET_PREFIXES
                     ? nm->read_prefixes(nm->arg, bytes + w.len, sizeof bytes - w.len)
                     : nm->read_inventory(offset, bytes + w.len, sizeof bytes - w.len);
    }
    send_response(link, msg, LINK_INVENTORY, &w);
    return true;
}

static void send_removal_notice(const struct non_members *nm, struct link *link,
                                const struct public_key *key,
                                const struct non_member_message *msg)
{
    uint8_t bytes[JOIN_RESPONSE_MAX];
    struct writer w = writer_of(bytes, sizeof bytes);

    membership_write_removal_notice(nm->membership, key, &w);
    send_response(link, msg, LINK_NODES, &w);
}

static bool receive_introduction(struct non_members *nm,
                                 const struct non_member_message *msg)
{
    struct introduction introduction;

    return nm->membership->roster.count > 0 &&
           introduction_open(msg->bytes, msg->len, nm->crypto, nm->key, &introduction) ==
               ERR_OK &&
           membership_accept_introduction(nm->membership, &introduction,
                                          msg->now.mono_ms) == ERR_OK;
}

bool non_members_receive(struct non_members *nm, const struct non_member_message *msg)
{
    struct link_message opened;
    enum link_verdict verdict;
    struct public_key key;
    struct id fresh;
    const enum sender_kind kind = find_sender(nm->membership, msg, &key);
    struct link *link = kind != UNKNOWN_SENDER ? get_link(nm, &key) : NULL;

    if (link == NULL)
        return kind == UNKNOWN_SENDER && receive_introduction(nm, msg);
    nm->membership->config.random(&fresh, sizeof fresh);
    verdict = link_open(link, msg->bytes, msg->len, &fresh, msg->now.mono_ms, &opened);
    if (verdict == LINK_FORGED)
        return false;
    /* Completing the join saves the roster (the list of nodes). If that fails, the error
     * has been logged, and the joining node retries with its next handshake message
     * (HELLO). */
    if (kind == JOIN_PENDING)
        return membership_confirm(nm->membership, &key, msg->now) == ERR_OK;
    send_hello_if_needed(link, msg);
    if (kind == REMOVED && verdict != LINK_STALE && link_up(link))
        send_removal_notice(nm, link, &key, msg);
    if (kind == INVITED && verdict == LINK_TAKEN)
        return opened.type == LINK_INVENTORY
                   ? handle_inventory_request(nm, link, &key, &opened, msg)
                   : handle_join_request(nm, link, &key, &opened, msg);
    return verdict != LINK_STALE;
}

void non_members_clear(struct non_members *nm)
{
    for (size_t i = 0; i < NON_MEMBERS_MAX; i++) {
        if (nm->link[i] != NULL)
            link_free(nm->link[i]);
        nm->link[i] = NULL;
    }
}
