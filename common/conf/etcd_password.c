/* common/conf/etcd_password.c: Reads the etcd password from the file named by
 * password-file. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/conf/conf.h"
#include "common/text/lenient_conf_lexer.h"

struct password_reader {
    const char *path; /* path of tally.conf, for error messages */
    const struct conf_etcd *etcd;
    struct conf_error *error;
    char *password;
};

/* Clears the password, sets an error message of the form "cause: remedy", and returns
 * `err`. */
static enum err refuse(const struct password_reader *r, enum err err, const char *cause,
                       const char *remedy)
{
    r->password[0] = '\0';
    conf_error_set(r->error, r->path, r->etcd->password_line,
                   "password-file = %s: %s: %s", r->etcd->password_file, cause, remedy);
    return err;
}

static enum err refuse_errno(const struct password_reader *r, int error)
{
    if (error == ENOENT)
        return refuse(r, ERR_NOT_FOUND, "no such file",
                      "create it with the etcd user's password");
    if (error == EACCES)
        return refuse(r, ERR_IO, "this process cannot read it",
                      "chown it to the user set in [node]; only that user and root "
                      "can check it");
    return refuse(r, ERR_IO, strerror(error), "it must be readable");
}

static int open_file(const char *path)
{
    /* O_NONBLOCK keeps open() from blocking on a FIFO that has no writer. */
    return open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
}

/* Checks that the node's user can read the password file, since this process may be root.
 * A nonexistent user is not reported here; tallyd does that at startup. */
static enum err check_reader(const struct password_reader *r)
{
    char cause[96];

    if (!conf_is_closed_to(r->etcd->reader, r->etcd->password_file, O_RDONLY))
        return ERR_OK;
    snprintf(cause, sizeof cause, "user %s cannot read it", r->etcd->reader);
    return refuse(r, ERR_IO, cause,
                  "chown it to that user, and keep it in a directory that the user "
                  "can access");
}

static enum err check_file(const struct password_reader *r, int fd)
{
    struct stat st;

    if (fstat(fd, &st) != 0)
        return refuse_errno(r, errno);
    if (!S_ISREG(st.st_mode))
        return refuse(r, ERR_MALFORMED, "not a regular file",
                      "expected a file whose first line is the password");
    if ((st.st_mode & (S_IROTH | S_IWOTH)) != 0)
        return refuse(r, ERR_REFUSED, "it is world-readable or world-writable",
                      "run chmod o= on it");
    return check_reader(r);
}

/* Reads the password. Only the line ending is stripped, because a password may end in a
 * space. */
static enum err read_password(const struct password_reader *r, int fd)
{
    static const char bom[] = "\xef\xbb\xbf"; /* UTF-8 byte order mark */
    /* The 7 extra bytes hold the byte order mark, "\r\n", one byte to detect a second
     * line, and a NUL. */
    char text[CONF_PASSWORD_MAX + 7];
    ssize_t got = read(fd, text, sizeof text - 1);
    size_t len, next;
    enum err err = ERR_OK;

    if (got < 0)
        return refuse_errno(r, errno);
    if (lenient_is_utf16(text, (size_t)got))
        return refuse(r, ERR_MALFORMED, "it is UTF-16", "save it as UTF-8");
    if (got >= 3 && memcmp(text, bom, 3) == 0) {
        got -= 3;
        memmove(text, text + 3, (size_t)got);
    }
    text[got] = '\0';
    len = strcspn(text, "\n");
    next = len + 1;
    if (len > 0 && text[len] == '\n' && text[len - 1] == '\r')
        len--;
    if (len == 0)
        err = refuse(r, ERR_MALFORMED, "its first line is empty",
                     "put the etcd user's password there");
    else if (len > CONF_PASSWORD_MAX)
        err = refuse(r, ERR_TOO_LONG, "its first line is too long",
                     "expected a password of at most 255 bytes");
    else if (next < (size_t)got)
        err = refuse(r, ERR_MALFORMED, "it has several lines",
                     "it must contain only the etcd user's password");
    else
        memcpy(r->password, text, len);
    r->password[err == ERR_OK ? len : 0] = '\0';
    explicit_bzero(text, sizeof text);
    return err;
}

enum err conf_etcd_password(const char *path, const struct conf_etcd *etcd,
                            char password[CONF_PASSWORD_MAX + 1],
                            struct conf_error *error)
{
    const struct password_reader r = {path, etcd, error, password};
    enum err err;
    int fd;

    password[0] = '\0';
    if (etcd->endpoint_count == 0 || etcd->password_file[0] == '\0')
        return ERR_OK;
    fd = open_file(etcd->password_file);
    if (fd < 0)
        return refuse_errno(&r, errno);
    err = check_file(&r, fd);
    if (err == ERR_OK)
        err = read_password(&r, fd);
    close(fd);
    return err;
}
