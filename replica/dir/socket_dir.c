#include "replica/dir/socket_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FOLDER_MODE = S_ISGID | 0750, AROUND_MODE = 0755 };

/* ---- the way to it ---- */

/* A walk along the folders that lead to a socket. */
struct way {
    const char *socket;
    size_t len; /* of the part of that path which it has come to */
    int fd;     /* of the folder there, for its name alone (O_PATH); -1: none */
    bool made;  /* it was missing */
    struct stat st;
    const char *wrong; /* a sentence about that part; NULL: nothing is */
};

static const char *fault_of(const struct stat *st, bool last)
{
    if (last && (st->st_mode & (S_IWGRP | S_IWOTH)) != 0)
        return "others than its owner may write to it, and could put a socket of their "
               "own in the place of this one: chmod go-w, or choose another folder";
    if ((st->st_mode & (S_IWOTH | S_ISVTX)) == S_IWOTH)
        return "everybody may write to it, and could put a folder of their own in the "
               "place of the next one: chmod o-w, or choose another folder";
    if ((st->st_mode & (S_IXGRP | S_IXOTH)) == 0)
        return "only its owner may enter it, so no program of the group would reach the "
               "socket: choose another folder, such as one below /run";
    return NULL;
}

/* Returns a descriptor for its name, or -1 with errno. */
static int make_folder(int around, const char *name)
{
    if (mkdirat(around, name, AROUND_MODE) != 0 ||
        fchmodat(around, name, AROUND_MODE, 0) != 0) /* whatever the umask */
        return -1;
    return openat(around, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

static const char *why_not(int error, bool making)
{
    if (making && (error == EACCES || error == EROFS))
        return "this user may not make it: run as root: tallyd -p -c FILE, or choose "
               "another socket= in [programs]";
    if (error == ENOTDIR)
        return "it is no folder, or a symbolic link, which is not followed";
    return strerror(error);
}

/* Go into the next folder. False: it is not there, or something is wrong. */
static bool step(struct way *way, const char *name, bool last, bool make)
{
    int fd = openat(way->fd, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

    way->made = fd < 0 && errno == ENOENT && make;
    if (way->made)
        fd = make_folder(way->fd, name);
    if (fd >= 0 && fstat(fd, &way->st) == 0)
        way->wrong = fault_of(&way->st, last);
    else if (errno != ENOENT || make)
        way->wrong = why_not(errno, way->made);
    close(way->fd);
    way->fd = fd;
    return fd >= 0 && way->wrong == NULL;
}

/* Only as far as there are folders, unless they are to be made. No link is followed: root makes folders where others might
 * have put one. */
static struct way walk(const char *socket, bool make)
{
    struct way way = {.socket = socket,
                      .fd = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC),
                      .wrong = "it holds no folder for the socket alone"};
    const char *at = socket, *end = strrchr(socket, '/');
    char name[CONF_SOCKET_MAX + 1];
    bool on = way.fd >= 0;

    while (on && (at += strspn(at, "/")) < end) {
        size_t len = strcspn(at, "/");

        memcpy(name, at, len);
        name[len] = '\0';
        at += len;
        way.len = (size_t)(at - socket);
        way.wrong = NULL;
        on = step(&way, name, at + strspn(at, "/") > end, make);
    }
    return way;
}

/* What is there in the socket's place is removed when a new one is made. */
static void look_at_socket(struct way *way)
{
    const char *name = strrchr(way->socket, '/') + 1;
    struct stat st;

    if (way->wrong != NULL || way->fd < 0 ||
        fstatat(way->fd, name, &st, AT_SYMLINK_NOFOLLOW) != 0 || S_ISSOCK(st.st_mode))
        return;
    way->len = strlen(way->socket);
    way->wrong = "there is something else than a socket: remove it, or choose another "
                 "path";
}

static void leave(const struct way *way)
{
    if (way->fd >= 0)
        close(way->fd);
}

/* ---- whose it is ---- */

/* Has the group a number in this user namespace? If not, what is the group's is shown as nobody's. */
static bool is_mapped(gid_t gid)
{
    FILE *map = fopen("/proc/self/gid_map", "re");
    unsigned first, count;
    bool mapped = map == NULL;

    while (!mapped && fscanf(map, "%u %*u %u", &first, &count) == 2)
        mapped = gid >= first && gid - first < count;
    if (map != NULL)
        fclose(map);
    return mapped;
}

static bool is_the_group_s(const struct stat *st, gid_t gid)
{
    return st->st_gid == gid || !is_mapped(gid);
}

static uid_t owner_of(const char *user, const struct stat *around)
{
    const struct passwd *owner = *user != '\0' ? getpwnam(user) : NULL;

    return owner != NULL ? owner->pw_uid : around->st_uid;
}

/* Of a folder just made. The owner changes last: until then it is nobody else's to change. */
static bool give(const struct way *way, gid_t gid, const char *user)
{
    int fd = openat(way->fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat around;
    bool given = fd >= 0 && fstatat(fd, "..", &around, 0) == 0 &&
                 fchown(fd, (uid_t)-1, gid) == 0 && fchmod(fd, FOLDER_MODE) == 0 &&
                 (geteuid() != 0 || fchown(fd, owner_of(user, &around), (gid_t)-1) == 0);
    int error = errno;

    if (fd >= 0)
        close(fd);
    errno = error;
    return given;
}

/* ---- the interface ---- */

enum err programs_folder_check(struct conf *conf, struct conf_error *error)
{
    struct conf_programs *programs = &conf->programs;
    const struct group *group;
    struct way way;

    if (programs->group[0] == '\0')
        return ERR_OK;
    group = getgrnam(programs->group);
    if (group == NULL) {
        conf_error_set(error, conf->path, conf_line_of(conf, "programs", "group"),
                       "group = %s: there is no such group: make it (addgroup --system "
                       "%s), or name another",
                       programs->group, programs->group);
        return ERR_NOT_FOUND;
    }
    programs->gid = group->gr_gid;
    way = walk(programs->socket, false);
    look_at_socket(&way);
    leave(&way);
    if (way.wrong == NULL)
        return ERR_OK;
    conf_error_set(error, conf->path, conf_line_of(conf, "programs", "socket"),
                   "socket = %s: %.*s: %s", programs->socket, (int)way.len,
                   programs->socket, way.wrong);
    return ERR_REFUSED;
}

static enum err refuse(const struct conf_programs *programs, size_t len, const char *why,
                       struct conf_error *error)
{
    snprintf(error->text, sizeof error->text, "%.*s: %s", (int)len, programs->socket,
             why);
    return ERR_REFUSED;
}

enum err programs_folder_make(const struct conf_programs *programs, const char *user,
                              struct conf_error *error)
{
    struct way way = walk(programs->socket, true);
    const char *wrong;

    look_at_socket(&way);
    wrong = way.wrong;
    if (wrong == NULL && way.made && !give(&way, programs->gid, user))
        wrong =
            "this user cannot give it to the group: remove it, and run as root: tallyd "
            "-p -c FILE";
    else if (wrong == NULL && !way.made &&
             ((way.st.st_mode & S_ISGID) == 0 || !is_the_group_s(&way.st, programs->gid)))
        wrong =
            "it was there before, and is not the group's: remove it, or chgrp it to the "
            "group and chmod 2750";
    leave(&way);
    return wrong == NULL ? ERR_OK : refuse(programs, way.len, wrong, error);
}

enum err programs_folder_holds(const struct conf_programs *programs,
                               struct conf_error *error)
{
    const size_t len = strlen(programs->socket);
    struct stat st;

    if (lstat(programs->socket, &st) != 0)
        return refuse(programs, len, strerror(errno), error);
    if (!is_the_group_s(&st, programs->gid))
        return refuse(programs, len, "it is of another group", error);
    return ERR_OK;
}
