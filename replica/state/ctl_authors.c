#include "replica/state/ctl_authors.h"

#include <stdlib.h>
#include <utlist.h>

#include "replica/control/request_author.h"

struct ctl_author {
    uint64_t connection;
    struct author author;
    struct ctl_author *next;
};

enum err ctl_authors_add(struct ctl_author **list, struct door *listener,
                         uint64_t connection, const struct author_claim *claim)
{
    struct ctl_author *entry, *next;

    LL_FOREACH_SAFE(*list, entry, next)
    {
        if (entry->connection == connection ||
            door_uid(listener, entry->connection) == (uid_t)-1) {
            LL_DELETE(*list, entry);
            free(entry);
        }
    }
    entry = malloc(sizeof *entry);
    if (entry == NULL)
        return ERR_MEMORY;
    entry->connection = connection;
    author_set(&entry->author, "unix", request_unix_name(door_uid(listener, connection)),
               claim);
    LL_PREPEND(*list, entry);
    return ERR_OK;
}

const struct author *ctl_authors_find(const struct ctl_author *list, uint64_t connection)
{
    while (list != NULL && list->connection != connection)
        list = list->next;
    return list != NULL ? &list->author : NULL;
}
