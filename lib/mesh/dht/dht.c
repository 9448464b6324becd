/*
 * dht.c - see dht.h.
 *
 *     dht_get -> iterative lookup (dht_lookup.h) -> DHT_LOOKUP_DONE -> dht_put -> puts to the nearest nodes -> DHT_STORED
 *
 * Nodes that responded seed the next lookup, so the routers are queried only at first and when too few contacts respond.
 * Concurrent lookups share one query to a router. A lookup without responses repeats its queries after 1, 3 and 7 seconds.
 */
#include "mesh/dht/dht.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/queue.h"
#include "core/base/rng.h"
#include "mesh/dht/dht_lookup.h"
#include "mesh/dht/dht_vote.h"

#define ROUTERS_MAX 16

struct search {
	struct dht_lookup lookup;
	enum { SEARCH_IDLE, SEARCH_QUERYING, SEARCH_DONE, SEARCH_STORING } state;
	struct krpc_item item;   /* its value points into `value` */
	uint8_t value[KRPC_VALUE_MAX];
	uint8_t salt[KRPC_SALT_MAX];
	size_t salt_size;
	msec started_at;         /* of the lookup or of the put */
	msec give_up_at;         /* if there is still no response */
	msec retry_at;           /* MSEC_NEVER: no repetition is scheduled */
	size_t count;            /* nodes that responded, or that stored the item */
	size_t asked;            /* queries or puts sent */
	size_t puts;             /* still unanswered */
	int64_t put_sequence;
};

struct dht {
	const struct crypto *crypto;
	const struct log *log;
	struct rng rng;
	struct krpc_id self;
	struct address router[ROUTERS_MAX];
	size_t router_count;
	size_t next_router;          /* next one to replace */
	struct krpc_node contact[DHT_CONTACTS_MAX];
	size_t contact_count;
	size_t next_contact;         /* next one to replace */
	struct dht_vote vote;
	msec round_trip;             /* smoothed; 0: no response yet */
	struct queue packets;        /* struct dht_packet */
	struct queue facts;          /* struct dht_fact */
	struct search search[DHT_LOOKUPS_MAX];
};

struct dht *dht_new(const struct crypto *crypto, const struct log *log, uint64_t seed)
{
	struct dht *dht = memory_new(sizeof *dht);

	dht->crypto = crypto;
	dht->log = log;
	rng_init(&dht->rng, seed);
	for (size_t i = 0; i < KRPC_ID_SIZE; i++)
		dht->self.byte[i] = (uint8_t)rng_next(&dht->rng);
	return dht;
}

void dht_free(struct dht *dht)
{
	if (!dht)
		return;
	queue_fini(&dht->packets);
	queue_fini(&dht->facts);
	memory_free(dht);
}

bool dht_add_router(struct dht *dht, const struct address *router)
{
	for (size_t i = 0; i < dht->router_count; i++)
		if (address_equal(&dht->router[i], router))
			return false;
	dht->router[dht->router_count < ROUTERS_MAX ? dht->router_count++ : dht->next_router++ % ROUTERS_MAX] = *router;
	for (size_t i = 0; i < DHT_LOOKUPS_MAX; i++)
		if (dht->search[i].state == SEARCH_QUERYING)
			dht_lookup_add_router(&dht->search[i].lookup, router);
	return true;
}

void dht_add_contact(struct dht *dht, const struct krpc_node *node)
{
	for (size_t i = 0; i < dht->contact_count; i++)
		if (address_equal(&dht->contact[i].address, &node->address)) {
			dht->contact[i] = *node;
			return;
		}
	if (dht->contact_count < DHT_CONTACTS_MAX)
		dht->contact[dht->contact_count++] = *node;
	else
		dht->contact[dht->next_contact++ % DHT_CONTACTS_MAX] = *node;
}

size_t dht_contacts(const struct dht *dht, struct krpc_node out[DHT_CONTACTS_MAX])
{
	memcpy(out, dht->contact, dht->contact_count * sizeof *out);
	return dht->contact_count;
}

bool dht_has_nodes(const struct dht *dht)
{
	return dht->router_count + dht->contact_count > 0;
}

