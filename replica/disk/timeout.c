#include "replica/disk/timeout.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/timed_call.h"
#include "replica/disk/listing.h"

struct timeout_disk {
    struct disk disk; /* must be first */
    struct disk *inner;
    unsigned seconds;
    bool timed_out; /* An operation timed out, and its thread may use `inner` forever. */
};

struct timeout_file {
    struct timeout_disk *disk;
    struct disk_file *inner;
};

/* The arguments and results of one operation that runs in a thread. A job that times out
 * is never freed, because its thread may still write to it. */
struct job {
    void (*run)(struct job *job);
    enum err err;
    struct disk *disk;
    struct disk_file *file;
    uint64_t offset_or_size; /* input offset of read, or result of size */
    size_t len, got;
    int error;
    struct disk_listing listing;
    char *bytes; /* a file name or a read buffer; freed with the job */
    struct job *next;
};

/* List of the jobs that timed out. It keeps them reachable, so that leak checkers do not
 * report them. */
static struct job *hung_jobs;

/* ---- jobs ---- */

static void *run_job(void *arg)
{
    struct job *job = arg;

    job->run(job);
    return NULL;
}

/* Takes ownership of `bytes`, even on failure. Returns NULL if `bytes` is NULL or memory
 * runs out. */
static struct job *job_new(void (*run)(struct job *job), struct disk *disk,
                           struct disk_file *file, char *bytes)
{
    struct job *job = bytes != NULL ? malloc(sizeof *job) : NULL;

    if (job == NULL)
        free(bytes);
    else
        *job = (struct job){
            .run = run, .disk = disk, .file = file, .bytes = bytes, .len = 0};
    return job;
}

static void job_free(struct job *job)
{
    free(job->bytes);
    free(job);
}

/* Runs the job in a thread and waits for it. Returns ERR_IO if it times out or no thread
 * can be created; the caller must then neither use nor free the job. */
static enum err run_with_timeout(struct timeout_disk *t, struct job *job)
{
    void *result;
    bool started;

    if (timed_call(t->seconds, run_job, job, &result, &started))
        return ERR_OK;
    t->timed_out = started;
    if (started) {
        job->next = hung_jobs;
        hung_jobs = job;
    } else {
        job_free(job);
    }
    return ERR_IO;
}

/* Calls run_with_timeout(), but fails at once if the job could not be allocated
 * (ERR_MEMORY) or an earlier operation has hung (ERR_IO). The caller frees the job only
 * on ERR_OK. */
static enum err submit_job(struct timeout_disk *t, struct job *job)
{
    if (job == NULL)
        return ERR_MEMORY;
    if (!t->timed_out)
        return run_with_timeout(t, job);
    job_free(job);
    return ERR_IO;
}

/* ---- disk operations ---- */

static struct timeout_disk *timeout_disk_of(struct disk *disk)
{
    return (struct timeout_disk *)disk;
}

static struct timeout_file *file_of(struct disk_file *file)
{
    return (struct timeout_file *)file;
}

static void run_open(struct job *job)
{
    job->err = job->disk->ops->open(job->disk, job->bytes, &job->file);
}

static enum err timeout_open(struct disk *disk, const char *name, struct disk_file **file)
{
    struct timeout_disk *t = timeout_disk_of(disk);
    struct timeout_file *f = malloc(sizeof *f);
    struct job *job = job_new(run_open, t->inner, NULL, strdup(name));
    enum err err = submit_job(t, job);

    if (err == ERR_OK) {
        err = job->err;
        if (f != NULL)
            *f = (struct timeout_file){.disk = t, .inner = job->file};
        else if (err == ERR_OK)
            t->inner->ops->close(job->file);
        job_free(job);
    }
    if (err == ERR_OK && f == NULL)
        return ERR_MEMORY;
    if (err == ERR_OK)
        *file = (struct disk_file *)f;
    else
        free(f);
    return err;
}

