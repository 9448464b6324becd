/*
 * rules.c - see rules.h.
 */
#include "program/options/rules.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "core/base/memory.h"
#include "program/options/exit.h"
#include "program/options/validator_rule.h"
#include "io/keys/key.h"
#include "io/keys/key_list.h"
#include "io/runtime/issuer_keys.h"

#define SECRET_PREFIX "hs256:"
#define KEYS_PREFIX "keys:"
#define KEY_TYPES "Ed25519, P-256, or RSA with 2048, 3072 or 4096 bits"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define UNSEEN_MAX 16   /* bytes of a secret's file that are dropped, besides half of it in UTF-16: see key_load_secret */
#define POINT_DIGITS (2 + 2 * P256_POINT_SIZE)   /* SEC 1, uncompressed: 04 x y */

static struct peer_condition *add(struct rule *rule, enum peer_condition_kind kind)
{
	struct peer_condition *condition;

	if (rule->count == RULE_CONDITIONS_MAX)
		usage_error("more than %d conditions on peers", RULE_CONDITIONS_MAX);
	condition = &rule->condition[rule->count++];
	condition->kind = kind;
	return condition;
}

void rule_add_tags(struct rule *rule, const struct texts *tags)
{
	for (size_t i = 0; i < tags->count; i++)
		add(rule, PEER_HAS_TAG)->id = options_id("tag", tags->text[i]);
}

void rule_add_peers(struct rule *rule, const struct texts *peers)
{
	for (size_t i = 0; i < peers->count; i++)
		add(rule, PEER_IS)->id = options_peer(peers->text[i]);
}

void rule_add_rtt(struct rule *rule, msec most)
{
	if (most != MSEC_NEVER)
		add(rule, PEER_RTT_WITHIN)->rtt_us = (uint64_t)most * 1000;
}

/* ---- tickets ---- */

/* One --require-ticket, split in place. */
struct ticket_text {
	char *key, *issuer, *audience, *leeway, *name;
};

static _Noreturn void refuse_part(const char *part)
{
	usage_error("--require-ticket: unknown part '%s'; the parts are ,iss= ,aud= ,leeway= and ,id=", part);
}

/* A path, an issuer or an audience may contain commas, as in CN=a,O=b. Text that resembles one of our parts is a mistake. */
static void check_value(const char *value)
{
	static const char *const starts[] = {"is", "au", "le", "id"};

	for (const char *at = value ? strpbrk(value, ",; ") : NULL; at; at = strpbrk(at + 1, ",; ")) {
		const char *word = at + 1 + strspn(at + 1, " "), *end = word + strspn(word, LETTERS);
		char sign = end[strspn(end, " ")];

		for (size_t i = 0; (sign == '=' || sign == ':') && i < sizeof starts / sizeof *starts; i++)
			if (strncasecmp(word, starts[i], strlen(starts[i])) == 0)
				refuse_part(at);
		if (sign == '=' && *at != ' ')
			warn("--require-ticket: '%s' is not a known part, so it belongs to the value '%s'", at, value);
	}
}

static void check_name(const char *name)
{
	const char *rest = name + strspn(name, LETTERS "0123456789._-");

	if (*rest == ',' || *rest == ';')
		refuse_part(rest);
	if (*rest != '\0')
		usage_error("--require-ticket: id '%s' may contain only ASCII letters, digits, '.', '_' and '-'", name);
}

static void split_ticket(char *text, struct ticket_text *out)
{
	const struct {
		const char *name;
		char **value;
	} parts[] = {{",iss=", &out->issuer}, {",aud=", &out->audience}, {",leeway=", &out->leeway}, {",id=", &out->name}};

	*out = (struct ticket_text){.key = text};
	/* A comma that is not followed by one of these parts belongs to a name. */
	for (char *comma = strchr(text, ','); comma; comma = strchr(comma + 1, ',')) {
		for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
			size_t size = strlen(parts[i].name);

			if (strncmp(comma, parts[i].name, size) != 0)
				continue;
			if (*parts[i].value || comma[size] == '\0' || comma[size] == ',')
				usage_error("--require-ticket: '%s' must appear only once, and needs a value", parts[i].name + 1);
			*comma = '\0';
			*parts[i].value = comma + size;
			break;
		}
	}
	check_value(out->key);
	check_value(out->issuer);
	check_value(out->audience);
	if (out->name)
		check_name(out->name);
}

static bool is_hex(const char *text)
{
	return text[strspn(text, "0123456789abcdefABCDEF")] == '\0';
}