bool dht_has_responded(const struct dht *dht)
{
	return dht->round_trip > 0;
}

static msec timeout_of(const struct dht *dht)
{
	return msec_min(msec_max(DHT_TIMEOUT_MIN, 2 * dht->round_trip), DHT_RESPONSE_WAIT);
}

static struct bytes salt_of(const struct search *search)
{
	return bytes_of(search->salt, search->salt_size);
}

static void emit_fact(struct dht *dht, enum dht_fact_kind kind, const struct search *search)
{
	struct dht_fact *fact = queue_put(&dht->facts, sizeof *fact);

	*fact = (struct dht_fact){.kind = kind,
		.search = (size_t)(search - dht->search),
		.count = search->count,
		.asked = search->asked};
}

static void send_packet(struct dht *dht, const struct address *to, struct buffer *text)
{
	struct dht_packet *packet = queue_put(&dht->packets, sizeof *packet);

	ASSERT(text->size <= DHT_PACKET_MAX);
	packet->to = *to;
	packet->size = text->size;
	memcpy(packet->data, text->data, text->size);
	buffer_fini(text);
}

/* ---- lookup ---- */

static void remove_contact(struct dht *dht, const struct address *address)
{
	dht_vote_withdraw(&dht->vote, address);
	for (size_t i = 0; i < dht->contact_count; i++)
		if (address_equal(&dht->contact[i].address, address)) {
			dht->contact[i] = dht->contact[--dht->contact_count];
			return;
		}
}

static void finish(struct dht *dht, msec now, struct search *search)
{
	search->state = SEARCH_DONE;
	search->asked = search->lookup.queries;
	for (size_t i = 0; i < search->lookup.count; i++)
		if (search->lookup.node[i].state == DHT_TIMED_OUT || search->lookup.node[i].state == DHT_REFUSED)
			remove_contact(dht, &search->lookup.node[i].contact.address);
	log_event(dht->log, LOG_DEBUG, now, "dht", "looked questions=%u answers=%zu found=%d", search->lookup.queries,
		search->count, search->item.value.size > 0);
	emit_fact(dht, DHT_LOOKUP_DONE, search);
}

/* Finds another lookup's query to this router that has not timed out. */
static const struct dht_node *find_shared(const struct dht *dht, msec now, const struct dht_node *router)
{
	for (size_t i = 0; i < DHT_LOOKUPS_MAX; i++)
		for (size_t j = 0; j < dht->search[i].lookup.count; j++) {
			const struct dht_node *other = &dht->search[i].lookup.node[j];

			if (other != router && other->is_router && other->state == DHT_PENDING &&
				now - other->asked_at < timeout_of(dht) &&
				address_equal(&other->contact.address, &router->contact.address))
				return other;
		}
	return NULL;
}

static bool send_query(struct dht *dht, msec now, struct search *search)
{
	struct dht_node *node = dht_lookup_next(&search->lookup, now, (uint32_t)rng_next(&dht->rng));
	const struct dht_node *shared;
	struct buffer text = {0};

	if (!node)
		return false;
	shared = node->is_router ? find_shared(dht, now, node) : NULL;
	if (shared) {
		*node = *shared;
		return true;
	}
	(node->is_router ? krpc_find_node : krpc_get_item)(&text, &(struct krpc_sender){dht->self, node->transaction},
		&search->lookup.target);
	send_packet(dht, &node->contact.address, &text);
	return true;
}

static void send_queries(struct dht *dht, msec now, struct search *search)
{
	bool is_unanswered;

	while (now < search->give_up_at || !dht_lookup_is_unanswered(&search->lookup))
		if (!send_query(dht, now, search))
			break;
	is_unanswered = dht_lookup_is_unanswered(&search->lookup);
	if (is_unanswered ? now >= search->give_up_at : dht_lookup_is_over(&search->lookup)) {
		finish(dht, now, search);
	} else if (!dht_lookup_is_over(&search->lookup)) {
		search->retry_at = MSEC_NEVER;
	} else if (search->retry_at == MSEC_NEVER) {
		msec pause = msec_max(0, (now - search->started_at) - timeout_of(dht));

		search->retry_at = msec_min(now + pause, search->give_up_at);
	}
}

