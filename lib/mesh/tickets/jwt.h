/*
 * jwt.h - JSON Web Tokens (RFC 7519) in the compact form of signed ones (RFC 7515 section 7.1). A rule says beforehand by
 * which key and algorithm they are signed: nothing in a token chooses how it is verified.
 *
 *     base64url(header) . base64url(claims) . base64url(signature)        at most ENTRY_TICKET_MAX bytes
 *
 * The header's "alg" has to be the rule's, and "crit" must be absent; "kid", "jwk", "jku", "x5c" and the like are never read.
 * Of the claims, "exp" has to be there, and "sub" has to be the peer's id (64 lower-case hex digits): a ticket is public, and
 * only "sub" keeps others from using it. "iss", "aud" and "nbf" count as the RFC says; others are the issuer's own business.
 */
#ifndef TICKETS_JWT_H
#define TICKETS_JWT_H

#include "core/base/p256.h"
#include "core/base/rsa.h"
#include "core/base/time.h"
#include "core/wire/limits.h"

#define JWT_SECRET_MIN 32          /* RFC 7518 section 3.2: no shorter than the hash */
#define JWT_SECRET_MAX 1024

enum jwt_algorithm { JWT_EDDSA, JWT_ES256, JWT_HS256, JWT_RS256 };   /* EdDSA: RFC 8037, with Ed25519 only; or named so (RFC 9864) */

struct jwt_rule {
	enum jwt_algorithm algorithm;
	struct id key;                 /* EDDSA: the issuer's public key */
	struct p256_point point;       /* ES256: the same */
	struct rsa_key rsa;            /* RS256: the same */
	struct bytes secret;           /* HS256, borrowed: JWT_SECRET_MIN to _MAX bytes */
	const char *issuer;            /* borrowed; NULL: any */
	const char *audience;          /* borrowed; NULL: any */
	msec leeway;                   /* for clocks that differ: a token is valid this much earlier and later */
};

/* What is wrong with a ticket; the higher the value, the closer it came to being accepted. Zero: there is none. */
enum jwt_fault {
	JWT_ABSENT,
	JWT_MALFORMED,
	JWT_OTHER_ALGORITHM,           /* than the rule's, or one that needs an extension */
	JWT_BAD_SIGNATURE,             /* by another key, or changed */
	JWT_OTHER_SUBJECT,
	JWT_OTHER_ISSUER,
	JWT_OTHER_AUDIENCE,
	JWT_BAD_TIMES,                 /* no "exp", or times that are no numbers of seconds from 0 to 2^53 */
	JWT_EARLY,
	JWT_EXPIRED,
	JWT_REJECTED,                  /* by a validator. Only peers with SKILL_TICKETS know this value and the next */
	JWT_UNVALIDATED,               /* the validator failed, or is still running */
	JWT_FINE
};

const char *jwt_fault_text(enum jwt_fault fault);   /* completes "its ticket ..." */

/* Wall clock: valid while from <= wall < until. */
struct jwt_span {
	msec from, until;
};

/*
 * Checks everything but the clock, so the result never changes for one token, rule and subject. JWT_FINE, with *span set;
 * or what is wrong, with *span untouched.
 */
enum jwt_fault jwt_check(const struct jwt_rule *rule, struct bytes token, const struct id *subject, struct jwt_span *span);

/* JWT_FINE, JWT_EARLY or JWT_EXPIRED. */
enum jwt_fault jwt_span_at(const struct jwt_span *span, msec wall);

/* Does it have the form of a signed JWT, so that it is worth presenting? Nothing is verified. */
bool jwt_is_shaped(struct bytes token);

/* Is its signature shorter than its algorithm requires, as in a file that is half written? */
bool jwt_is_cut_off(struct bytes token);

/* Does it claim to be this peer's? Nothing is verified. */
bool jwt_names(struct bytes token, const struct id *subject);

/* Appends the token. claims: the JSON text of an object. */
void jwt_sign(const struct keypair *issuer, struct bytes claims, struct buffer *out);

/*
 * Reads the lifetime that a token claims, without a key. Returns JWT_FINE, JWT_EARLY, JWT_EXPIRED, or JWT_BAD_TIMES if there are no
 * usable times. Never admit a peer by it.
 */
enum jwt_fault jwt_claimed_at(struct bytes token, msec wall);

#endif
