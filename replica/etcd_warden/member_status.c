#include "replica/etcd_warden/member_status.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *text_or_empty(const json_t *json)
{
    return json_is_string(json) ? json_string_value(json) : "";
}

uint64_t member_status_number(const json_t *object, const char *name)
{
    uint64_t number;

    return line_fields_parse_number(text_or_empty(json_object_get(object, name)),
                                    UINT64_MAX, &number)
               ? number
               : 0;
}

uint32_t member_status_release(const char *text)
{
    char *end;
    const unsigned long major = strtoul(text, &end, 10);
    const unsigned long minor = *end == '.' ? strtoul(end + 1, &end, 10) : 100;
    const unsigned long patch = *end == '.' ? strtoul(end + 1, &end, 10) : 0;

    return major < 100 && minor < 100 && patch < MEMBER_PATCHES
               ? (uint32_t)((100 * major + minor) * MEMBER_PATCHES + patch)
               : 0;
}

static void parse_member(const json_t *json, struct member *member)
{
    member->id = member_status_number(json, "ID");
    member->learner = json_is_true(json_object_get(json, "isLearner"));
    snprintf(member->name, sizeof member->name, "%s",
             text_or_empty(json_object_get(json, "name")));
    snprintf(member->url, sizeof member->url, "%s",
             text_or_empty(json_array_get(json_object_get(json, "peerURLs"), 0)));
}

void member_status_parse(const json_t *status_json, const json_t *members_json,
                         struct member_status *status)
{
    const json_t *errors = json_object_get(status_json, "errors"),
                 *list = json_object_get(members_json, "members");

    memset(status, 0, sizeof *status);
    status->id =
        member_status_number(json_object_get(status_json, "header"), "member_id");
    status->revision =
        member_status_number(json_object_get(status_json, "header"), "revision");
    status->db_bytes = member_status_number(status_json, "dbSizeInUse");
    status->file_bytes = member_status_number(status_json, "dbSize");
    status->release =
        member_status_release(text_or_empty(json_object_get(status_json, "version")));
    status->leader = member_status_number(status_json, "leader");
    status->term = member_status_number(status_json, "raftTerm");
    status->commit_index = member_status_number(status_json, "raftIndex");
    status->learner = json_is_true(json_object_get(status_json, "isLearner"));
    for (size_t i = 0; i < json_array_size(errors); i++)
        if (strstr(text_or_empty(json_array_get(errors, i)), "NOSPACE") != NULL)
            status->full = true;
    if (json_array_size(list) <= MEMBER_STATUS_MEMBERS_MAX)
        for (; status->count < json_array_size(list); status->count++)
            parse_member(json_array_get(list, status->count),
                         &status->members[status->count]);
}

void member_status_name_of(const struct public_key *node, char name[MEMBER_NAME_SIZE])
{
    sodium_bin2hex(name, MEMBER_NAME_SIZE, node->byte, MEMBER_NAME_SIZE / 2);
}

bool member_status_belongs_to(const struct member *member, const struct roster_node *node)
{
    char name[MEMBER_NAME_SIZE], url[ROSTER_URL_SIZE];

    if (member->name[0] != '\0') {
        member_status_name_of(&node->key, name);
        return strcmp(member->name, name) == 0;
    }
    roster_url(node->address, PORT_ETCD_MEMBERS, url);
    return strcmp(member->url, url) == 0;
}

const struct roster_node *member_status_node(const struct roster *roster,
                                             const struct member *member)
{
    const struct roster_node *found = NULL;

    for (size_t i = 0; i < roster->count; i++)
        if (member_status_belongs_to(member, &roster->node[i]) &&
            (found == NULL || found->removed))
            found = &roster->node[i];
    return found;
}

const struct member *member_status_find(const struct member_status *status,
                                        const struct roster_node *node)
{
    for (size_t i = 0; i < status->count; i++)
        if (member_status_belongs_to(&status->members[i], node))
            return &status->members[i];
    return NULL;
}

unsigned member_status_voters(const struct member_status *status)
{
    unsigned count = 0;

    for (size_t i = 0; i < status->count; i++)
        count += !status->members[i].learner;
    return count;
}
