/*
 * lock_list.h - what a listing of the held locks shows, beyond the replicated state (lock_state.h).
 *
 * The state knows a lock only by a hash, and its holder by a random id. Three conventions add names without a new format:
 *
 *      owner   0xd7 0x48, the first LOCK_HOST_SIZE bytes of the host name padded with zeros, 16 random bytes
 *      label   a LOCK_RELEASE whose name is the lock's 32 bytes followed by a text
 *      note    a LOCK_EXPIRE whose name is the lock's 32 bytes followed by the name in the owner's certificate
 *
 * No lock has such a name, so labels and notes change the content in no version. A server keeps them in memory only. No version
 * accepts LOCK_EXPIRE from a client without `serve`, so such a client cannot choose its note.
 */
#ifndef LOCKS_LOCK_LIST_H
#define LOCKS_LOCK_LIST_H

#include "stores/locks/lock_state.h"
#include "core/wire/cbor.h"

#define LOCK_HOST_SIZE 14

void lock_list_mark_owner(struct id *owner, const char *host);   /* *owner: random */
struct bytes lock_list_host(const struct id *owner);             /* borrowed from *owner; empty: it has no host */
/* Appends the command that labels a lock. Text that does not fit is cut off. */
void lock_list_encode_label(const struct id *lock, const struct id *owner, const char *text, struct buffer *out);
/* Appends the note for a client's command that takes or renews a lock, if the state needs it. name: a valid host name. */
void lock_list_encode_note(const struct state *state, struct bytes command, const char *name, struct buffer *out);

struct lock_listed {
	struct bytes name, label; /* borrowed; the label is empty if it is not known */
	struct id holder;
	uint64_t token;
	uint64_t waiters;
	struct bytes certified; /* the holder's note; borrowed; empty: none */
	uint64_t age; /* msec for which the server has seen this grant, at least 1; 0: unknown */
};

/* The query is [has_notes, true]. Its answer has one item for each held lock. Without has_notes, notes are empty. */
void lock_list_encode_query(bool has_notes, struct buffer *out);
/*
 * The query [0] lists the locks in a grace period instead. In its items, `holder` is the expired holder
 * or zero, `token` is 0, and `age` is the length of the period.
 */
#define LOCK_LIST_GRACE_QUERY bytes_of("\x81\x00", 2)
void lock_list_put(const struct lock_listed *lock, struct buffer *out);
/* Calls `each`, if not NULL, for every lock, unless the answer is malformed (ERROR_MALFORMED). */
MUST_CHECK enum error lock_list_decode(struct bytes answer, void (*each)(void *self, const struct lock_listed *lock),
	void *self);

#endif
