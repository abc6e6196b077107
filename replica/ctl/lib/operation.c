#include "replica/ctl/lib/operation.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static char key[OPERATION_KEY_MAX + 1];

const char *ctl_random_id(char text[ID_HEX + 1])
{
    struct id id;

    randombytes_buf(&id, sizeof id);
    id_format(&id, text);
    return text;
}

static void choose_key(const char *kind)
{
    char id[ID_HEX + 1];

    snprintf(key, sizeof key, "%s%s", kind, ctl_random_id(id));
}

void ctl_operation_is_import(void)
{
    choose_key("import ");
}

struct author_claim ctl_operation(void)
{
    static char user[AUTHOR_NAME_MAX + 1];
    const char *sudo_user = getenv("SUDO_USER");

    if (key[0] == '\0')
        choose_key("");
    snprintf(user, sizeof user, "%s", sudo_user != NULL ? sudo_user : "");
    /* The name is sent as JSON, which must be valid UTF-8. */
    for (char *at = user; *at != '\0'; at++)
        if ((unsigned char)*at > '~')
            *at = '_';
    return (struct author_claim){{user, strlen(user)}, {key, strlen(key)}};
}
