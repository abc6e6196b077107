#include "common/conf/conf_path.h"

#include <stdlib.h>

#include "common/conf/conf.h"

const char *conf_path_chosen(const char *option)
{
    const char *variable = getenv("TALLY_CONF");

    if (option != NULL)
        return option;
    return variable != NULL && variable[0] != '\0' ? variable : NULL;
}

const char *conf_path_or_default(const char *option)
{
    const char *chosen = conf_path_chosen(option);

    return chosen != NULL ? chosen : CONF_DEFAULT_PATH;
}
