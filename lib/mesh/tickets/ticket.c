/*
 * ticket.c - see ticket.h.
 *
 * An opinion is stored by the peer and the ticket's id, which is a hash of its data. So it stays true whatever else an entry
 * says, and a peer that announces itself again is not verified again. When the memory is full, it starts over. To make that
 * happen, an attacker pays for a signed entry each time.
 */
#include "mesh/tickets/ticket.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/table.h"
#include "core/wire/cbor.h"

#include <string.h>

struct opinion {
	enum jwt_fault fault;
	struct jwt_span span;
};

struct accepted {
	struct card_ticket ticket; /* the peer's last one that was fine */
	bool is_bridging;          /* its renewal has been refused, but only for now */
};

struct ticket_rule {
	struct jwt_rule jwt;
	uint8_t *secret;           /* what the rule borrows */
	char *issuer;
	char *audience;
	char *name;
	struct jwt_rule key[TICKET_KEYS_MAX];   /* `jwt`, with each of the accepted keys */
	size_t key_count;
	struct ticket_validator validator;
	void (*release)(void *self);
	void *source;              /* the argument of `release` */
	struct id_table opinions;  /* peer and ticket -> struct opinion * */
	struct id_table accepted;  /* peer -> struct accepted * */
	uint64_t verified;
};

struct id ticket_id(const char *class, struct bytes data)
{
	struct id named = id_hash(bytes_of_text(class));

	return id_derive(&named, data);
}

bool ticket_add(struct card *card, struct bytes token)
{
	struct id id = ticket_id(TICKET_JWT, token);
	struct blob *data = blob_copy(token);
	bool added = card_set_ticket(card, &id, data);

	blob_drop(data);
	return added;
}

void ticket_remove(struct card *card, struct bytes token)
{
	struct id id = ticket_id(TICKET_JWT, token);

	card_set_ticket(card, &id, NULL);
}

void ticket_set_assign(struct ticket_set *set, const struct card_ticket *ticket, size_t count)
{
	struct ticket_set old = *set;

	ASSERT(count <= CARD_TICKETS_MAX);
	for (size_t i = 0; i < count; i++)
		set->ticket[i] = (struct card_ticket){ticket[i].id, blob_keep(ticket[i].data)};
	set->count = count;
	ticket_set_fini(&old);
}

bool ticket_set_equals(const struct ticket_set *set, const struct card_ticket *ticket, size_t count)
{
	if (set->count != count)
		return false;
	for (size_t i = 0; i < count; i++)
		if (!id_equal(&set->ticket[i].id, &ticket[i].id) ||
			!bytes_equal(blob_bytes(set->ticket[i].data), blob_bytes(ticket[i].data)))
			return false;
	return true;
}

void ticket_set_fini(struct ticket_set *set)
{
	for (size_t i = 0; i < set->count; i++)
		blob_drop(set->ticket[i].data);
	set->count = 0;
}

struct ticket_rule *ticket_rule_new(const struct jwt_rule *jwt)
{
	struct ticket_rule *rule = memory_new(sizeof(*rule));

	ASSERT(jwt->leeway >= 0);
	ASSERT(jwt->algorithm != JWT_HS256 || (jwt->secret.size >= JWT_SECRET_MIN && jwt->secret.size <= JWT_SECRET_MAX));
	rule->jwt = *jwt;
	rule->secret = memory_copy(jwt->secret.data, jwt->secret.size);
	rule->jwt.secret.data = rule->secret;
	rule->issuer = jwt->issuer != NULL ? memory_copy_text(jwt->issuer) : NULL;
	rule->audience = jwt->audience != NULL ? memory_copy_text(jwt->audience) : NULL;
	rule->jwt.issuer = rule->issuer;
	rule->jwt.audience = rule->audience;
	rule->key[rule->key_count++] = rule->jwt;
	return rule;
}

struct ticket_rule *ticket_rule_new_validator(const struct ticket_validator *validator, const char *name)
{
	struct ticket_rule *rule = memory_new(sizeof(*rule));

	rule->validator = *validator;
	rule->name = memory_copy_text(name);
	return rule;
}

static void forget(struct ticket_rule *rule)
{
	id_table_free_all(&rule->opinions);
}

static void forget_accepted(struct ticket_rule *rule)
{
	for (size_t i = 0; i < rule->accepted.count; i++)
		blob_drop(((struct accepted *)rule->accepted.slot[i].value)->ticket.data);
	id_table_free_all(&rule->accepted);
}

void ticket_rule_free(struct ticket_rule *rule)
{
	if (rule == NULL)
		return;
	if (rule->release != NULL)
		rule->release(rule->source);
	forget(rule);
	forget_accepted(rule);
	if (rule->secret != NULL)
		memory_wipe(rule->secret, rule->jwt.secret.size);
	memory_free(rule->name);
	memory_free(rule->secret);
	memory_free(rule->issuer);
	memory_free(rule->audience);
	memory_free(rule);
}

