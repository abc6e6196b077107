/* server/web/files.h: the files of server/web/assets/, which the build puts into the program (files.cmake). */
#ifndef SERVER_WEB_FILES_H
#define SERVER_WEB_FILES_H
#include <stddef.h>

#define WEB_FILES_PAGE "*" /* instead of the path: the page of any [page NAME] */

struct web_file {
    const char *path; /* in the URL */
    const char *type; /* of its content */
    const unsigned char *bytes;
    size_t len;
};

extern const struct web_file web_files[];
extern const size_t web_files_count;

#endif
