/*
 * handle.h - the proposing side of a session: everything that a member's users propose goes through one handle.
 *
 *      propose --> [ batch being filled ] --> [ batches in flight, each one entry with a sequence ] --> outcomes
 *
 * What arrives while entries are in flight becomes the next entry. An entry that was sent is sent again, with the same
 * sequence, until this member's own replica has applied it: to the next leader, after a refusal, after a gap, or after
 * a long silence. The handle sees every entry applied. So it knows of each command whether it was carried out, unless
 * a snapshot skipped the entries and no longer has the session.
 */
#ifndef GROUPS_HANDLE_H
#define GROUPS_HANDLE_H

#include "core/base/list.h"
#include "core/base/queue.h"
#include "core/base/time.h"
#include "consensus/state/replica.h"

#define HANDLE_COMMANDS_MAX 65536          /* commands outstanding */
#define HANDLE_SIZE_MAX (8u << 20)         /* their bytes; above either limit there is no room */
#define HANDLE_BATCH_SIZE (1u << 20)       /* bytes in one entry; a larger command goes alone */
#define HANDLE_BATCH_COMMANDS 1024
#define HANDLE_FLIGHT_SMALL 2              /* so many entries may be in flight, however small; */
#define HANDLE_FLIGHT_MAX 32               /* so many if they are at least this large: */
#define HANDLE_LARGE_SIZE (64u << 10)
#define HANDLE_LARGE_COMMANDS 512

struct handle_outcome {
	uint64_t ticket;
	enum error reason;               /* OK; NOT_LEADER, FROZEN, OLDER_MEMBER: certainly not done; INDETERMINATE */
	uint64_t position;               /* OK */
	struct blob *result;             /* OK; NULL: empty. Taken by the caller */
};

struct handle {
	uint64_t nonce;                  /* tells our SESSION_OPEN from those of others */
	msec retry;                      /* how long to wait for an entry in flight before it is sent again */
	uint64_t session;                /* 0: none */
	bool opening;                    /* SESSION_OPEN was sent */
	uint64_t sequence;               /* of the latest entry */
	struct list batches;             /* struct command_batch, oldest first: those in flight, then those being filled */
	size_t flight;                   /* in flight */
	size_t commands;                 /* outstanding */
	size_t size;
	msec again_at;                   /* when everything in flight is sent again; MSEC_NEVER */
	bool was_full;
	bool starts_batch;               /* the next command goes into a new batch */
	struct queue outcomes;           /* struct handle_outcome */
};

void handle_init(struct handle *handle, uint64_t nonce, msec retry);
void handle_fini(struct handle *handle);

bool handle_has_room(const struct handle *handle);
/* Keeps the next `count` commands, of `size` encoded bytes in all, in one batch. false: there is no room for all of them. */
bool handle_begin_unit(struct handle *handle, size_t count, size_t size);
/* Call this only if there is room. ticket: never 0. */
void handle_propose(struct handle *handle, msec now, uint64_t ticket, struct bytes command);
/*
 * The commands with this ticket were right only as long as we led. Where a log does not have them yet, zeros take their place, which no
 * state carries out.
 */
void handle_void(struct handle *handle, uint64_t ticket);
/*
 * Voids the commands for which `matches` returns true. Their outcome is ERROR_OLDER_MEMBER, unless a copy that was sent
 * earlier is applied.
 */
void handle_withhold(struct handle *handle, bool (*matches)(const void *context, struct bytes command), const void *context);
/* What to send to the leader now, in order. payload is taken by the caller. false: nothing. */
struct sending {
	enum entry_kind kind;
	uint32_t commands;
	struct blob *payload;
};
bool handle_next(struct handle *handle, msec now, struct sending *out);
size_t handle_sent_size(const struct handle *handle);   /* bytes of the commands that the present leader was sent */
size_t handle_next_size(const struct handle *handle);   /* those of the batch that handle_next would send; 0: none */
/* Sends everything in flight again: at once, or at `at` if that is not due earlier. */
void handle_again(struct handle *handle);
void handle_again_at(struct handle *handle, msec at);
void handle_tick(struct handle *handle, msec now);
msec handle_deadline(const struct handle *handle);

/* A SESSION_OPEN entry was applied at index. */
void handle_opened(struct handle *handle, uint64_t index, struct bytes payload);
/* A COMMANDS entry was applied. position: users' commands before it. */
void handle_applied(struct handle *handle, msec now, const struct applied *applied, uint64_t position);
/* An entry opened or expired sessions. Checks whether ours is still there. */
void handle_sessions_changed(struct handle *handle, const struct sessions *sessions);
/* The tickets of an entry that is about to be handed to handle_applied; NULL: not ours, or not NEW. */
const uint64_t *handle_tickets(const struct handle *handle, const struct applied *applied);
/* Whether this command of such an entry was voided by handle_withhold. number: from 0. */
bool handle_was_withheld(const struct handle *handle, size_t number, struct bytes command);
/* A snapshot replaced the state of the replica. */
void handle_restored(struct handle *handle, const struct sessions *sessions);
/* This history is over. is_complete: we have applied all of it, so what is in flight was certainly not carried out. */
void handle_reborn(struct handle *handle, bool is_complete);
/* Fails all unsent commands if the oldest arrived before `before`. A newer one must not be applied without its predecessor. */
void handle_refuse(struct handle *handle, msec before, enum error reason);
/* When the oldest command that was never sent arrived; MSEC_NEVER: there is none. */
msec handle_waiting_since(const struct handle *handle);

bool handle_next_outcome(struct handle *handle, struct handle_outcome *out);
/* true once after there was no room, as soon as there is some again. */
bool handle_told_room(struct handle *handle);
void handle_check(const struct handle *handle);

#endif
