/*
 * log_origins.h - which session, and which member, proposed each command of a plain log.
 *
 * A member notes this while it applies entries. The notes are not replicated, hashed or stored, so a member has none for
 * commands and sessions that it got from a snapshot.
 *
 * The payload of a SESSION_OPEN entry is a 64-bit nonce that only its author compares. As a CBOR byte string, it starts with
 * LOG_PROPOSER_SIZE bytes of the author's peer id. Version 0.2 writes a CBOR number, which is entirely random.
 */
#ifndef REPLICA_LOG_ORIGINS_H
#define REPLICA_LOG_ORIGINS_H

#include "consensus/state/state.h"

#define LOG_PROPOSER_SIZE 3 /* bytes; leaves 40 random bits to tell the sessions of one peer apart */
/* Flipped in the nonce of the sessions that a member opens for clients. They have one origin with the member's own session. */
#define LOG_NONCE_FOR_CLIENTS (UINT64_C(1) << 39)

struct log_origin {
	uint64_t session; /* the Raft index at which the first session with its nonce was opened; 0: unknown */
	bool has_proposer;
	uint8_t proposer[LOG_PROPOSER_SIZE];
};

struct log_origin_list { /* sorted by key */
	struct log_origin_note *note;
	size_t count, capacity;
};

/* Zero-initialised is empty. */
struct log_origins {
	struct log_origin_list sessions; /* the newest, by session */
	struct log_origin_list runs;     /* consecutive commands of one session, by first position */
};

uint64_t log_origins_nonce(const struct id *peer, uint64_t random);
void log_origins_encode_nonce(uint64_t nonce, struct buffer *out);

void log_origins_fini(struct log_origins *origins); /* leaves it empty */
/* Call these two in the order of the log. position: of the first command of the entry. */
void log_origins_note_session(struct log_origins *origins, uint64_t session, struct bytes payload);
void log_origins_note_commands(struct log_origins *origins, uint64_t position, uint64_t session);
void log_origins_drop(struct log_origins *origins, uint64_t position); /* commands up to here are no longer listed */
size_t log_origins_size(const struct log_origins *origins); /* bytes of memory */
struct log_origin log_origins_find(const struct log_origins *origins, uint64_t position);

/* The notes of a state for which log_state_is holds; borrowed. */
struct log_origins *log_state_origins(const struct state *state);

/* A command with its origin, as sent to clients: [session, proposer, command]. *command is borrowed from `encoded`. */
void log_origin_encode(const struct log_origin *origin, struct bytes command, struct buffer *out);
MUST_CHECK enum error log_origin_decode(struct bytes encoded, struct log_origin *origin, struct bytes *command);

#endif
