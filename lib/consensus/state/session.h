/*
 * session.h - commands are carried out exactly once and in order, for each handle (Ongaro 2014, section 6.3).
 *
 * A handle opens a session with a SESSION_OPEN entry, whose index is the session's id. Its commands go as COMMANDS
 * entries [session, sequence, floor, [command, ...]]. sequence counts the entries from 1, and floor is the sequence up
 * to which the handle has seen results. When such an entry is applied:
 *
 *     sequence == last + 1      the commands are carried out; their results are kept
 *     sequence <= last          the kept results again; SESSION_STALE below the floor
 *     sequence >  last + 1      SESSION_GAP: nothing is carried out
 *     unknown session           SESSION_EXPIRED: nothing is carried out
 *
 * The table is part of the replicated state and of every snapshot. It grows to SESSIONS_MAX. Then the session that was
 * used longest ago is dropped, in the order of the log, so that every replica drops the same one.
 */
#ifndef GROUPS_SESSION_H
#define GROUPS_SESSION_H

#include "core/base/blob.h"
#include "core/base/table.h"
#include "core/base/error.h"

#define SESSIONS_MAX 4096
#define SESSION_RESULTS_MAX 1024               /* entries whose results are kept */
#define SESSION_RESULTS_SIZE_MAX (256u << 10)  /* bytes of these; the latest is kept whatever its size */

enum session_verdict { SESSION_NEW, SESSION_REPEATED, SESSION_STALE, SESSION_GAP, SESSION_EXPIRED };

struct sessions {
	struct number_table by_id;       /* -> struct client_session * */
};

struct session_command {                 /* decoded head of a COMMANDS entry */
	uint64_t session;
	uint64_t sequence;
	uint64_t floor;
	struct bytes commands;           /* CBOR sequence of byte strings; borrowed */
	uint32_t count;
};

void sessions_fini(struct sessions *sessions);
void sessions_open(struct sessions *sessions, uint64_t index);
/* Expires a session, but only if no entry after the index if_idle_since used it. */
void sessions_expire(struct sessions *sessions, uint64_t session, uint64_t if_idle_since);

/*
 * Judges a COMMANDS entry at `index`. SESSION_NEW: the caller carries out the commands and passes the results to
 * sessions_keep. SESSION_REPEATED: *results are those of the first time, borrowed.
 */
enum session_verdict sessions_judge(struct sessions *sessions, uint64_t index, const struct session_command *command,
	struct bytes *results);
/* Notes that an entry was carried out. position: users' commands before it. results: kept. */
void sessions_keep(struct sessions *sessions, const struct session_command *command, uint64_t position,
	struct blob *results);

/*
 * What is known of an entry, without applying one. SESSION_NEW: it was not carried out yet. *out is set
 * only for SESSION_REPEATED.
 */
struct session_results {
	struct bytes results;            /* borrowed */
	uint64_t position;               /* users' commands before the entry */
};
enum session_verdict sessions_look(const struct sessions *sessions, uint64_t session, uint64_t sequence,
	struct session_results *out);
/* Sequence of the newest entry that was carried out; 0: none, or no such session. */
uint64_t sessions_last(const struct sessions *sessions, uint64_t session);
/* Index of the newest entry that named the session; 0: there is no such session. */
uint64_t sessions_used(const struct sessions *sessions, uint64_t session);
/* Bytes of the results that the session in this slot of by_id retains. */
size_t sessions_size_at(const struct sessions *sessions, size_t slot);

/* The encoding is canonical: equal tables give equal bytes. ERROR_MALFORMED: the table is left empty. */
void sessions_encode(const struct sessions *sessions, struct buffer *out);
MUST_CHECK enum error sessions_decode(struct bytes encoded, struct sessions *out);

/* Encodes what comes before `size` bytes of commands. command->commands is not used. */
#define SESSION_COMMAND_HEAD_MAX 48
void session_command_encode_head(const struct session_command *command, size_t size, struct buffer *out);
/* OK: every one of `count` commands can be taken from `commands` by session_command_next. */
MUST_CHECK enum error session_command_decode(struct bytes payload, struct session_command *out);
/* Takes the first byte string off *rest. false: there is none. Results of an entry have the same form. */
bool session_command_next(struct bytes *rest, struct bytes *command);

#endif
