/* server/web/embedded_files.h: The static files in server/web/assets/, which files.cmake embeds in
 * the executable. */
#ifndef SERVER_WEB_EMBEDDED_FILES_H
#define SERVER_WEB_EMBEDDED_FILES_H
#include <stddef.h>

/* placeholder path of the HTML file served for every [page NAME] */
#define WEB_FILES_PAGE "*"

struct web_file {
    const char *path; /* URL path */
    const char *type; /* Content-Type */
    const unsigned char *bytes;
    size_t len;
};

extern const struct web_file web_files[];
extern const size_t web_files_count;

#endif
