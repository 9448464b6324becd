/*
 * jwt.c - see jwt.h. The signature is verified before the claims are read: until then anybody may have written them.
 */
#include "mesh/tickets/jwt.h"

#include "core/base/base64.h"
#include "core/base/check.h"
#include "core/base/crypto.h"
#include "core/base/text.h"
#include "core/wire/json.h"

#include <string.h>

#define SECONDS_MAX (UINT64_C(1) << 53)   /* JSON readers agree on integers up to here; as milliseconds they fit msec */
#define SECOND 1000
#define SCALE_MAX 10000                   /* decimal places: more than a ticket has digits */
#define PART_MAX BASE64URL_DECODED_MAX(ENTRY_TICKET_MAX)

_Static_assert(SECONDS_MAX <= INT64_MAX / SECOND, "the latest time is a time");
_Static_assert(JSON_MEMBERS_MAX >= PART_MAX / 5 && JSON_DEPTH_MAX >= PART_MAX / 2, "only a ticket's size limits its claims");

/* The three parts as they are written in the token. */
struct jwt_parts {
	struct bytes header, claims, signature;
	struct bytes input;        /* the signed text: the first two parts with the dot between them */
};

/* The second name of EdDSA with this curve is that of RFC 9864 section 2.2. */
static const char *const algorithm_names[][2] = {[JWT_EDDSA] = {"EdDSA", "Ed25519"}, [JWT_ES256] = {"ES256", NULL},
	[JWT_HS256] = {"HS256", NULL}, [JWT_RS256] = {"RS256", NULL}};

const char *jwt_fault_text(enum jwt_fault fault)
{
	static const char *const texts[] = {
		[JWT_ABSENT] = "is missing",
		[JWT_MALFORMED] = "is not a JWT",
		[JWT_OTHER_ALGORITHM] = "is signed with another algorithm",
		[JWT_BAD_SIGNATURE] = "is not signed by the issuer's key",
		[JWT_OTHER_SUBJECT] = "is for another peer",
		[JWT_OTHER_ISSUER] = "is from another issuer",
		[JWT_OTHER_AUDIENCE] = "is for another audience",
		[JWT_BAD_TIMES] = "has no valid expiry time",
		[JWT_EARLY] = "is not valid yet",
		[JWT_EXPIRED] = "has expired",
		[JWT_REJECTED] = "was rejected by the validator",
		[JWT_UNVALIDATED] = "could not be validated",
		[JWT_FINE] = "is valid",
	};

	ASSERT((size_t)fault < sizeof(texts) / sizeof(texts[0]));
	return texts[fault];
}

/* false: not three parts. */
static bool split(struct bytes token, struct jwt_parts *out)
{
	struct bytes rest = token;

	if (token.size > ENTRY_TICKET_MAX)
		return false;
	out->header = text_take(&rest, ".");
	if (!text_has(rest, '.'))
		return false;
	out->claims = text_take(&rest, ".");
	out->signature = rest;
	out->input = bytes_of(token.data, token.size - rest.size - 1);
	return !text_has(rest, '.');
}

/* Reads a part that is a JSON object. scratch: PART_MAX bytes that must stay as long as *out is used. */
static bool read_part(struct bytes part, uint8_t *scratch, struct json_object *out)
{
	size_t size;

	return base64url_decode(part, scratch, &size) && json_read(scratch, size, out);
}

static bool is_algorithm(enum jwt_algorithm algorithm, const struct json_value *said)
{
	for (size_t i = 0; i < 2; i++)
		if (algorithm_names[algorithm][i] != NULL && json_is_text(said, bytes_of_text(algorithm_names[algorithm][i])))
			return true;
	return false;
}

static enum jwt_fault check_header(const struct jwt_rule *rule, struct bytes part)
{
	uint8_t scratch[PART_MAX];
	struct json_object header;

	if (!read_part(part, scratch, &header))
		return JWT_MALFORMED;
	/* RFC 7515 section 4.1.11: a reader that does not know an extension must refuse it, and we know none. */
	if (json_find(&header, "crit") != NULL)
		return JWT_OTHER_ALGORITHM;
	if (!is_algorithm(rule->algorithm, json_find(&header, "alg")))
		return JWT_OTHER_ALGORITHM;
	return JWT_FINE;
}