static void run_close(struct job *job)
{
    job->disk->ops->close(job->file);
}

static void timeout_close(struct disk_file *file)
{
    struct timeout_file *f = file_of(file);
    struct job *job = job_new(run_close, f->disk->inner, f->inner, strdup(""));

    if (submit_job(f->disk, job) == ERR_OK)
        job_free(job);
    free(f);
}

static void run_size(struct job *job)
{
    job->err = job->disk->ops->size(job->file, &job->offset_or_size);
}

static enum err timeout_size(struct disk_file *file, uint64_t *size)
{
    struct timeout_file *f = file_of(file);
    struct job *job = job_new(run_size, f->disk->inner, f->inner, strdup(""));
    enum err err = submit_job(f->disk, job);

    if (err != ERR_OK)
        return err;
    err = job->err;
    *size = job->offset_or_size;
    job_free(job);
    return err;
}

static void run_read(struct job *job)
{
    job->err = job->disk->ops->read(job->file, job->offset_or_size, job->bytes, job->len,
                                    &job->got);
}

static enum err timeout_read(struct disk_file *file, uint64_t offset, void *to,
                             size_t len, size_t *got)
{
    struct timeout_file *f = file_of(file);
    struct job *job = job_new(run_read, f->disk->inner, f->inner, malloc(len + 1));
    enum err err;

    *got = 0;
    if (job != NULL) {
        job->offset_or_size = offset;
        job->len = len;
    }
    err = submit_job(f->disk, job);
    if (err != ERR_OK)
        return err;
    err = job->err;
    if (err == ERR_OK) {
        *got = job->got;
        memcpy(to, job->bytes, job->got);
    }
    job_free(job);
    return err;
}

static void run_list(struct job *job)
{
    job->err = disk_listing_read(job->disk, &job->listing);
}

static enum err timeout_list(struct disk *disk, void (*each)(void *arg, const char *name),
                             void *arg)
{
    struct timeout_disk *t = timeout_disk_of(disk);
    struct job *job = job_new(run_list, t->inner, NULL, strdup(""));
    enum err err = submit_job(t, job);

    if (err != ERR_OK)
        return err;
    err = job->err;
    for (size_t i = 0; i < job->listing.count; i++)
        each(arg, job->listing.names[i]);
    disk_listing_free(&job->listing);
    job_free(job);
    return err;
}

static const struct disk_ops timeout_ops = {
    .open = timeout_open,
    .close = timeout_close,
    .size = timeout_size,
    .read = timeout_read,
    .list = timeout_list,
};

/* ---- open and close ---- */

static void run_open_dir(struct job *job)
{
    job->error = access(job->bytes, R_OK | X_OK) == 0 ? 0 : errno;
    if (job->error == 0 && disk_posix_open_read_only(job->bytes, &job->disk) != ERR_OK)
        job->error = EIO;
}

int disk_timeout_open(const char *path, unsigned seconds, struct disk **disk)
{
    struct timeout_disk *t = calloc(1, sizeof *t);
    struct job *job = job_new(run_open_dir, NULL, NULL, strdup(path));
    int error = ENOMEM;

    if (t != NULL && job != NULL) {
        t->seconds = seconds;
        error = run_with_timeout(t, job) == ERR_OK ? job->error : ETIMEDOUT;
        if (error == 0)
            t->inner = job->disk;
        if (error != ETIMEDOUT)
            job_free(job);
    } else if (job != NULL) {
        job_free(job);
    }
    if (error != 0) {
        free(t);
        return error;
    }
    t->disk.ops = &timeout_ops;
    *disk = &t->disk;
    return 0;
}

bool disk_timeout_expired(const struct disk *disk)
{
    return ((const struct timeout_disk *)disk)->timed_out;
}

void disk_timeout_close(struct disk *disk)
{
    struct timeout_disk *t = timeout_disk_of(disk);

    if (!t->timed_out)
        disk_posix_close(t->inner);
    free(t);
}
