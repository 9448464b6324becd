/*
 * handle_text.h - leases and cursors: the strings that carry state from one request or `watch` to the next.
 *
 *      base64url([1, id, number, count, bytes, length unless it is 0, checksum])
 *
 * The checksum also covers the scope. It detects mistakes, and is no protection against forgery.
 */
#ifndef CMD_HANDLE_TEXT_H
#define CMD_HANDLE_TEXT_H

#include "core/base/id.h"
#include "core/base/time.h"

#define HANDLE_DIGEST_SIZE 4 /* bytes of handle_text_digest that a cursor has */

struct api_handle {
	struct id id; /* lease: the holder. Cursor: the history */
	uint64_t number; /* lease: the fencing token. Cursor: the version */
	uint64_t count; /* job: the attempt. Cursor: the changes of that version that were delivered */
	struct bytes bytes; /* job: its key. Lock: the history. Cursor: a digest of the filter. Borrowed */
	msec length; /* of a lease, if its holder has chosen one; otherwise 0 */
};

struct handle_scope {
	unsigned kind; /* an enum collection_kind, or a higher number for a lock */
	const char *name; /* of the store or lock; borrowed */
	bool is_cursor;
};

void handle_text_put(struct handle_scope scope, const struct api_handle *handle, struct buffer *out); /* appends */
/* out->bytes borrows from *storage. Returns false if the text is damaged, or has another scope. */
bool handle_text_read(struct handle_scope scope, struct bytes text, struct buffer *storage, struct api_handle *out);
/* Identifies the selection of changes, on which the count in a cursor depends. filter: a key or prefix, in stored form. */
struct id handle_text_digest(bool is_key, struct bytes filter, bool has_outcomes);

#endif
