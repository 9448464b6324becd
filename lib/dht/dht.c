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

struct look {
	struct dht_lookup lookup;
	enum { LOOK_IDLE, LOOK_ASKS, LOOK_KNOWS, LOOK_STORES } state;
	struct krpc_item item;       /* its value points into `value` */
	uint8_t value[KRPC_VALUE_MAX];
	uint8_t salt[KRPC_SALT_MAX];
	size_t salt_size;
	struct id key;
	bool is_second;              /* the first attempt got no response */
	size_t count;                /* nodes that responded, or that stored the item */
	size_t asked;                /* queries or puts sent */
	size_t puts;                 /* still unanswered */
	msec store_by;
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
	struct look look[DHT_LOOKS_MAX];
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

static struct bytes salt_of(const struct look *look)
{
	return bytes_of(look->salt, look->salt_size);
}

static void tell(struct dht *dht, int kind, const struct look *look)
{
	struct dht_fact *fact = queue_put(&dht->facts, sizeof *fact);

	*fact = (struct dht_fact){.kind = kind, .look = (size_t)(look - dht->look), .count = look->count, .asked = look->asked};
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

static void forget(struct dht *dht, const struct address *address)
{
	for (size_t i = 0; i < dht->contact_count; i++)
		if (address_equal(&dht->contact[i].address, address)) {
			dht->contact[i] = dht->contact[--dht->contact_count];
			return;
		}
}

static void finish(struct dht *dht, msec now, struct look *look)
{
	look->state = LOOK_KNOWS;
	look->asked = look->lookup.questions;
	for (size_t i = 0; i < look->lookup.count; i++)
		if (look->lookup.node[i].state == DHT_SILENT || look->lookup.node[i].state == DHT_REFUSED)
			forget(dht, &look->lookup.node[i].is.address);
	log_event(dht->log, LOG_DEBUG, now, "dht", "looked questions=%u answers=%zu found=%d", look->lookup.questions,
		look->count, look->item.value.size > 0);
	tell(dht, DHT_LOOKED, look);
}

static bool ask_one(struct dht *dht, msec now, struct look *look)
{
	const struct krpc_asker asker = {dht->self, (uint32_t)rng_next(&dht->rng)};
	const struct dht_node *node = dht_lookup_next(&look->lookup, now, asker.transaction);
	struct buffer text = {0};

	if (!node)
		return false;
	(node->is_router ? krpc_ask_nodes : krpc_ask_item)(&text, &asker, &look->lookup.place);
	send_packet(dht, &node->is.address, &text);
	return true;
}

static void ask_more(struct dht *dht, msec now, struct look *look)
{
	while (ask_one(dht, now, look))
		;
	if (!dht_lookup_is_over(&look->lookup))
		return;
	if (look->count > 0 || look->is_second) {
		finish(dht, now, look);
		return;
	}
	look->is_second = true; /* otherwise one lost packet to a router would fail the lookup */
	dht_lookup_retry(&look->lookup);
	ask_more(dht, now, look);
}

void dht_look(struct dht *dht, msec now, size_t number, const struct id *key, struct bytes salt)
{
	struct look *look = &dht->look[number];
	struct krpc_id place = krpc_place(key, salt);

	ASSERT(number < DHT_LOOKS_MAX);
	look->state = LOOK_ASKS;
	look->item = (struct krpc_item){.key = *key};
	look->key = *key;
	look->salt_size = salt.size;
	if (salt.size > 0)
		memcpy(look->salt, salt.data, salt.size);
	look->count = 0;
	look->is_second = false;
	dht_lookup_begin(&look->lookup, &place);
	for (size_t i = 0; i < dht->contact_count; i++)
		dht_lookup_add(&look->lookup, &dht->contact[i]);
	for (size_t i = 0; i < dht->router_count && dht->contact_count < DHT_NEAREST; i++)
		dht_lookup_add_router(&look->lookup, &dht->router[i]);
	ask_more(dht, now, look);
}

const struct krpc_item *dht_item(const struct dht *dht, size_t look)
{
	return &dht->look[look].item;
}

static void remember(struct dht *dht, const struct krpc_node *node)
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
static void take_item(struct dht *dht, struct look *look, const struct krpc_item *item)
{
	if (item->value.size == 0 || !id_equal(&item->key, &look->key) ||
		(look->item.value.size > 0 && item->sequence <= look->item.sequence) ||
		!krpc_is_signed(dht->crypto, item, salt_of(look)))
		return;
	look->item = *item;
	memcpy(look->value, item->value.data, item->value.size);
	look->item.value.data = look->value;
	tell(dht, DHT_FOUND, look);
}

static void take_answer(struct dht *dht, struct look *look, struct dht_node *node, const struct krpc_answer *answer)
{
	const struct address from = node->is.address;
	struct bytes nodes = answer->nodes;
	struct krpc_node named;

	node->state = DHT_REFUSED;
	if (answer->is_refusal || (!node->is_router && memcmp(&node->is.id, &answer->id, sizeof answer->id) != 0))
		return;
	node->state = DHT_ANSWERED;
	node->sequence = answer->item.value.size > 0 ? answer->item.sequence : 0;
	node->token_size = answer->token.size;
	if (answer->token.size > 0)
		memcpy(node->token, answer->token.data, answer->token.size);
	if (!node->is_router)
		remember(dht, &node->is);
	look->count++;
	take_item(dht, look, &answer->item);
	while (krpc_next_node(&nodes, &named))
		dht_lookup_add_named(&look->lookup, &named, &from);
}

/* ---- storing ---- */

static void finish_storing(struct dht *dht, msec now, struct look *look)
{
	look->state = LOOK_KNOWS;
	log_event(dht->log, LOG_DEBUG, now, "dht", "stored nodes=%zu", look->count);
	tell(dht, DHT_STORED, look);
}

void dht_store(struct dht *dht, msec now, size_t number, const struct keypair *pair, const struct krpc_item *what)
{
	struct look *look = &dht->look[number];
	struct krpc_item item = *what;

	ASSERT(look->state == LOOK_KNOWS && id_equal(&pair->public_key, &look->key));
	krpc_sign(dht->crypto, pair, salt_of(look), &item);
	look->state = LOOK_STORES;
	look->item.sequence = item.sequence;
	look->count = look->puts = 0;
	look->store_by = now + DHT_PATIENCE;
	for (size_t i = 0; i < look->lookup.count && look->puts < DHT_NEAREST; i++) {
		struct dht_node *node = &look->lookup.node[i];
		struct krpc_asker asker = {dht->self, (uint32_t)rng_next(&dht->rng)};
		struct buffer text = {0};

		if (node->state != DHT_ANSWERED || node->token_size == 0)
			continue;
		item.replaces = node->sequence;
		krpc_put_item(&text, &asker, bytes_of(node->token, node->token_size), salt_of(look), &item);
		send_packet(dht, &node->is.address, &text);
		node->state = DHT_ASKED;
		node->transaction = asker.transaction;
		look->puts++;
	}
	look->asked = look->puts;
	if (look->puts == 0)
		finish_storing(dht, now, look);
}

/* ---- events ---- */

static void take_receipt(struct dht *dht, msec now, struct look *look, struct dht_node *node, bool is_refusal)
{
	node->state = is_refusal ? DHT_REFUSED : DHT_ANSWERED;
	if (!is_refusal)
		node->sequence = look->item.sequence;
	look->count += !is_refusal;
	if (--look->puts == 0)
		finish_storing(dht, now, look);
}

void dht_received(struct dht *dht, msec now, const struct address *from, struct bytes packet)
{
	struct krpc_answer answer;

	if (!krpc_read(packet, &answer))
		return;
	for (size_t i = 0; i < DHT_LOOKS_MAX; i++) {
		struct look *look = &dht->look[i];
		bool is_open = look->state == LOOK_ASKS || look->state == LOOK_STORES;
		struct dht_node *node = is_open ? dht_lookup_asked(&look->lookup, from, answer.transaction) : NULL;

		if (!node)
			continue;
		if (answer.seen.port != 0)
			dht->seen = answer.seen;
		if (look->state == LOOK_ASKS) {
			take_answer(dht, look, node, &answer);
			ask_more(dht, now, look);
		} else if (node->state == DHT_ASKED) { /* otherwise a late response to an earlier query */
			take_receipt(dht, now, look, node, answer.is_refusal);
		}
		return;
	}
}

void dht_tick(struct dht *dht, msec now)
{
	for (size_t i = 0; i < DHT_LOOKS_MAX; i++) {
		struct look *look = &dht->look[i];

		if (look->state == LOOK_ASKS) {
			dht_lookup_tick(&look->lookup, now);
			ask_more(dht, now, look);
		} else if (look->state == LOOK_STORES && now >= look->store_by) {
			finish_storing(dht, now, look);
		}
	}
}

msec dht_deadline(const struct dht *dht)
{
	msec due = MSEC_NEVER;

	for (size_t i = 0; i < DHT_LOOKS_MAX; i++) {
		if (dht->look[i].state == LOOK_ASKS)
			due = msec_min(due, dht_lookup_deadline(&dht->look[i].lookup));
		else if (dht->look[i].state == LOOK_STORES)
			due = msec_min(due, dht->look[i].store_by);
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
