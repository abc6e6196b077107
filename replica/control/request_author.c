#include "replica/control/request_author.h"

#include <pwd.h>
#include <stdio.h>

/* A lookup may reach a directory server, so the latest result is kept. */
const char *request_unix_name(uid_t uid)
{
    static char name[AUTHOR_NAME_MAX + 1];
    static uid_t named;
    struct passwd entry, *user = NULL;
    char buffer[4096];

    if (name[0] != '\0' && uid == named)
        return name;
    named = uid;
    if (getpwuid_r(uid, &entry, buffer, sizeof buffer, &user) == 0 && user != NULL)
        snprintf(name, sizeof name, "%s", user->pw_name);
    else
        snprintf(name, sizeof name, "uid-%u", (unsigned)uid);
    return name;
}

static struct slice member(const json_t *json, const char *name)
{
    const json_t *value = json_object_get(json, name);

    return (struct slice){json_string_value(value), json_string_length(value)};
}

void request_author(const struct control_view *view, const json_t *json,
                    struct author *author)
{
    const struct author_claim claim = {member(json, "token_user"),
                                       member(json, "operation")};

    if (view->token != NULL)
        author_set(author, "token", view->token->name, &claim);
    else if (!view->about.for_group)
        author_set(author, "unix", request_unix_name(view->about.ask.uid), &claim);
    else
        author->len = 0;
}
