#include "replica/state/group_socket.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/ipc/ipc.h"
#include "replica/dir/socket_dir.h"

struct programs_group {
    struct programs_group_config config;
    struct conf_programs conf; /* socket and all as it was opened; kept for the door */
    struct programs *programs; /* NULL: shut */
    uv_poll_t *poll;           /* freed by the loop */
};

static void on_readable(uv_poll_t *poll, int status, int events)
{
    const struct programs_group *g = poll->data;

    (void)status;
    (void)events;
    g->config.readable(g->config.arg);
}

static void free_poll(uv_handle_t *poll)
{
    free(poll);
}

static enum err watch(struct programs_group *g)
{
    int failed;

    g->poll = malloc(sizeof *g->poll);
    if (g->poll == NULL)
        return ERR_MEMORY;
    failed = uv_poll_init(g->config.loop, g->poll, programs_fd(g->programs));
    if (failed != 0) {
        log_error("cannot watch %s: %s", g->conf.socket, uv_strerror(failed));
        free(g->poll);
        g->poll = NULL;
        return ERR_IO;
    }
    g->poll->data = g;
    uv_poll_start(g->poll, UV_READABLE, on_readable);
    return ERR_OK;
}

/* The file goes, too: what another group could reach is to be seen nowhere. */
static void shut(struct programs_group *g)
{
    if (g->programs == NULL)
        return;
    if (g->poll != NULL)
        uv_close((uv_handle_t *)g->poll, free_poll);
    g->poll = NULL;
    programs_close(g->programs);
    g->programs = NULL;
    unlink(g->conf.socket);
}

/* Does another node serve there? A door takes the place of the socket at its path. */
static bool is_taken(const char *path)
{
    int fd = ipc_connect(path);

    if (fd >= 0)
        close(fd);
    return fd >= 0;
}

static enum err refuse_taken(const char *path, struct conf_error *error)
{
    snprintf(error->text, sizeof error->text,
             "%s: another node serves there: change socket= in [programs]", path);
    return ERR_REFUSED;
}

enum err programs_group_try(const struct conf_programs *now,
                            const struct conf_programs *next, struct conf_error *error)
{
    bool moves = now->group[0] == '\0' || strcmp(now->socket, next->socket) != 0;

    if (next->group[0] == '\0' || (!moves && now->gid == next->gid))
        return ERR_OK;
    if (programs_folder_make(next, "", error) != ERR_OK)
        return ERR_REFUSED;
    return moves && is_taken(next->socket) ? refuse_taken(next->socket, error) : ERR_OK;
}

/* *error says why, unless that is logged. */
static enum err open_door(struct programs_group *g, struct conf_error *error)
{
    const struct programs_config config = {.path = g->conf.socket,
                                           .mode = 0660,
                                           .guest = "a program of the group",
                                           .guests = PROGRAMS_GROUP_MAX,
                                           .node = g->config.node,
                                           .about = g->config.about,
                                           .for_group = true,
                                           .notes = g->conf.notes};
    enum err err = programs_folder_make(&g->conf, "", error);

    if (err != ERR_OK)
        return err;
    if (is_taken(g->conf.socket))
        return refuse_taken(g->conf.socket, error);
    err = programs_open(&config, &g->programs);
    if (err == ERR_OK)
        err = programs_folder_holds(&g->conf, error);
    return err == ERR_OK ? watch(g) : err;
}

void programs_group_set(struct programs_group *g, const struct conf_programs *conf)
{
    struct conf_error error = {.text = "see above"};

    if (g->programs != NULL && g->conf.gid == conf->gid &&
        strcmp(g->conf.socket, conf->socket) == 0 && access(conf->socket, F_OK) == 0) {
        programs_set_notes(g->programs, conf->notes);
        return;
    }
    shut(g);
    g->conf = *conf;
    if (conf->group[0] == '\0')
        return;
    if (open_door(g, &error) == ERR_OK) {
        log_info("programs of group %s count at %s", g->conf.group, g->conf.socket);
        return;
    }
    log_error("programs of group %s cannot count: %s (a reload tries again)",
              g->conf.group, error.text);
    shut(g);
}

enum err programs_group_new(const struct programs_group_config *config,
                            struct programs_group **group)
{
    *group = calloc(1, sizeof **group);
    if (*group == NULL)
        return ERR_MEMORY;
    (*group)->config = *config;
    return ERR_OK;
}

struct programs *programs_group(const struct programs_group *g)
{
    return g->programs;
}

bool programs_group_failed(const struct programs_group *g)
{
    return g->programs == NULL && g->conf.group[0] != '\0';
}
