/*
 * error.h - every operating error of the library: what went wrong with a peer, the network, a limit or a disk.
 *
 * Bugs are ASSERTs (check.h); a user's mistakes are exit codes (program/options/exit.h). An error that is sent to a peer has
 * a close code: the application code of CONNECTION_CLOSE or RESET_STREAM (RFC 9000 section 20.2).
 */
#ifndef BASE_ERROR_H
#define BASE_ERROR_H

#include <stdbool.h>
#include <stdint.h>

#define MUST_CHECK __attribute__((warn_unused_result))

enum error {
	OK = 0,

	/* sent to the peer as a close code */
	ERROR_GRACEFUL,            /* 204 the peer leaves in good order */
	ERROR_OLDER_RELEASE,       /* 100 the peer speaks only versions of the protocols that we no longer speak */
	ERROR_DIFFERENT_NETWORK,   /* 101 the network proof does not match */
	ERROR_CANCELLED,           /* 102 the link is no longer wanted */
	ERROR_UNEXPECTED_CLOSE,    /* 103 */
	ERROR_NEWER_RELEASE,       /* 104 the peer no longer speaks any version that we speak */
	ERROR_MALFORMED,           /* 400 ProtocolViolation: bytes that no honest peer sends */
	ERROR_UNKNOWN_PEER,        /* 401 the peer presented no entry where one is needed */
	ERROR_PEER_UNCERTIFIED,    /* 402 we refuse a peer without a host certificate */
	ERROR_NO_CERTIFICATE,      /*     the same code received: the peer refuses us for that reason */
	ERROR_PEER_REVOKED,        /* 403 we refuse a peer whose host certificate is revoked */
	ERROR_REVOKED,             /*     the same code received */
	ERROR_BAD_CERTIFICATE,     /* 405 a host certificate, policy or proof is forged */
	ERROR_NO_PERMISSION,       /* 406 a host certificate lacks the permission */
	ERROR_FRAME_TOO_LARGE,     /* 413 */
	ERROR_RATE_LIMITED,        /* 429 */
	ERROR_NOT_ALLOWED,         /* 10403 */
	ERROR_STREAM_NOT_FOUND,    /* 10404 */
	ERROR_TOO_SLOW,            /* 10413 */
	ERROR_NO_CAPACITY,         /* 10509 */
	ERROR_BOND_HANDSHAKE,      /* 30400 */
	ERROR_BOND_NOT_ALLOWED,    /* 30403 */
	ERROR_GROUP_NOT_FOUND,     /* 30404 */
	ERROR_BOND_PROOF,          /* 30405 the peer has a different group key */
	ERROR_BOND_TIMEOUT,        /* 30408 */
	ERROR_CONFLICT,            /* 30409 the member does not serve clients: another history of its group does */
	ERROR_ALREADY_BONDED,      /* 30429 */

	/* reported locally, never sent to a peer */
	ERROR_INVALID_ALPN,        /* TLS found no protocol in common */
	ERROR_WRONG_PEER,          /* the key is not the one that was dialled */
	ERROR_HANDSHAKE,           /* TLS or QUIC handshake failed */
	ERROR_NO_ANSWER,           /* handshake deadline passed */
	ERROR_REFUSED,             /* nobody listens on that port */
	ERROR_UNREACHABLE,         /* no address to dial, or no route */
	ERROR_IDLE,                /* silence for longer than the idle timeout */
	ERROR_READER_FAILED,       /* it said that it could not use what it was sent */
	ERROR_READER_STOPPED,      /* it said that it was stopped before it had enough */
	ERROR_NEAR_HEX,            /* looks like a mistyped 64-digit id */
	ERROR_BAD_TEXT,            /* not of the expected form */
	ERROR_BAD_SIGNATURE,
	ERROR_BAD_KEY,             /* not a usable Ed25519 key */
	ERROR_STALE,               /* older than what is known */
	ERROR_FULL,                /* a bound of wire/limits.h is reached */
	ERROR_SYSTEM,              /* a system call failed; errno says why */

	/* outcomes of requests to a group */
	ERROR_NOT_LEADER,          /* no leader can do it; certainly not done. Also close code 30503 */
	ERROR_BUSY,                /* too many requests in flight; certainly not done */
	ERROR_FROZEN,              /* two histories of the group met and this one waits; certainly not done */
	ERROR_TIMEOUT,             /* a read missed its deadline; nothing was changed */
	ERROR_INDETERMINATE,       /* a write that may or may not have been done */
	ERROR_OLDER_MEMBER,        /* not every member of the group knows such a command; certainly not done */
	ERROR_COUNT
};

const char *error_name(enum error error);   /* "different-network": for `error[...]` and the log */
const char *error_text(enum error error);   /* "is in another network": words for a person */

/* Is it that two releases have no version of the protocols in common? */
static inline bool error_is_of_release(enum error error)
{
	return error == ERROR_OLDER_RELEASE || error == ERROR_NEWER_RELEASE;
}

/* Did we refuse the peer's host certificate, or its lack of one? */
static inline bool error_refuses_peer(enum error error)
{
	return error == ERROR_PEER_UNCERTIFIED || error == ERROR_PEER_REVOKED || error == ERROR_BAD_CERTIFICATE;
}

/* Did the peer refuse ours? */
static inline bool error_refuses_us(enum error error)
{
	return error == ERROR_NO_CERTIFICATE || error == ERROR_REVOKED;
}

/* 200 for OK. Errors that have no close code are sent as 103 UnexpectedClose. */
uint64_t error_close_code(enum error error);
/* Unknown codes: ERROR_UNEXPECTED_CLOSE. Whoever says that we are the older release is itself the newer one, and vice versa. */
enum error error_from_close_code(uint64_t code);

#endif
