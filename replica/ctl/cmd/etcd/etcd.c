/* replica/ctl/cmd/etcd/etcd.c: The command tallyctl etcd, which prints the configuration
 * for the etcd member on a node's machine. */
#include <stdio.h>
#include <stdlib.h>

#include "common/conf/conf.h"
#include "replica/ctl/cmd/etcd/etcd_server_settings.h"
#include "replica/ctl/lib/ctl.h"

static void print_settings(const struct ctl *ctl, const struct conf *conf)
{
    const char *node =
        ctl->cmdline->arg_count > 0 ? ctl->cmdline->arg[0] : conf->node_name;
    const struct conf_endpoint *unmatched = etcd_settings_unmatched(conf);
    struct conf_error error;
    char *text = etcd_settings_generate(conf, node, &error);

    if (text == NULL)
        ctl_die(CTL_FAILED, "%s", error.text);
    if (unmatched != NULL)
        ctl_complain("%s:%u: no node matches %s, so it is left out of the etcd cluster",
                     conf->path, unmatched->line, unmatched->url);
    if (ctl->json)
        ctl_print_json_new(
            json_pack("{s:s, s:s}", "file", ETCD_SETTINGS_FILE, "text", text));
    else
        fputs(text, stdout);
    free(text);
}

static enum ctl_exit etcd_run(struct ctl *ctl)
{
    const char *path = ctl_chosen_conf(ctl);
    struct conf_error error;
    struct conf *conf;

    if (ctl->cmdline->option[CTL_OPT_DIR] != NULL)
        ctl_die(CTL_USAGE, "etcd needs a tally.conf: specify it with -c");
    if (conf_read(path != NULL ? path : ctl_default_conf, &conf, &error) != ERR_OK)
        ctl_die(CTL_FAILED, "%s", error.text);
    print_settings(ctl, conf);
    conf_free(conf);
    return CTL_OK;
}

const struct ctl_command ctl_etcd_command = {
    .name = "etcd",
    .args = "[NODE]",
    .max_args = 1,
    .summary = "print the etcd configuration for a node's machine",
    .description =
        "Prints /etc/default/etcd for Debian's etcd-server package, generated from\n"
        "tally.conf. The [etcd] section needs an endpoint for each node whose machine\n"
        "will run etcd. NODE defaults to this node.\n\n"
        "Example: write the file, which etcd reads when you restart it\n"
        "  tallyctl etcd >/etc/default/etcd\n",
    .without_node = true,
    .run = etcd_run,
};
