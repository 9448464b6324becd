/*
 * solo.h - one announce machine, with neighbours that the test simulates.
 */
#ifndef TESTS_DISCOVERY_SOLO_H
#define TESTS_DISCOVERY_SOLO_H

#include "mesh/discovery/announce.h"
#include "mesh/discovery/announce_wire.h"
#include "fake.h"

#define WALL 1700000000000

struct solo {
	struct catalog catalog;
	struct keypair pair;
	struct announce *announce;
	struct outbox out;
	struct log log;
	unsigned warnings;
	char warning[256];
	msec now;
};

static inline void keep_warning(void *context, enum log_level level, const char *line, size_t size)
{
	struct solo *solo = context;

	(void)level;
	solo->warnings++;
	snprintf(solo->warning, sizeof(solo->warning), "%.*s", (int)size, line);
}

static inline void solo_init(struct solo *solo, bool guest)
{
	struct id network = fake_network();

	memset(solo, 0, sizeof(*solo));
	solo->pair = fake_pair(0);
	solo->now = 1000;
	solo->log = (struct log){.level = LOG_WARN, .write = keep_warning, .context = solo};
	catalog_init(&solo->catalog, &network, &solo->pair.public_key, &fake_crypto, NULL);
	solo->announce = announce_new(&(struct announce_options){.catalog = &solo->catalog,
					      .identity = &solo->pair,
					      .crypto = &fake_crypto,
					      .log = &solo->log,
					      .seed = 1,
					      .guest = guest},
		solo->now, WALL);
}

static inline void solo_fini(struct solo *solo)
{
	announce_free(solo->announce);
	catalog_fini(&solo->catalog);
	outbox_fini(&solo->out);
}

/* Inserts the entry into the catalog, bypassing the machine. Takes ownership of the entry. */
static inline void put(struct solo *solo, struct entry *entry)
{
	assert_int_equal(catalog_put(&solo->catalog, solo->now, entry), CATALOG_NEW);
	entry_drop(entry);
}

static inline void check(struct solo *solo)
{
	announce_ops.check(solo->announce);
	catalog_check(&solo->catalog);
}

static inline void tick(struct solo *solo)
{
	announce_ops.tick(solo->announce, solo->now, &solo->out);
	check(solo);
}

static inline void link_up(struct solo *solo, link_id link, unsigned number)
{
	announce_ops.linked(solo->announce, solo->now, &(struct link){.id = link, .peer = fake_pair(number).public_key},
		&solo->out);
	check(solo);
}

static inline void link_down(struct solo *solo, link_id link, enum error reason)
{
	announce_ops.unlinked(solo->announce, solo->now, link, reason, &solo->out);
	check(solo);
}

static inline struct blob *message_of(const struct entry *entry)
{
	return announce_wire_put(&(struct announce_message){.kind = ANNOUNCE_GOSSIP,
		.whole = {{.signed_bytes = blob_bytes(entry->signed_bytes)}},
		.whole_count = 1});
}

/* Delivers the entry as gossip, and takes ownership of it. */
static inline enum error hear(struct solo *solo, link_id link, struct entry *entry)
{
	struct blob *message = message_of(entry);
	enum error error = announce_ops.receive(solo->announce, solo->now, link, message, &solo->out);

	check(solo);
	blob_drop(message);
	entry_drop(entry);
	return error;
}

static inline void say(struct solo *solo, link_id link, const struct announce_message *message)
{
	struct blob *blob = announce_wire_put(message);

	assert_int_equal(announce_ops.receive(solo->announce, solo->now, link, blob, &solo->out), OK);
	check(solo);
	blob_drop(blob);
}

struct counts {
	unsigned connects, sends, closes;   /* sends: gossip only */
	unsigned of_kind[ANNOUNCE_RELAX + 1];
	struct announce_message last;       /* its signed bytes have been freed */
	link_id connected, sent_to, closed;
	enum error reason;
	struct dial dial;
	struct entry_label said;
};

/* Empties the outbox and counts its effects. */
static inline struct counts drain(struct solo *solo)
{
	struct counts counts = {0};
	struct effect effect;

	while (outbox_next(&solo->out, &effect)) {
		if (effect.kind == EFFECT_CONNECT) {
			counts.connects++;
			counts.connected = effect.link;
			counts.dial = *effect.dial;
		} else if (effect.kind == EFFECT_CLOSE) {
			counts.closes++;
			counts.closed = effect.link;
			counts.reason = effect.reason;
		} else if (effect.kind == EFFECT_SEND) {
			struct announce_message message;

			assert_int_equal(announce_wire_get(blob_bytes(effect.payload), &message), OK);
			counts.of_kind[message.kind]++;
			counts.last = message;
			if (message.kind == ANNOUNCE_GOSSIP) {
				counts.sends++;
				counts.sent_to = effect.link;
				assert_int_equal(entry_peek(message.whole[0].signed_bytes, &counts.said), OK);
			}
		}
		effect_drop(&effect);
	}
	return counts;
}

static inline unsigned facts(struct solo *solo, struct announce_fact *last)
{
	struct announce_fact fact;
	unsigned count = 0;

	while (announce_next_fact(solo->announce, &fact)) {
		*last = fact;
		count++;
	}
	return count;
}

#endif
