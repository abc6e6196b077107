/* server/web/security.h: Checks the Host header of a request, and builds the
 * Content-Security-Policy. No I/O. */
#ifndef SERVER_WEB_SECURITY_H
#define SERVER_WEB_SECURITY_H
#include <stdbool.h>

/* Returns true if a request with this Host header (NULL if absent) may be served. This
 * guards a loopback listener against DNS rebinding, where a hostile site points its own
 * name here so that its scripts can read our responses. Such a listener accepts only IP
 * addresses, localhost, and the proxy names in the space-separated list `names`. */
bool web_host_allowed(const char *host, bool on_loopback, const char *names);

enum { WEB_REFUSAL_MAX = 1024, WEB_POLICY_MAX = 512 };

/* Writes the error text for a Host that web_host_allowed() rejected, including the
 * setting that would allow it. */
void web_host_refusal(const char *host, char text[WEB_REFUSAL_MAX]);

/* Writes the Content-Security-Policy. `embed` lists the origins that may show the page in
 * a frame, as in struct conf. If it is "", none may, except for our own origin if
 * allow_self is true. */
void web_security_policy(const char *embed, bool allow_self, char text[WEB_POLICY_MAX]);

#endif
