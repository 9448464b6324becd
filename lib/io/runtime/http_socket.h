/*
 * http_socket.h - the sockets of http_server.h: listening, and closing without a reset.
 */
#ifndef RUNTIME_HTTP_SOCKET_H
#define RUNTIME_HTTP_SOCKET_H

#include "core/base/address.h"
#include "core/base/list.h"

struct uv_loop_s;

/* These return a non-blocking descriptor, or -1 with errno set. */
int http_socket_listen_tcp(struct address at);
int http_socket_listen_unix(const char *path);

/*
 * Closing a socket with unread input resets it, and a client that is still sending then misses the response (RFC 9112 section
 * 9.6). This keeps a duplicate of `fd` in the list for a few seconds, and discards its input. The list has a limit.
 */
void http_socket_linger(struct uv_loop_s *loop, struct list *lingering, int fd);
void http_socket_close_all(struct list *lingering); /* the loop must run once more */

#endif
