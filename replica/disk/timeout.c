#include "replica/disk/timeout.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/timed_call.h"

struct patient {
    struct disk disk; /* first */
    struct disk *inner;
    unsigned seconds;
    bool hangs; /* a thread may need `inner` for ever */
};

struct patient_file {
    struct patient *patient;
    struct disk_file *inner;
};

/* What a thread does, and what comes of it. If it does not end, nobody frees this: the thread may still write to it. */
struct job {
    void (*run)(struct job *job);
    enum err err;
    struct disk *disk;
    struct disk_file *file;
    uint64_t number; /* an offset, or a size */
    size_t len, got;
    int error;
    char *bytes; /* a name, or what is read; freed with the job */
    struct job *before;
};

/* The last one that does not end. All of them stay reachable, so that no tool takes them for forgotten memory. */
static struct job *hanging;

/* ---- jobs ---- */

static void *run_job(void *arg)
{
    struct job *job = arg;

    job->run(job);
    return NULL;
}

/* Takes over bytes. NULL without memory. */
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

/* ERR_IO: it does not end, and the job is the thread's. */
static enum err do_job(struct patient *p, struct job *job)
{
    void *result;
    bool begun;

    if (timed_call(p->seconds, run_job, job, &result, &begun))
        return ERR_OK;
    p->hangs = begun;
    if (begun) {
        job->before = hanging;
        hanging = job;
    } else {
        job_free(job);
    }
    return ERR_IO;
}

/* As do_job(), for a disk that does not hang yet. */
static enum err work(struct patient *p, struct job *job)
{
    if (job == NULL)
        return ERR_MEMORY;
    if (!p->hangs)
        return do_job(p, job);
    job_free(job);
    return ERR_IO;
}

/* ---- the operations ---- */

static struct patient *patient_of(struct disk *disk)
{
    return (struct patient *)disk;
}

static struct patient_file *file_of(struct disk_file *file)
{
    return (struct patient_file *)file;
}

static void run_open(struct job *job)
{
    job->err = job->disk->ops->open(job->disk, job->bytes, &job->file);
}

static enum err patient_open(struct disk *disk, const char *name, struct disk_file **file)
{
    struct patient *p = patient_of(disk);
    struct patient_file *f = malloc(sizeof *f);
    struct job *job = job_new(run_open, p->inner, NULL, strdup(name));
    enum err err = work(p, job);

    if (err == ERR_OK) {
        err = job->err;
        if (f != NULL)
            *f = (struct patient_file){.patient = p, .inner = job->file};
        else if (err == ERR_OK)
            p->inner->ops->close(job->file);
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

static void patient_close(struct disk_file *file)
{
    struct patient_file *f = file_of(file);
    struct job *job = job_new(run_close, f->patient->inner, f->inner, strdup(""));

    if (work(f->patient, job) == ERR_OK)
        job_free(job);
    free(f);
}

static void run_size(struct job *job)
{
    job->err = job->disk->ops->size(job->file, &job->number);
}

static enum err patient_size(struct disk_file *file, uint64_t *size)
{
    struct patient_file *f = file_of(file);
    struct job *job = job_new(run_size, f->patient->inner, f->inner, strdup(""));
    enum err err = work(f->patient, job);

    if (err != ERR_OK)
        return err;
    err = job->err;
    *size = job->number;
    job_free(job);
    return err;
}

static void run_read(struct job *job)
{
    job->err =
        job->disk->ops->read(job->file, job->number, job->bytes, job->len, &job->got);
}

static enum err patient_read(struct disk_file *file, uint64_t offset, void *to,
                             size_t len, size_t *got)
{
    struct patient_file *f = file_of(file);
    struct job *job = job_new(run_read, f->patient->inner, f->inner, malloc(len + 1));
    enum err err;

    *got = 0;
    if (job != NULL) {
        job->number = offset;
        job->len = len;
    }
    err = work(f->patient, job);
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

/* Names, one after another, each with its zero byte. An empty one is the last. */
static void add_name(void *arg, const char *name)
{
    struct job *job = arg;
    size_t len = strlen(name) + 1;
    char *bytes = realloc(job->bytes, job->len + len + 1);

    if (bytes == NULL) {
        job->error = ENOMEM;
        return;
    }
    job->bytes = bytes;
    memcpy(bytes + job->len, name, len);
    job->len += len;
    bytes[job->len] = '\0';
}

static void run_list(struct job *job)
{
    job->err = job->disk->ops->list(job->disk, add_name, job);
    if (job->err == ERR_OK && job->error != 0)
        job->err = ERR_MEMORY;
}

static enum err patient_list(struct disk *disk, void (*each)(void *arg, const char *name),
                             void *arg)
{
    struct patient *p = patient_of(disk);
    struct job *job = job_new(run_list, p->inner, NULL, strdup(""));
    enum err err = work(p, job);

    if (err != ERR_OK)
        return err;
    err = job->err;
    for (const char *name = job->bytes; err == ERR_OK && *name != '\0';
         name += strlen(name) + 1)
        each(arg, name);
    job_free(job);
    return err;
}

static const struct disk_ops patient_ops = {
    .open = patient_open,
    .close = patient_close,
    .size = patient_size,
    .read = patient_read,
    .list = patient_list,
};

/* ---- the folder ---- */

static void run_folder(struct job *job)
{
    job->error = access(job->bytes, R_OK | X_OK) == 0 ? 0 : errno;
    if (job->error == 0 && disk_posix_open_read_only(job->bytes, &job->disk) != ERR_OK)
        job->error = EIO;
}

int disk_timeout_open(const char *path, unsigned seconds, struct disk **disk)
{
    struct patient *p = calloc(1, sizeof *p);
    struct job *job = job_new(run_folder, NULL, NULL, strdup(path));
    int error = ENOMEM;

    if (p != NULL && job != NULL) {
        p->seconds = seconds;
        error = do_job(p, job) == ERR_OK ? job->error : ETIMEDOUT;
        if (error == 0)
            p->inner = job->disk;
        if (error != ETIMEDOUT)
            job_free(job);
    } else if (job != NULL) {
        job_free(job);
    }
    if (error != 0) {
        free(p);
        return error;
    }
    p->disk.ops = &patient_ops;
    *disk = &p->disk;
    return 0;
}

bool disk_timeout_hangs(const struct disk *disk)
{
    return ((const struct patient *)disk)->hangs;
}

void disk_timeout_close(struct disk *disk)
{
    struct patient *p = patient_of(disk);

    if (!p->hangs)
        disk_posix_close(p->inner);
    free(p);
}