static bool is_signed(const struct jwt_rule *rule, struct bytes input, const uint8_t *byte, size_t size)
{
	struct signature signature;
	struct id code, ours;

	if (rule->algorithm == JWT_RS256)
		return rsa_key_verify(&rule->rsa, input, bytes_of(byte, size));
	if (rule->algorithm == JWT_HS256) {
		ASSERT(rule->secret.size >= JWT_SECRET_MIN);
		if (size != sizeof(code.byte))
			return false;
		memcpy(code.byte, byte, size);
		ours = hmac_sha256(rule->secret, input);
		return id_equal_secret(&ours, &code);
	}
	if (size != sizeof(signature.byte))
		return false;
	memcpy(signature.byte, byte, size);
	if (rule->algorithm == JWT_ES256)
		return p256_verify(&rule->point, input, &signature);
	return crypto_ed25519.verify(&rule->key, input, &signature);
}

static enum jwt_fault check_signature(const struct jwt_rule *rule, const struct jwt_parts *parts)
{
	uint8_t byte[PART_MAX];
	size_t size;

	if (!base64url_decode(parts->signature, byte, &size))
		return JWT_MALFORMED;
	return is_signed(rule, parts->input, byte, size) ? JWT_FINE : JWT_BAD_SIGNATURE;
}

/* RFC 7519 section 4.1.3: one text, or an array of them. */
static bool is_for(const struct json_value *audience, const char *wanted)
{
	struct bytes text = bytes_of_text(wanted);

	return json_is_text(audience, text) || json_array_has(audience, text);
}

/* Reads the exponent of a JSON number; what is beyond SCALE_MAX makes no difference. */
static int read_exponent(const uint8_t *at, const uint8_t *end)
{
	bool is_negative = at < end && *at == '-';
	int exponent = 0;

	for (at += at < end && (*at == '-' || *at == '+'); at < end; at++)
		exponent = exponent < SCALE_MAX ? exponent * 10 + (*at - '0') : SCALE_MAX;
	return is_negative ? -exponent : exponent;
}

/*
 * Reads a NumericDate (RFC 7519 section 2): a number of seconds, which may have a fraction or an exponent, as other
 * issuers write it. Drops what is below a millisecond. Returns false for negative numbers, and for any above SECONDS_MAX.
 */
static bool read_time(const struct json_value *value, msec *out)
{
	uint8_t digit[PART_MAX];
	const uint8_t *at, *end;
	size_t count = 0, whole = SIZE_MAX;
	int64_t scale;
	uint64_t time = 0;

	if (value == NULL || value->kind != JSON_NUMBER || value->text.data[0] == '-')
		return false;
	end = value->text.data + value->text.size;
	for (at = value->text.data; at < end && *at != 'e' && *at != 'E'; at++) {
		if (*at == '.')
			whole = count;
		else
			digit[count++] = (uint8_t)(*at - '0');
	}
	/* So many of the digits, continued by zeros, are the milliseconds. */
	scale = (int64_t)(whole < count ? whole : count) + 3 + (at < end ? read_exponent(at + 1, end) : 0);
	for (int64_t i = 0; i < scale; i++) {
		uint64_t next = i < (int64_t)count ? digit[i] : 0;

		if (time > (SECONDS_MAX * SECOND - next) / 10)
			return false;
		time = time * 10 + next;
	}
	*out = (msec)time;
	return true;
}

/* Reads the span of time, widened by the leeway for clocks that differ, and capped to what msec can say. */
static bool read_times(const struct jwt_rule *rule, const struct json_object *claims, struct jwt_span *span)
{
	const struct json_value *not_before = json_find(claims, "nbf");
	msec from = 0, until;

	ASSERT(rule->leeway >= 0);
	if (!read_time(json_find(claims, "exp"), &until))
		return false;
	if (not_before != NULL && !read_time(not_before, &from))
		return false;
	span->from = from - rule->leeway;
	span->until = rule->leeway < MSEC_NEVER - until ? until + rule->leeway : MSEC_NEVER;
	return true;
}

static bool names(const struct json_object *claims, const struct id *subject)
{
	char peer[ID_TEXT_SIZE];

	id_format(subject, peer);
	return json_is_text(json_find(claims, "sub"), bytes_of_text(peer));
}