void dht_get(struct dht *dht, msec now, size_t number, const struct id *key, struct bytes salt)
{
	struct search *search = &dht->search[number];
	struct krpc_id target = krpc_target(key, salt);

	ASSERT(number < DHT_LOOKUPS_MAX);
	search->state = SEARCH_QUERYING;
	search->item = (struct krpc_item){.key = *key};
	search->salt_size = salt.size;
	if (salt.size > 0)
		memcpy(search->salt, salt.data, salt.size);
	search->count = 0;
	search->started_at = now;
	search->give_up_at = now + DHT_RESPONSE_WAIT;
	search->retry_at = MSEC_NEVER;
	dht_lookup_begin(&search->lookup, now, &target);
	for (size_t i = 0; i < dht->contact_count; i++)
		dht_lookup_add(&search->lookup, &dht->contact[i]);
	for (size_t i = 0; i < dht->router_count; i++)
		dht_lookup_add_router(&search->lookup, &dht->router[i]);
	send_queries(dht, now, search);
}

const struct krpc_item *dht_item(const struct dht *dht, size_t search)
{
	return &dht->search[search].item;
}

/* Responses are untrusted, so only items signed by the key's owner are accepted. */
static void accept_item(struct dht *dht, struct search *search, const struct krpc_item *item)
{
	if (item->value.size == 0 || !id_equal(&item->key, &search->item.key) ||
		(search->item.value.size > 0 && item->sequence <= search->item.sequence) ||
		!krpc_is_signed(dht->crypto, item, salt_of(search)))
		return;
	search->item = *item;
	memcpy(search->value, item->value.data, item->value.size);
	search->item.value.data = search->value;
	emit_fact(dht, DHT_FOUND, search);
}

static void on_response(struct dht *dht, struct search *search, struct dht_node *node, const struct krpc_response *response)
{
	const struct address from = node->contact.address;
	struct bytes nodes = response->nodes;
	struct krpc_node named;

	node->state = DHT_REFUSED;
	if (response->is_error || (!node->is_router && memcmp(&node->contact.id, &response->id, sizeof response->id) != 0))
		return;
	node->state = DHT_ANSWERED;
	node->sequence = response->item.value.size > 0 ? response->item.sequence : 0;
	node->token_size = response->token.size;
	if (response->token.size > 0)
		memcpy(node->token, response->token.data, response->token.size);
	if (!node->is_router)
		dht_add_contact(dht, &node->contact);
	search->count += search->state == SEARCH_QUERYING;
	accept_item(dht, search, &response->item);
	while (krpc_next_node(&nodes, &named))
		dht_lookup_add_referral(&search->lookup, &named, &from);
}

/* ---- storing ---- */

static void finish_storing(struct dht *dht, msec now, struct search *search)
{
	search->state = SEARCH_DONE;
	log_event(dht->log, LOG_DEBUG, now, "dht", "stored nodes=%zu", search->count);
	emit_fact(dht, DHT_STORED, search);
}

/* The puts are not repeated: a node that has stored the first one would refuse the second. */
static msec store_deadline(const struct dht *dht, const struct search *search)
{
	return search->started_at + (2 * search->puts < search->asked ? timeout_of(dht) : DHT_RESPONSE_WAIT);
}

void dht_put(struct dht *dht, msec now, size_t number, const struct keypair *pair, const struct krpc_item *what)
{
	struct search *search = &dht->search[number];
	struct krpc_item item = *what;

	ASSERT(search->state == SEARCH_DONE && id_equal(&pair->public_key, &search->item.key));
	krpc_sign(dht->crypto, pair, salt_of(search), &item);
	search->state = SEARCH_STORING;
	search->item.sequence = search->put_sequence = item.sequence;
	search->count = search->puts = 0;
	search->started_at = now;
	for (size_t i = 0; i < search->lookup.count && search->puts < DHT_NEAREST; i++) {
		struct dht_node *node = &search->lookup.node[i];
		struct krpc_sender sender = {dht->self, (uint32_t)rng_next(&dht->rng)};
		struct buffer text = {0};

		if (node->state != DHT_ANSWERED || node->token_size == 0)
			continue;
		item.cas = node->sequence;
		krpc_put_item(&text, &sender, bytes_of(node->token, node->token_size), salt_of(search), &item);
		send_packet(dht, &node->contact.address, &text);
		node->state = DHT_STORING;
		node->is_awaited = true;
		node->first_asked_at = node->asked_at = now;
		node->transaction = sender.transaction;
		search->puts++;
	}
	search->asked = search->puts;
	if (search->puts == 0)
		finish_storing(dht, now, search);
}