static void read_point(const char *text, struct p256_point *out)
{
	char half[ID_TEXT_SIZE] = "";
	struct id number;

	for (size_t i = 0; i < 2; i++) {
		memcpy(half, text + 2 + i * (ID_TEXT_SIZE - 1), ID_TEXT_SIZE - 1);
		if (text[0] != '0' || text[1] != '4' || id_from_hex(half, &number) != OK)
			usage_error("--require-ticket: '%s' is not a point of P-256 (04, x and y)", text);
		memcpy(out->byte + i * sizeof number.byte, number.byte, sizeof number.byte);
	}
	if (!p256_is_point(out))
		usage_error("--require-ticket: '%s' is not a point of P-256", text);
}

static void read_digits(const char *text, struct jwt_rule *jwt)
{
	if (strlen(text) == POINT_DIGITS) {
		jwt->algorithm = JWT_ES256;
		read_point(text, &jwt->point);
	} else if (id_from_hex(text, &jwt->key) != OK) {
		usage_error("--require-ticket: '%s' has %zu hex digits: a key has 64 (Ed25519) or %d (P-256)", text, strlen(text), POINT_DIGITS);
	} else if (!crypto_key_is_usable(&jwt->key)) {
		usage_error("--require-ticket: '%s' is not a usable Ed25519 key", text);
	}
}

static void read_public(const char *path, struct jwt_rule *jwt)
{
	static const char *const hints[] = {"an issuer's key is 64 hex digits, a PEM file with a public key, or hs256:FILE", NULL};
	struct public_key key;
	enum error error = key_load_public(path, &key);

	if (error == ERROR_SYSTEM)
		fail(EXIT_CONFIG, "issuer", hints, "key file '%s': %s", path, strerror(errno));
	if (error != OK)
		fail(EXIT_CONFIG, "issuer", hints, "'%s' contains no public key in PEM format (" KEY_TYPES "); for a JWKS, use keys:FILE", path);
	issuer_keys_assign(jwt, &key);
}

static void read_secret(const char *path, struct buffer *secret, struct jwt_rule *jwt)
{
	enum error error = key_load_secret(path, 2 * JWT_SECRET_MAX + UNSEEN_MAX, secret);

	if (error == ERROR_NOT_ALLOWED)
		fail(EXIT_REFUSED, "key-mode", NULL, "secret file '%s' is readable by other users, or belongs to another user", path);
	if (error == ERROR_SYSTEM)
		fail(EXIT_CONFIG, "issuer", NULL, "secret file '%s': %s", path, strerror(errno));
	if (error != OK || secret->size < JWT_SECRET_MIN || secret->size > JWT_SECRET_MAX)
		fail(EXIT_CONFIG, "issuer", NULL, "'%s': a secret must have %d to %d bytes", path, JWT_SECRET_MIN, JWT_SECRET_MAX);
	jwt->algorithm = JWT_HS256;
	jwt->secret = buffer_bytes(secret);
}

static struct ticket_rule *keys_rule_of(const char *path, const char *name, const struct jwt_rule *jwt)
{
	static const char *const hints[] = {"list public keys: one in hex on each line (mosaik-key pub), as PEM blocks, or as a JWKS", NULL};
	struct ticket_rule *rule;
	const char *cause;
	enum error error;
	size_t line;

	if (!name)
		usage_error("--require-ticket: keys:FILE needs a name that stays when the keys change; add ,id=NAME");
	rule = ticket_rule_new(jwt);
	ticket_rule_set_name(rule, name);
	error = issuer_keys_open(rule, path, &line);
	if (error == OK)
		return rule;
	cause = strerror(errno);
	ticket_rule_free(rule);
	if (error == ERROR_SYSTEM)
		fail(EXIT_CONFIG, "issuer", NULL, "key list '%s': %s", path, cause);
	if (error == ERROR_FULL || error == ERROR_FRAME_TOO_LARGE)
		fail(EXIT_CONFIG, "issuer", NULL, "key list '%s' is too long: the limits are %d keys and 64 KiB", path, KEY_LIST_MAX);
	if (line == 0)
		fail(EXIT_CONFIG, "issuer", hints, "key list '%s' contains no key that can verify tickets (" KEY_TYPES ")", path);
	fail(EXIT_CONFIG, "issuer", hints, "key list '%s', line %zu: not a public key (" KEY_TYPES ") or key set in valid JSON", path, line);
}

/* RFC 7519 section 4.1.3 would refuse such tickets, but existing rules rely on their acceptance. */
static struct ticket_rule *check_audience(struct ticket_rule *rule)
{
	static bool has_warned;

	if (!ticket_rule_jwt(rule)->audience && !has_warned) {
		warn("--require-ticket: a rule without aud= also accepts the issuer's tickets for other services; add ,aud=NAME");
		has_warned = true;
	}
	return rule;
}

static struct ticket_rule *ticket_of(char *text)
{
	struct ticket_text parts;
	struct buffer secret = {0};
	struct ticket_rule *made;
	struct jwt_rule jwt = {.algorithm = JWT_EDDSA};

