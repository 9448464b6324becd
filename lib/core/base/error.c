/*
 * error.c - names, texts and close codes of errors, in one table.
 *
 * Every text completes "peer X ...", and every caller puts the peer before it.
 * Close codes below 1000 concern the whole connection, 1xxxx streams, 3xxxx groups.
 */
#include "core/base/error.h"

#include "core/base/check.h"

#include <stddef.h>

enum {
	CLOSE_SUCCESS = 200,
	CLOSE_UNEXPECTED = 103,
};

struct error_row {
	const char *name;
	const char *text;
	uint16_t close_code;   /* 0: never sent to a peer */
};

static const struct error_row rows[ERROR_COUNT] = {
	[OK] = {"ok", "is fine", CLOSE_SUCCESS},
	[ERROR_GRACEFUL] = {"graceful", "shut down cleanly", 204},
	[ERROR_OLDER_RELEASE] = {"older-release",
		"runs an older, incompatible version: upgrade 0.7 or earlier through 0.8, or stop all nodes once; see mosaik-upgrade(7)", 100},
	[ERROR_DIFFERENT_NETWORK] = {"different-network", "is in another network", 101},
	[ERROR_CANCELLED] = {"cancelled", "cancelled the connection", 102},
	[ERROR_UNEXPECTED_CLOSE] = {"unexpected-close", "closed without a reason", CLOSE_UNEXPECTED},
	[ERROR_NEWER_RELEASE] = {"newer-release", "runs a newer, incompatible version", 104},
	[ERROR_MALFORMED] = {"malformed", "sent a malformed message", 400},
	[ERROR_UNKNOWN_PEER] = {"unknown-peer", "did not send its catalog entry", 401},
	[ERROR_PEER_UNCERTIFIED] = {"peer-uncertified", "has no host certificate from a CA that this host trusts", 402},
	[ERROR_NO_CERTIFICATE] = {"no-certificate", "requires a host certificate from its CA", 0},
	[ERROR_PEER_REVOKED] = {"peer-revoked", "has a revoked host certificate", 403},
	[ERROR_REVOKED] = {"revoked", "says that this host's certificate is revoked", 0},
	[ERROR_BAD_CERTIFICATE] = {"bad-certificate", "failed the check of host certificates", 405},
	[ERROR_NO_PERMISSION] = {"no-permission", "refused the request for lack of a permission", 406},
	[ERROR_FRAME_TOO_LARGE] = {"frame-too-large", "sent a message above the size limit", 413},
	[ERROR_RATE_LIMITED] = {"rate-limited", "exceeded the rate limit", 429},
	[ERROR_NOT_ALLOWED] = {"not-allowed", "is not allowed to do that", 10403},
	[ERROR_STREAM_NOT_FOUND] = {"stream-not-found", "does not have that stream", 10404},
	[ERROR_TOO_SLOW] = {"too-slow", "read too slowly and was dropped", 10413},
	[ERROR_NO_CAPACITY] = {"no-capacity", "has reached its limit of connections, clients or consumers", 10509},
	[ERROR_BOND_HANDSHAKE] = {"bond-handshake", "sent an invalid group handshake", 30400},
	[ERROR_BOND_NOT_ALLOWED] = {"bond-not-allowed", "refused this node access to the group", 30403},
	[ERROR_GROUP_NOT_FOUND] = {"group-not-found", "is not in that group", 30404},
	[ERROR_BOND_PROOF] = {"bond-proof", "has a different group key", 30405},
	[ERROR_BOND_TIMEOUT] = {"bond-timeout", "did not prove the group's key in time", 30408},
	[ERROR_CONFLICT] = {"conflict", "is in a history that does not serve clients", 30409},
	[ERROR_ALREADY_BONDED] = {"already-bonded", "is already connected to this member", 30429},
	[ERROR_INVALID_ALPN] = {"invalid-alpn", "does not support this protocol", 0},
	[ERROR_WRONG_PEER] = {"wrong-peer", "answered with an unexpected peer id", 0},
	[ERROR_HANDSHAKE] = {"handshake", "failed the handshake", 0},
	[ERROR_NO_ANSWER] = {"no-answer", "does not answer", 0},
	[ERROR_REFUSED] = {"refused", "is not listening on that port", 0},
	[ERROR_UNREACHABLE] = {"unreachable", "cannot be reached at any known address", 0},
	[ERROR_IDLE] = {"idle", "stopped responding", 0},
	[ERROR_READER_STOPPED] = {"reader-stopped", "was stopped before it finished reading", 0},
	[ERROR_READER_FAILED] = {"reader-failed", "failed before it processed all records", 0},
	[ERROR_NEAR_HEX] = {"near-hex", "gave a mistyped id: an id is 64 hex digits", 0},
	[ERROR_BAD_TEXT] = {"bad-text", "gave input of an unexpected form", 0},
	[ERROR_BAD_SIGNATURE] = {"bad-signature", "sent a signature that does not match", 0},
	[ERROR_BAD_KEY] = {"bad-key", "has no usable Ed25519 key", 0},
	[ERROR_STALE] = {"stale", "has outdated data", 0},
	[ERROR_FULL] = {"full", "would exceed a limit", 0},
	[ERROR_SYSTEM] = {"system", "had a system call fail", 0},
	[ERROR_NOT_LEADER] = {"no-leader", "has no leader for the request", 30503},
	[ERROR_BUSY] = {"busy", "has too many requests in flight", 0},
	[ERROR_FROZEN] = {"frozen", "does not serve clients while the group has two histories", 0},
	[ERROR_TIMEOUT] = {"timeout", "did not answer before the deadline", 0},
	[ERROR_INDETERMINATE] = {"indeterminate", "may or may not have applied the write", 0},
	[ERROR_OLDER_MEMBER] = {"older-member", "is in a group with a member of an older version, which does not support that command", 0},
};

static const struct error_row *row_of(enum error error)
{
	const struct error_row *row;

	ASSERT((unsigned)error < ERROR_COUNT);
	row = &rows[error];
	ASSERT(row->name != NULL && row->text != NULL);
	return row;
}

const char *error_name(enum error error)
{
	return row_of(error)->name;
}

const char *error_text(enum error error)
{
	return row_of(error)->text;
}

uint64_t error_close_code(enum error error)
{
	uint64_t code = row_of(error)->close_code;

	return code != 0 ? code : CLOSE_UNEXPECTED;
}

/* What one side finds older, the other finds newer. What one side says about its peer, the other hears about itself. */
static enum error seen_from_here(enum error error)
{
	if (error == ERROR_PEER_UNCERTIFIED)
		return ERROR_NO_CERTIFICATE;
	if (error == ERROR_PEER_REVOKED)
		return ERROR_REVOKED;
	if (error == ERROR_OLDER_RELEASE)
		return ERROR_NEWER_RELEASE;
	return error == ERROR_NEWER_RELEASE ? ERROR_OLDER_RELEASE : error;
}

enum error error_from_close_code(uint64_t code)
{
	for (size_t i = 0; i < ERROR_COUNT; i++) {
		/* Without the first test, a peer's code 0 would match the errors that are never sent. */
		if (code != 0 && rows[i].close_code == code)
			return seen_from_here((enum error)i);
	}
	return ERROR_UNEXPECTED_CLOSE;
}
