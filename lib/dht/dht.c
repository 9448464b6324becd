/*
 * dht.c - see dht.h.
 *
 *     dht_get -> iterative lookup (dht_lookup.h) -> DHT_LOOKUP_DONE -> dht_put -> puts to the nearest nodes -> DHT_STORED
 *
 * Nodes that responded seed the next lookup, so the routers are queried only at first and when too few contacts remain.
 */
#include "dht/dht.h"

#include <string.h>

#include "base/check.h"
#include "base/memory.h"
#include "base/queue.h"
#include "base/rng.h"
#include "dht/dht_lookup.h"

#define ROUTERS_MAX 8
#define CONTACTS_MAX 32

struct search {
	struct dht_lookup lookup;
	enum { SEARCH_IDLE, SEARCH_QUERYING, SEARCH_DONE, SEARCH_STORING } state;
	struct krpc_item item;   /* its value points into `value` */
	uint8_t value[KRPC_VALUE_MAX];
	uint8_t salt[KRPC_SALT_MAX];
	size_t salt_size;
	bool is_retry;           /* the first attempt got no response */
	size_t count;            /* nodes that responded, or that stored the item */
	size_t asked;            /* queries or puts sent */
	size_t puts;             /* still unanswered */
	msec store_deadline;
};

struct dht {
	const struct crypto *crypto;
	const struct log *log;
	struct rng rng;
	struct krpc_id self;
	struct address router[ROUTERS_MAX];
	size_t router_count;
	struct krpc_node contact[CONTACTS_MAX];
	size_t contact_count;
	size_t next_contact;         /* next one to replace */
	struct address seen;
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

void dht_add_router(struct dht *dht, const struct address *router)
{
	for (size_t i = 0; i < dht->router_count; i++)
		if (address_equal(&dht->router[i], router))
			return;
	if (dht->router_count < ROUTERS_MAX)
		dht->router[dht->router_count++] = *router;
}

size_t dht_routers(const struct dht *dht)
{
	return dht->router_count;
}

static struct bytes salt_of(const struct search *search)
{
	return bytes_of(search->salt, search->salt_size);
}

static void emit_fact(struct dht *dht, int kind, const struct search *search)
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

static bool send_query(struct dht *dht, msec now, struct search *search)
{
	const struct krpc_sender sender = {dht->self, (uint32_t)rng_next(&dht->rng)};
	const struct dht_node *node = dht_lookup_next(&search->lookup, now, sender.transaction);
	struct buffer text = {0};

	if (!node)
		return false;
	(node->is_router ? krpc_find_node : krpc_get_item)(&text, &sender, &search->lookup.target);
	send_packet(dht, &node->contact.address, &text);
	return true;
}

static void send_queries(struct dht *dht, msec now, struct search *search)
{
	while (send_query(dht, now, search))
		;
	if (!dht_lookup_is_over(&search->lookup))
		return;
	if (search->count > 0 || search->is_retry) {
		finish(dht, now, search);
		return;
	}
	search->is_retry = true; /* otherwise one lost packet to a router would fail the lookup */
	dht_lookup_retry(&search->lookup);
	send_queries(dht, now, search);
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
	search->is_retry = false;
	dht_lookup_begin(&search->lookup, &target);
	for (size_t i = 0; i < dht->contact_count; i++)
		dht_lookup_add(&search->lookup, &dht->contact[i]);
	for (size_t i = 0; i < dht->router_count && dht->contact_count < DHT_NEAREST; i++)
		dht_lookup_add_router(&search->lookup, &dht->router[i]);
	send_queries(dht, now, search);
}

const struct krpc_item *dht_item(const struct dht *dht, size_t search)
{
	return &dht->search[search].item;
}

static void add_contact(struct dht *dht, const struct krpc_node *node)
{
	for (size_t i = 0; i < dht->contact_count; i++)
		if (address_equal(&dht->contact[i].address, &node->address)) {
			dht->contact[i] = *node;
			return;
		}
	if (dht->contact_count < CONTACTS_MAX)
		dht->contact[dht->contact_count++] = *node;
	else
		dht->contact[dht->next_contact++ % CONTACTS_MAX] = *node;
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
		add_contact(dht, &node->contact);
	search->count++;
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

void dht_put(struct dht *dht, msec now, size_t number, const struct keypair *pair, const struct krpc_item *what)
{
	struct search *search = &dht->search[number];
	struct krpc_item item = *what;

	ASSERT(search->state == SEARCH_DONE && id_equal(&pair->public_key, &search->item.key));
	krpc_sign(dht->crypto, pair, salt_of(search), &item);
	search->state = SEARCH_STORING;
	search->item.sequence = item.sequence;
	search->count = search->puts = 0;
	search->store_deadline = now + DHT_TIMEOUT;
	for (size_t i = 0; i < search->lookup.count && search->puts < DHT_NEAREST; i++) {
		struct dht_node *node = &search->lookup.node[i];
		struct krpc_sender sender = {dht->self, (uint32_t)rng_next(&dht->rng)};
		struct buffer text = {0};

		if (node->state != DHT_ANSWERED || node->token_size == 0)
			continue;
		item.cas = node->sequence;
		krpc_put_item(&text, &sender, bytes_of(node->token, node->token_size), salt_of(search), &item);
		send_packet(dht, &node->contact.address, &text);
		node->state = DHT_PENDING;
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
		node->sequence = search->item.sequence;
	search->count += !is_error;
	if (--search->puts == 0)
		finish_storing(dht, now, search);
}

void dht_received(struct dht *dht, msec now, const struct address *from, struct bytes packet)
{
	struct krpc_response response;

	if (!krpc_read(packet, &response))
		return;
	for (size_t i = 0; i < DHT_LOOKUPS_MAX; i++) {
		struct search *search = &dht->search[i];
		bool is_open = search->state == SEARCH_QUERYING || search->state == SEARCH_STORING;
		struct dht_node *node = is_open ? dht_lookup_match(&search->lookup, from, response.transaction) : NULL;

		if (!node)
			continue;
		if (response.seen.port != 0)
			dht->seen = response.seen;
		if (search->state == SEARCH_QUERYING) {
			on_response(dht, search, node, &response);
			send_queries(dht, now, search);
		} else if (node->state == DHT_PENDING) { /* otherwise a late response to an earlier query */
			on_put_response(dht, now, search, node, response.is_error);
		}
		return;
	}
}

void dht_tick(struct dht *dht, msec now)
{
	for (size_t i = 0; i < DHT_LOOKUPS_MAX; i++) {
		struct search *search = &dht->search[i];

		if (search->state == SEARCH_QUERYING) {
			dht_lookup_tick(&search->lookup, now);
			send_queries(dht, now, search);
		} else if (search->state == SEARCH_STORING && now >= search->store_deadline) {
			finish_storing(dht, now, search);
		}
	}
}

msec dht_deadline(const struct dht *dht)
{
	msec due = MSEC_NEVER;

	for (size_t i = 0; i < DHT_LOOKUPS_MAX; i++) {
		if (dht->search[i].state == SEARCH_QUERYING)
			due = msec_min(due, dht_lookup_deadline(&dht->search[i].lookup));
		else if (dht->search[i].state == SEARCH_STORING)
			due = msec_min(due, dht->search[i].store_deadline);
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
	return dht->seen;
}