static enum jwt_fault check_claims(const struct jwt_rule *rule, struct bytes part, const struct id *subject,
	struct jwt_span *span)
{
	uint8_t scratch[PART_MAX];
	struct json_object claims;

	if (!read_part(part, scratch, &claims))
		return JWT_MALFORMED;
	if (!names(&claims, subject))
		return JWT_OTHER_SUBJECT;
	if (rule->issuer != NULL && !json_is_text(json_find(&claims, "iss"), bytes_of_text(rule->issuer)))
		return JWT_OTHER_ISSUER;
	if (rule->audience != NULL && !is_for(json_find(&claims, "aud"), rule->audience))
		return JWT_OTHER_AUDIENCE;
	return read_times(rule, &claims, span) ? JWT_FINE : JWT_BAD_TIMES;
}

enum jwt_fault jwt_check(const struct jwt_rule *rule, struct bytes token, const struct id *subject, struct jwt_span *span)
{
	enum jwt_fault fault;
	struct jwt_parts parts;

	if (!split(token, &parts))
		return JWT_MALFORMED;
	fault = check_header(rule, parts.header);
	if (fault == JWT_FINE)
		fault = check_signature(rule, &parts);
	if (fault == JWT_FINE)
		fault = check_claims(rule, parts.claims, subject, span);
	return fault;
}

enum jwt_fault jwt_span_at(const struct jwt_span *span, msec wall)
{
	if (wall >= span->until)
		return JWT_EXPIRED;
	return wall < span->from ? JWT_EARLY : JWT_FINE;
}

bool jwt_is_shaped(struct bytes token)
{
	uint8_t scratch[PART_MAX];
	struct jwt_parts parts;
	size_t size;

	return split(token, &parts) && parts.header.size > 0 && parts.claims.size > 0 &&
		base64url_decode(parts.header, scratch, &size) && base64url_decode(parts.claims, scratch, &size) &&
		base64url_decode(parts.signature, scratch, &size);
}

bool jwt_is_cut_off(struct bytes token)
{
	static const size_t signature_size[] = {[JWT_EDDSA] = 64, [JWT_ES256] = 64, [JWT_HS256] = 32};
	uint8_t scratch[PART_MAX];
	struct jwt_parts parts;
	size_t size;

	if (!split(token, &parts) || !base64url_decode(parts.signature, scratch, &size))
		return true;
	if (check_header(&(struct jwt_rule){.algorithm = JWT_RS256}, parts.header) == JWT_FINE)
		return size == 0 || size % RSA_SIZE_STEP != 0;
	for (enum jwt_algorithm algorithm = JWT_EDDSA; algorithm <= JWT_HS256; algorithm++)
		if (check_header(&(struct jwt_rule){.algorithm = algorithm}, parts.header) == JWT_FINE)
			return size < signature_size[algorithm];
	return false;
}

bool jwt_names(struct bytes token, const struct id *subject)
{
	uint8_t scratch[PART_MAX];
	struct json_object claims;
	struct jwt_parts parts;

	return split(token, &parts) && read_part(parts.claims, scratch, &claims) && names(&claims, subject);
}

enum jwt_fault jwt_claimed_at(struct bytes token, msec wall)
{
	uint8_t scratch[PART_MAX];
	struct json_object claims;
	struct jwt_parts parts;
	struct jwt_span span;

	if (!split(token, &parts) || !read_part(parts.claims, scratch, &claims) ||
		!read_times(&(struct jwt_rule){.leeway = 0}, &claims, &span))
		return JWT_BAD_TIMES;
	return jwt_span_at(&span, wall);
}

void jwt_sign(const struct keypair *issuer, struct bytes claims, struct buffer *out)
{
	size_t start = out->size;
	struct signature signature;

	base64url_encode(out, bytes_of_text("{\"alg\":\"EdDSA\",\"typ\":\"JWT\"}"));
	buffer_append(out, bytes_of_text("."));
	base64url_encode(out, claims);
	crypto_ed25519.sign(issuer, bytes_of(out->data + start, out->size - start), &signature);
	buffer_append(out, bytes_of_text("."));
	base64url_encode(out, bytes_of(signature.byte, sizeof(signature.byte)));
}
