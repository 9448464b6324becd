/*
 * http_server.h - an HTTP/1.1 server on the event loop, for the daemon's metrics and for the gateway.
 *
 * An exchange is one request and its response. The owner may use it from on_head until http_end, even if the client has
 * gone by then. The exception is an exchange that on_head has accepted and whose body never arrives: it ends silently.
 */
#ifndef RUNTIME_HTTP_SERVER_H
#define RUNTIME_HTTP_SERVER_H

#include "core/base/address.h"
#include "core/base/bytes.h"
#include "core/base/error.h"
#include "core/wire/http_head.h"

#define HTTP_BUFFERED_MAX ((size_t)256 << 20) /* bytes in the request bodies of all exchanges; the same for unsent output */
#define HTTP_HELD_MAX ((size_t)64 << 20) /* bytes of one response, for http_hold */

struct uv_loop_s;
struct http_server;
struct http_exchange;

enum http_excess { HTTP_WITHIN_LIMITS, HTTP_BODY_TOO_LARGE, HTTP_BUFFERS_FULL };

struct http_request { /* borrowed during a callback */
	const char *method;
	const char *path; /* not percent-decoded, and without the query */
	struct http_head head; /* with a fault, on_head must end the exchange, and the connection then closes */
	struct http_query query;
	size_t head_size; /* bytes of the request line and the header fields */
	enum http_excess excess; /* the body is discarded unless it is within the limits */
	struct bytes body; /* inflated; empty in on_head */
	struct bytes sent_body; /* not inflated. With gzip, it is empty unless on_head has called http_keep_sent_body */
	void *context; /* context_size bytes for the owner, which start zeroed and last from on_head to on_done */
	bool is_damaged; /* the body is not valid gzip, although its head declares that */
};

struct http_outcome {
	unsigned status; /* 0: the client left before the response began */
	uint64_t bytes; /* of the response's body */
	uint64_t elapsed; /* msec since the head arrived */
	struct address client; /* port 0: the server has a Unix socket */
	bool is_aborted; /* by http_abort, while the client was still there */
};

struct http_server_options {
	struct uv_loop_s *loop;
	struct address at; /* TCP address; port 0: the system picks one */
	const char *path; /* a Unix socket with mode 0600 instead; borrowed until http_server_close; may be NULL */
	unsigned connections_max; /* a further one displaces the oldest that has no accepted exchange */
	unsigned idle_seconds; /* a client that neither sends nor reads what is due for this long is disconnected */
	size_t connection_memory; /* bytes, which must hold the head of a request */
	size_t body_max; /* bytes, both as it is sent and inflated */
	size_t context_size; /* bytes */
	/* Called before the body is read. Unless it ends the exchange, that is accepted, and on_body follows. */
	void (*on_head)(void *self, struct http_exchange *exchange, const struct http_request *request);
	void (*on_body)(void *self, struct http_exchange *exchange, const struct http_request *request);
	/* The response was sent, or the connection has closed. The request has no body any more. May be NULL. */
	void (*on_done)(void *self, const struct http_request *request, const struct http_outcome *outcome);
	void *self;
};

/* Replaces a Unix socket on which no process listens. ERROR_SYSTEM (errno): cannot listen. */
MUST_CHECK enum error http_server_open(const struct http_server_options *options, struct http_server **out);
void http_server_close(struct http_server *server); /* end all exchanges first; the loop must run once more; accepts NULL */
struct address http_server_address(const struct http_server *server); /* of a TCP server, with its actual port */
size_t http_server_exchanges(const struct http_server *server); /* accepted ones whose response is not completely sent */
/* Sends the last responses before http_server_close, without the loop. It may run callbacks. */
void http_server_flush(struct http_server *server);

const char *http_request_header(const struct http_exchange *exchange, const char *name); /* only in callbacks; NULL: absent */
struct address http_client(const struct http_exchange *exchange); /* only in callbacks; as in http_outcome */
void http_keep_sent_body(struct http_exchange *exchange);
/* Until http_end, `wake` is called when the client has gone, and when all output was sent. It must not use the exchange. */
void http_watch(struct http_exchange *exchange, void (*wake)(void *owner), void *owner);
bool http_is_abandoned(const struct http_exchange *exchange); /* the client has closed at least its sending side */
bool http_has_room(const struct http_exchange *exchange); /* false: the owner should write no more until it is woken */

/* HTTP/1.0 has no chunks, so its clients detect a truncation only if the response has a length; see http_hold. */
bool http_has_chunks(const struct http_exchange *exchange);
/* Before http_begin: adds a part of the body, unless that would exceed a limit. http_respond discards these parts. */
MUST_CHECK enum http_excess http_hold(struct http_exchange *exchange, struct bytes data);

/* All arguments are copied. Headers precede http_begin. A response that ends before the loop runs is not chunked. */
void http_add_header(struct http_exchange *exchange, const char *name, const char *value);
void http_begin(struct http_exchange *exchange, unsigned status, const char *content_type);
bool http_has_begun(const struct http_exchange *exchange);
void http_write(struct http_exchange *exchange, struct bytes data);
void http_end(struct http_exchange *exchange);
void http_abort(struct http_exchange *exchange); /* like http_end, but the connection closes instead of the final chunk */
void http_respond(struct http_exchange *exchange, unsigned status, const char *content_type, struct bytes body); /* and ends */

#endif
