/* replica/ctl/cmd/token.c: The command tallyctl token, which generates a token for the HTTP
 * API. */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "replica/ctl/lib/ctl.h"

/* The prefix makes a leaked secret recognizable. The digits need no quoting in a URL, a
 * shell or a dialplan. */
#define SECRET_PREFIX "tally_"
enum { SECRET_BYTES = 24 };

static enum ctl_exit token_run(struct ctl *ctl)
{
    const char *name = ctl->cmdline->arg[0];
    uint8_t random[SECRET_BYTES], hash[CONF_TOKEN_HASH_BYTES];
    char secret[sizeof SECRET_PREFIX + 2 * sizeof random] = SECRET_PREFIX;
    char hex[2 * sizeof hash + 1];

    if (strlen(name) > CONF_TOKEN_NAME_MAX || !name_valid(name, strlen(name)))
        return ctl_usage_error(
            "%.80s: expected a name of 1 to %d letters, digits and ._-", name,
            CONF_TOKEN_NAME_MAX);
    if (ctl_is_one_of(name, "list ls show delete remove revoke")) {
        ctl_complain(
            "token has no subcommands, so %s is the name of a new token. To list tokens, run tallyctl config show; to revoke one, delete it from tally.conf and reload",
            name);
        /* A script may really use this name. */
        if (ctl->format == TABLE_ALIGNED)
            return ctl_usage_error("no token was generated: choose another name");
    }
    randombytes_buf(random, sizeof random);
    sodium_bin2hex(secret + strlen(SECRET_PREFIX), 2 * sizeof random + 1, random,
                   sizeof random);
    conf_token_hash(secret, hash);
    sodium_bin2hex(hex, sizeof hex, hash, sizeof hash);
    if (ctl->json) {
        ctl_print_json_new(
            json_pack("{s:s, s:s, s:s}", "name", name, "hash", hex, "secret", secret));
        return CTL_OK;
    }
    /* nodes is commented out because it may appear only once, and scripts append it. */
    printf("\n[token %s]\nhash = %s\ncount =\nread =\nwrite =\n# nodes = read\n", name,
           hex);
    fflush(stdout);
    /* This goes to standard error, so that the section can be appended to tally.conf. */
    fprintf(
        stderr,
        "\nAdd the section to tally.conf, list the names that it may use, and reload.\n"
        "The secret is shown only once: %s\n",
        secret);
    return CTL_OK;
}

const struct ctl_command ctl_token_command = {
    .name = "token",
    .args = "NAME",
    .min_args = 1,
    .max_args = 1,
    .summary = "generate a token for the HTTP API",
    .description =
        "Prints a section for tally.conf, and the secret on standard error.\n\n"
        "Example:\n"
        "  tallyctl token crm\n",
    .without_node = true,
    .run = token_run,
};