/* ---- events ---- */

static void on_put_response(struct dht *dht, msec now, struct search *search, struct dht_node *node, bool is_error)
{
	node->state = is_error ? DHT_REFUSED : DHT_ANSWERED;
	if (!is_error)
		node->sequence = search->put_sequence;
	if (search->state != SEARCH_STORING || node->asked_at < search->started_at)
		return;
	search->count += !is_error;
	if (--search->puts == 0)
		finish_storing(dht, now, search);
}

void dht_received(struct dht *dht, msec now, const struct address *from, struct bytes packet)
{
	struct krpc_response response;

	if (!krpc_read(packet, &response))
		return;
	for (size_t i = 0; i < DHT_LOOKUPS_MAX; i++) { /* a router's response may match in several lookups */
		struct search *search = &dht->search[i];
		struct dht_node *node = dht_lookup_match(&search->lookup, now, from, response.transaction);
		msec sample;

		if (!node)
			continue;
		node->is_awaited = false;
		sample = msec_max(1, now - node->first_asked_at);
		dht->round_trip = dht->round_trip == 0 ? sample : (7 * dht->round_trip + sample) / 8;
		if (response.seen.port != 0)
			dht_vote_cast(&dht->vote, from, &response.seen);
		if (node->state == DHT_STORING) {
			on_put_response(dht, now, search, node, response.is_error);
			continue;
		}
		if (search->count == 0)
			search->give_up_at = now + DHT_RESPONSE_WAIT; /* for the nodes that a router refers to */
		on_response(dht, search, node, &response);
	}
	for (size_t i = 0; i < DHT_LOOKUPS_MAX; i++)
		if (dht->search[i].state == SEARCH_QUERYING)
			send_queries(dht, now, &dht->search[i]);
}

void dht_tick(struct dht *dht, msec now)
{
	for (size_t i = 0; i < DHT_LOOKUPS_MAX; i++) {
		struct search *search = &dht->search[i];

		if (search->state == SEARCH_QUERYING) {
			dht_lookup_tick(&search->lookup, now, timeout_of(dht));
			if (now >= search->retry_at && now < search->give_up_at && search->lookup.queries < DHT_QUERIES_MAX)
				dht_lookup_retry(&search->lookup);
			send_queries(dht, now, search);
			if (search->lookup.queries == DHT_QUERIES_MAX && search->retry_at != MSEC_NEVER)
				search->retry_at = search->give_up_at;
		} else if (search->state == SEARCH_STORING && now >= store_deadline(dht, search)) {
			finish_storing(dht, now, search);
		}
	}
}

msec dht_deadline(const struct dht *dht)
{
	msec due = MSEC_NEVER;

	for (size_t i = 0; i < DHT_LOOKUPS_MAX; i++) {
		const struct search *search = &dht->search[i];

		if (search->state == SEARCH_QUERYING)
			due = msec_min(due, msec_min(search->retry_at, dht_lookup_deadline(&search->lookup, timeout_of(dht))));
		else if (search->state == SEARCH_STORING)
			due = msec_min(due, store_deadline(dht, search));
	}
	return due;
}

bool dht_next_packet(struct dht *dht, struct dht_packet *out)
{
	return queue_take(&dht->packets, out, sizeof *out);
}

bool dht_next_fact(struct dht *dht, struct dht_fact *out)
{
	return queue_take(&dht->facts, out, sizeof *out);
}

struct address dht_seen(const struct dht *dht)
{
	return dht->vote.elected;
}
