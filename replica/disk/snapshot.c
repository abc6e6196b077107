#include "replica/disk/snapshot.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "common/base/log.h"

/* A node makes or removes a file every few seconds at most. */
enum { TRIES = 20 };

struct view_file {
    char name[DISK_NAME_MAX + 1];
    struct disk_file *file; /* the inner disk's; NULL: opened when it is asked for */
};

struct view {
    struct disk disk; /* first */
    struct disk *inner;
    struct view_file *files; /* in the order of their names: old ones first */
    size_t count, size;
    bool no_memory;
};

/* What open() gives. */
struct handle {
    struct disk *inner;
    struct disk_file *file;
    bool own; /* it is closed with the handle; otherwise with the view */
};

static struct view *view_of(struct disk *disk)
{
    return (struct view *)disk;
}

static struct handle *handle_of(struct disk_file *file)
{
    return (struct handle *)file;
}

/* ---- the operations ---- */

static int name_order(const void *a, const void *b)
{
    return strcmp(((const struct view_file *)a)->name,
                  ((const struct view_file *)b)->name);
}

static struct view_file *find(const struct view *v, const char *name)
{
    struct view_file key;

    snprintf(key.name, sizeof key.name, "%s", name);
    return v->count > 0 ? bsearch(&key, v->files, v->count, sizeof *v->files, name_order)
                        : NULL;
}

static enum err view_open(struct disk *disk, const char *name, struct disk_file **file)
{
    struct view *v = view_of(disk);
    const struct view_file *known = find(v, name);
    struct handle *h = malloc(sizeof *h);
    enum err err = h == NULL ? ERR_MEMORY : ERR_OK;

    if (err == ERR_OK)
        *h = (struct handle){.inner = v->inner,
                             .file = known != NULL ? known->file : NULL};
    if (err == ERR_OK && h->file == NULL) {
        h->own = true;
        err = v->inner->ops->open(v->inner, name, &h->file);
    }
    if (err == ERR_OK)
        *file = (struct disk_file *)h;
    else
        free(h);
    return err;
}

static void view_close(struct disk_file *file)
{
    struct handle *h = handle_of(file);

    if (h->own)
        h->inner->ops->close(h->file);
    free(h);
}

static enum err view_size(struct disk_file *file, uint64_t *size)
{
    return handle_of(file)->inner->ops->size(handle_of(file)->file, size);
}

static enum err view_read(struct disk_file *file, uint64_t offset, void *to, size_t len,
                          size_t *got)
{
    return handle_of(file)->inner->ops->read(handle_of(file)->file, offset, to, len, got);
}

static enum err view_list(struct disk *disk, void (*each)(void *arg, const char *name),
                          void *arg)
{
    const struct view *v = view_of(disk);

    for (size_t i = 0; i < v->count; i++)
        each(arg, v->files[i].name);
    return ERR_OK;
}

static const struct disk_ops view_ops = {
    .open = view_open,
    .close = view_close,
    .size = view_size,
    .read = view_read,
    .list = view_list,
};

/* ---- the moment ---- */

static void add_file(void *arg, const char *name)
{
    struct view *v = arg;

    if (v->count == v->size) {
        size_t size = v->size == 0 ? 64 : 2 * v->size;
        struct view_file *files = reallocarray(v->files, size, sizeof *files);

        v->no_memory = v->no_memory || files == NULL;
        if (files == NULL)
            return;
        v->files = files;
        v->size = size;
    }
    v->files[v->count] = (struct view_file){.file = NULL};
    snprintf(v->files[v->count++].name, sizeof v->files->name, "%s", name);
}

static enum err list_files(struct view *v)
{
    enum err err = v->inner->ops->list(v->inner, add_file, v);

    if (err == ERR_OK && v->no_memory)
        err = ERR_MEMORY;
    if (v->count > 0)
        qsort(v->files, v->count, sizeof *v->files, name_order);
    return err;
}

static bool ends_in(const char *name, const char *end)
{
    size_t len = strlen(name), end_len = strlen(end);

    return len > end_len && strcmp(name + len - end_len, end) == 0;
}

/* True for what a node keeps. A file that is being made gets another name soon, and nobody reads it. */
static bool is_kept(const char *name)
{
    return ends_in(name, ".log") || ends_in(name, ".checkpoint") || ends_in(name, ".old");
}

/* How many files may be open here; others need descriptors, too. */
static size_t most_open(void)
{
    struct rlimit limit;

    return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? (size_t)limit.rlim_cur / 2 : 0;
}

/* ERR_AGAIN: one has gone since they were listed. Other errors are left to whoever reads the file. */
static enum err open_files(struct view *v)
{
    size_t most = most_open();

    for (size_t i = 0; i < v->count && i < most; i++)
        if (is_kept(v->files[i].name) &&
            v->inner->ops->open(v->inner, v->files[i].name, &v->files[i].file) ==
                ERR_NOT_FOUND)
            return ERR_AGAIN;
    return ERR_OK;
}

static void drop_files(struct view *v)
{
    for (size_t i = 0; i < v->count; i++)
        if (v->files[i].file != NULL)
            v->inner->ops->close(v->files[i].file);
    free(v->files);
    v->files = NULL;
    v->count = v->size = 0;
}

/* True if both have the same files. No name is used twice, so all of them stood there in between. */
static bool same_files(const struct view *a, const struct view *b)
{
    size_t i = 0, j = 0;

    for (;; i++, j++) {
        while (i < a->count && !is_kept(a->files[i].name))
            i++;
        while (j < b->count && !is_kept(b->files[j].name))
            j++;
        if (i == a->count || j == b->count)
            return i == a->count && j == b->count;
        if (strcmp(a->files[i].name, b->files[j].name) != 0)
            return false;
    }
}

/* A folder is not listed at one moment: one file may be there that was made meanwhile, and an older one not. ERR_AGAIN: they have
 * changed. */
static enum err take_files(struct view *v)
{
    struct view later = {.inner = v->inner};
    enum err err = list_files(v);

    if (err == ERR_OK)
        err = open_files(v);
    if (err == ERR_OK)
        err = list_files(&later);
    if (err == ERR_OK && !same_files(v, &later))
        err = ERR_AGAIN;
    drop_files(&later);
    if (err != ERR_OK)
        drop_files(v);
    return err;
}

enum err disk_view_open(const char *path, struct disk **disk)
{
    struct view *v = calloc(1, sizeof *v);
    enum err err;

    if (v == NULL)
        return ERR_MEMORY;
    v->disk.ops = &view_ops;
    err = disk_posix_open_read_only(path, &v->inner);
    if (err != ERR_OK) {
        free(v);
        return err;
    }
    err = ERR_AGAIN;
    for (int i = 0; i < TRIES && err == ERR_AGAIN; i++)
        err = take_files(v);
    if (err == ERR_OK) {
        *disk = &v->disk;
        return ERR_OK;
    }
    if (err == ERR_AGAIN)
        log_error("the files of %s change faster than they can be opened: try again",
                  path);
    disk_view_close(&v->disk);
    return err == ERR_AGAIN ? ERR_IO : err;
}

void disk_view_close(struct disk *disk)
{
    struct view *v = view_of(disk);

    drop_files(v);
    disk_posix_close(v->inner);
    free(v);
}