	split_ticket(text, &parts);
	if (validator_rule_is(parts.key)) {
		if (parts.issuer || parts.audience || parts.leeway)
			usage_error("--require-ticket: iss=, aud= and leeway= apply to JWT rules, and not to '%s'", parts.key);
		return validator_rule_new(parts.key, parts.name);
	}
	jwt.issuer = parts.issuer;
	jwt.audience = parts.audience;
	if (parts.leeway && (options_duration(parts.leeway, &jwt.leeway) != OK || jwt.leeway == MSEC_NEVER))
		usage_error("--require-ticket: '%s' is not a valid leeway; use a duration such as 5s", parts.leeway);
	if (*parts.key == '\0')
		usage_error("--require-ticket: the issuer's key is missing");
	if (strncmp(parts.key, KEYS_PREFIX, strlen(KEYS_PREFIX)) == 0)
		return check_audience(keys_rule_of(parts.key + strlen(KEYS_PREFIX), parts.name, &jwt));
	if (strncmp(parts.key, SECRET_PREFIX, strlen(SECRET_PREFIX)) == 0)
		read_secret(parts.key + strlen(SECRET_PREFIX), &secret, &jwt);
	else if (is_hex(parts.key) && strlen(parts.key) >= ID_SIZE)
		read_digits(parts.key, &jwt);
	else
		read_public(parts.key, &jwt);
	made = ticket_rule_new(&jwt);
	if (parts.name)
		ticket_rule_set_name(made, parts.name);
	if (secret.size > 0)
		memory_wipe(secret.data, secret.size);
	buffer_fini(&secret);
	return check_audience(made);
}

void rule_add_tickets(struct rule *rule, const struct texts *tickets)
{
	for (size_t i = 0; i < tickets->count; i++) {
		char *text = memory_copy_text(tickets->text[i]);

		add(rule, PEER_HAS_TICKET)->ticket = ticket_of(text);
		memory_free(text);
	}
}

void rule_read_policy(const struct texts *tickets, struct ticket_policy *out)
{
	if (tickets->count > POLICY_RULES_MAX)
		usage_error("--require-ticket: a group has at most %d rules", POLICY_RULES_MAX);
	*out = (struct ticket_policy){0};
	for (size_t i = 0; i < tickets->count; i++) {
		char *text = memory_copy_text(tickets->text[i]);

		out->rule[out->count++] = ticket_of(text);
		memory_free(text);
	}
}

const struct ticket_policy *rule_policy(const struct common *common)
{
	static struct ticket_policy policy;

	if (common->rules.count == 0)
		return NULL;
	if (policy.count == 0)
		rule_read_policy(&common->rules, &policy);
	return &policy;
}

void rule_free(struct rule *rule)
{
	for (size_t i = 0; i < rule->count; i++)
		ticket_rule_free(rule->condition[i].ticket);
	rule->count = 0;
}

static void ticket_words(const struct peer_lack *lack, char out[RULE_WORDS_SIZE])
{
	char issuer[ENTRY_NAME_MAX + 32] = "", audience[ENTRY_NAME_MAX + 32] = "";

	if (lack->issuer.size > 0)
		snprintf(issuer, sizeof issuer, " from issuer '%.*s'", (int)lack->issuer.size, (const char *)lack->issuer.data);
	if (lack->audience.size > 0)
		snprintf(audience, sizeof audience, " for audience '%.*s'", (int)lack->audience.size, (const char *)lack->audience.data);
	snprintf(out, RULE_WORDS_SIZE, "a ticket%s%s is required, and %s %s", issuer, audience,
		lack->fault == JWT_ABSENT ? "it" : "the presented ticket", jwt_fault_text(lack->fault));
}

void rule_lack_words(const struct peer_lack *lack, char out[RULE_WORDS_SIZE])
{
	switch (lack->kind) {
	case PEER_HAS_TICKET:
		ticket_words(lack, out);
		break;
	case PEER_RTT_WITHIN:
		snprintf(out, RULE_WORDS_SIZE, "the round-trip time exceeds the --max-rtt limit of %g ms", (double)lack->rtt_us / 1000);
		break;
	case PEER_HAS_TAG:
	case PEER_IS:
		snprintf(out, RULE_WORDS_SIZE, "its peer id or tags are not accepted");
	}
}

void rule_words(const struct peer_verdict *verdict, char out[RULE_WORDS_SIZE])
{
	struct peer_lack lack = {.kind = PEER_IS};

	if (verdict->lacks)
		lack = peer_lack_of(verdict);
	rule_lack_words(&lack, out);
}

struct peer_rule rule_of(const struct rule *rule)
{
	return (struct peer_rule){rule->condition, rule->count};
}