const struct jwt_rule *ticket_rule_jwt(const struct ticket_rule *rule)
{
	return &rule->jwt;
}

void ticket_rule_set_name(struct ticket_rule *rule, const char *name)
{
	ASSERT(rule->name == NULL);
	rule->name = memory_copy_text(name);
}

const char *ticket_rule_name(const struct ticket_rule *rule)
{
	return rule->name;
}

void ticket_rule_on_free(struct ticket_rule *rule, void (*release)(void *self), void *self)
{
	ASSERT(rule->release == NULL);
	rule->release = release;
	rule->source = self;
}

void ticket_rule_set_keys(struct ticket_rule *rule, const struct jwt_rule *key, size_t count)
{
	ASSERT(rule->name != NULL && rule->validator.judge == NULL && count >= 1 && count <= TICKET_KEYS_MAX);
	for (size_t i = 0; i < count; i++) {
		ASSERT(key[i].algorithm != JWT_HS256);
		rule->key[i] = rule->jwt;
		rule->key[i].algorithm = key[i].algorithm;
		rule->key[i].key = key[i].key;
		rule->key[i].point = key[i].point;
		rule->key[i].rsa = key[i].rsa;
	}
	rule->key_count = count;
	forget(rule);
}

static void put_optional_text(struct buffer *out, const char *text)
{
	if (text != NULL)
		cbor_put_bytes(out, bytes_of_text(text));
	else
		cbor_put_null(out);
}

static void put_key(struct buffer *out, const char *kind, struct bytes key)
{
	struct id hash = id_hash(key);

	cbor_put_text(out, bytes_of_text(kind));
	cbor_put_id(out, &hash);
}

static struct bytes key_bytes(const struct jwt_rule *jwt)
{
	switch (jwt->algorithm) {
	case JWT_EDDSA:
		return bytes_of(jwt->key.byte, sizeof jwt->key.byte);
	case JWT_ES256:
		return bytes_of(jwt->point.byte, sizeof jwt->point.byte);
	case JWT_RS256:
		return bytes_of(&jwt->rsa, sizeof jwt->rsa);
	case JWT_HS256:
		break;
	}
	return jwt->secret;
}

struct id ticket_rule_digest(const struct ticket_rule *rule)
{
	static const char *const kinds[] = {[JWT_EDDSA] = "EdDSA", [JWT_ES256] = "ES256", [JWT_HS256] = "HS256", [JWT_RS256] = "RS256"};
	const struct jwt_rule *jwt = &rule->jwt;
	struct buffer text = {0};
	struct id digest;

	cbor_put_array(&text, 5);
	cbor_put_text(&text, bytes_of_text("mosaik rule 1"));
	if (rule->name != NULL)
		put_key(&text, "id", bytes_of_text(rule->name));
	else
		put_key(&text, kinds[jwt->algorithm], key_bytes(jwt));
	put_optional_text(&text, jwt->issuer);
	put_optional_text(&text, jwt->audience);
	digest = id_hash(buffer_bytes(&text));
	buffer_fini(&text);
	return digest;
}

void ticket_rule_list_keys(const struct ticket_rule *rule, struct id_set *out)
{
	struct id digest = ticket_rule_digest(rule);

	for (size_t i = 0; i < rule->key_count && rule->key[i].algorithm != JWT_HS256; i++) {
		struct id hash = id_derive(&digest, key_bytes(&rule->key[i]));

		id_set_add(out, &hash);
	}
}

static void verify(const struct ticket_rule *rule, const struct id *peer, struct bytes token, struct opinion *out)
{
	for (size_t i = 0; i < rule->key_count && out->fault != JWT_FINE; i++) {
		enum jwt_fault fault = jwt_check(&rule->key[i], token, peer, &out->span);

		if (fault > out->fault)
			out->fault = fault;
	}
}

static const struct opinion *opinion_of(struct ticket_rule *rule, const struct id *peer, const struct card_ticket *ticket)
{
	struct bytes data = blob_bytes(ticket->data);
	struct id key = id_derive(peer, bytes_of(ticket->id.byte, sizeof(ticket->id.byte))), id;
	struct opinion *opinion = id_table_get(&rule->opinions, &key);

	if (opinion != NULL)
		return opinion;
	if (rule->opinions.count == TICKETS_REMEMBERED)
		forget(rule);
	opinion = memory_new(sizeof(*opinion));
	id = ticket_id(TICKET_JWT, data);
	/* A ticket of another class is none for this rule. */
	if (id_equal(&id, &ticket->id)) {
		verify(rule, peer, data, opinion);
		rule->verified++;
	}
	id_table_put(&rule->opinions, &key, opinion);
	return opinion;
}

