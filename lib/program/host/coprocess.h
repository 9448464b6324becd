/*
 * coprocess.h - a command that is the replicated state machine of a group: lines to its stdin, lines from its stdout.
 *
 *     to it      apply TAB INDEX TAB TERM TAB DATA      query TAB ID TAB DATA
 *                snapshot TAB ID                        restore TAB LEN LF <LEN bytes>
 *     from it    ok TAB ID TAB RESULT                   err TAB ID TAB TEXT
 *                snap TAB ID TAB LEN LF <LEN bytes>
 *
 * DATA, RESULT and TEXT are escaped: \\ \t \n \r \0. <bytes> are not escaped, and no newline follows them. The ID of
 * an apply is its INDEX. The ID of a query begins with q. The ID of a snapshot is s and the index up to which
 * everything was applied.
 */
#ifndef GROUP_COPROCESS_H
#define GROUP_COPROCESS_H

#include "core/base/bytes.h"
#include "core/base/error.h"

struct uv_loop_s;
struct coprocess;
struct log_parts;

/* ERROR_SYSTEM: nothing runs, errno says why. */
MUST_CHECK enum error coprocess_start(struct uv_loop_s *loop, char *const *argv, struct coprocess **out);
/*
 * Closes the command's stdin and sends it SIGTERM; kills it if it does not end soon. The loop must run once more.
 * NULL is fine.
 */
void coprocess_free(struct coprocess *coprocess);

void coprocess_apply(struct coprocess *coprocess, uint64_t index, uint64_t term, struct bytes data);
void coprocess_query(struct coprocess *coprocess, uint64_t id, struct bytes data);
void coprocess_snapshot(struct coprocess *coprocess, uint64_t index);
/* Replaces the command's state with `size` bytes, which the following parts must add up to. */
void coprocess_restore(struct coprocess *coprocess, size_t size);
void coprocess_restore_part(struct coprocess *coprocess, struct bytes part);
size_t coprocess_pending(const struct coprocess *coprocess);    /* bytes that the command has not read yet */
size_t coprocess_memory(const struct coprocess *coprocess);     /* bytes of its buffers that are not blobs */
/* A snapshot is skipped if it has more than size_max bytes, or if more than `room` bytes of it are still to come. */
void coprocess_limit_snapshot(struct coprocess *coprocess, uint64_t size_max, uint64_t room);

struct coprocess_reply {
	enum { REPLY_APPLY, REPLY_QUERY, REPLY_SNAPSHOT } to;
	bool ok;
	uint64_t id;
	struct bytes text;               /* unescaped; borrowed until the next call */
	struct log_parts *snapshot;      /* REPLY_SNAPSHOT, if ok: taken by the caller; NULL: it was too large */
};
/* Moves data both ways, then returns the next reply. false: there is none for now, or never again: see has_ended. */
bool coprocess_next(struct coprocess *coprocess, struct coprocess_reply *out);
/* After coprocess_next returned false: true if there is more to read, but others should have their turn first. */
bool coprocess_goes_on(struct coprocess *coprocess);
/* The command sent a line over 4 MiB or a snapshot over LOG_BASE_MAX bytes, and cannot be understood any more. */
bool coprocess_is_broken(const struct coprocess *coprocess);
bool coprocess_has_ended(const struct coprocess *coprocess, int *status);
void coprocess_signal(struct coprocess *coprocess, int signal_number);

/* The inverse of text_unescape. */
void coprocess_escape(struct bytes data, struct buffer *out);

#endif