/* Of two good tickets, the one that lasts longer is better; of two others, the one that came closer, or is good sooner. */
static bool is_better(const struct ticket_verdict *than, const struct ticket_verdict *this)
{
	if (this->fault != than->fault)
		return this->fault > than->fault;
	return this->fault == JWT_FINE ? this->until > than->until : this->until < than->until;
}

static struct ticket_verdict verdict_of(const struct opinion *opinion, msec wall)
{
	struct ticket_verdict verdict = {.fault = opinion->fault, .until = MSEC_NEVER};

	if (verdict.fault != JWT_FINE)
		return verdict;
	verdict.fault = jwt_span_at(&opinion->span, wall);
	if (verdict.fault == JWT_FINE)
		verdict.until = opinion->span.until;
	else if (verdict.fault == JWT_EARLY)
		verdict.until = opinion->span.from;
	return verdict;
}

static struct ticket_verdict judge_one(struct ticket_rule *rule, const struct id *peer, const struct card_ticket *ticket, msec wall)
{
	const struct ticket_validator *validator = &rule->validator;

	return validator->judge != NULL ? validator->judge(validator->self, peer, ticket, wall) :
		verdict_of(opinion_of(rule, peer, ticket), wall);
}

static void remember_accepted(struct ticket_rule *rule, const struct id *peer, const struct card_ticket *ticket)
{
	struct accepted *last = id_table_get(&rule->accepted, peer);
	struct blob *data = blob_keep(ticket->data);

	if (last == NULL) {
		if (rule->accepted.count == TICKETS_REMEMBERED)
			forget_accepted(rule);
		last = memory_new(sizeof *last);
		id_table_put(&rule->accepted, peer, last);
	}
	blob_drop(last->ticket.data);
	*last = (struct accepted){.ticket = {ticket->id, data}};
}

/*
 * While a renewal may still become valid, the ticket that it replaced counts. That ticket is judged again, so it fails once it
 * has expired or its key has been removed. A validator's first result is awaited, since it may be a rejection; its retries
 * are not.
 */
static struct ticket_verdict bridge_renewal(struct ticket_rule *rule, const struct id *peer, struct ticket_verdict renewal, msec wall)
{
	struct accepted *last = id_table_get(&rule->accepted, peer);
	struct ticket_verdict previous;

	if (last == NULL)
		return renewal;
	/* The peer has withdrawn its ticket, and no later renewal may bring it back. */
	if (!renewal.is_pending && renewal.until == MSEC_NEVER) {
		blob_drop(last->ticket.data);
		memory_free(id_table_remove(&rule->accepted, peer));
		return renewal;
	}
	last->is_bridging |= !renewal.is_pending;
	if (!last->is_bridging)
		return renewal;
	previous = judge_one(rule, peer, &last->ticket, wall);
	previous.until = msec_min(previous.until, renewal.until);
	return previous.fault == JWT_FINE ? previous : renewal;
}

static struct ticket_verdict judge(struct ticket_rule *rule, const struct id *peer, const struct card_ticket *ticket, size_t count,
	msec wall)
{
	const struct card_ticket *chosen = NULL;
	struct ticket_verdict best = {.fault = JWT_ABSENT, .until = MSEC_NEVER};
	msec changes = MSEC_NEVER;
	bool is_pending = false;

	for (size_t i = 0; i < count; i++) {
		struct ticket_verdict verdict = judge_one(rule, peer, &ticket[i], wall);

		is_pending |= verdict.is_pending;
		if (verdict.fault != JWT_FINE)
			changes = msec_min(changes, verdict.until);
		if (is_better(&best, &verdict)) {
			best = verdict;
			chosen = &ticket[i];
		}
	}
	if (chosen != NULL && best.fault == JWT_FINE) {
		remember_accepted(rule, peer, chosen);
		return best;
	}
	/* An expired ticket came closer than one that is not valid yet, so the time of the latter is kept separately. */
	best.until = changes;
	best.is_pending = is_pending;
	return bridge_renewal(rule, peer, best, wall);
}

struct ticket_verdict ticket_rule_judge(struct ticket_rule *rule, const struct card *card, msec wall)
{
	return judge(rule, &card->peer, card->ticket, card->ticket_count, wall);
}

struct ticket_verdict ticket_rule_judge_set(struct ticket_rule *rule, const struct id *peer, const struct ticket_set *set, msec wall)
{
	return judge(rule, peer, set->ticket, set->count, wall);
}

uint64_t ticket_rule_verified(const struct ticket_rule *rule)
{
	return rule->verified;
}
