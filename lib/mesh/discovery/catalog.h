/*
 * catalog.h - who is known: the newest entry of every peer of this network, the goodbyes of peers that left, and the
 * events that tell a reader what changed.
 *
 * A goodbye stays as a tombstone for purge_after, so that an older entry that still travels cannot bring its peer
 * back. A peer is stale when *we* have not heard news of it for long; its own clock does not matter.
 *
 * If the entries are too many bytes, the largest goes, and of equals the one with the largest id. So no member can fill the
 * memory of others or crowd out those that say little, and full catalogs that heard the same still keep the same.
 */
#ifndef DISCOVERY_CATALOG_H
#define DISCOVERY_CATALOG_H

#include "core/base/log.h"
#include "mesh/discovery/entry.h"
#include "mesh/discovery/peer_table.h"
#include "core/wire/limits.h"

#define CATALOG_PURGE_AFTER 300000   /* msec without news until a peer is dropped */
#define CATALOG_SETTLE 4000          /* msec until a refresh should have reached everybody */

enum catalog_result {
	CATALOG_NEW,         /* first entry of the peer, or the first after its goodbye */
	CATALOG_UPDATED,     /* newer than the one we had, or the same version as an excerpt (excerpt.h) */
	CATALOG_LEFT,        /* a goodbye that ended a live entry, or a first or newer goodbye of a peer without one */
	CATALOG_KNOWN,       /* the same version as ours */
	CATALOG_OLDER,       /* older than ours, or than a goodbye */
	CATALOG_FOREIGN,     /* another network */
	CATALOG_REFUSED      /* no room, or about ourselves: nobody else speaks for us */
};

bool catalog_is_news(enum catalog_result result);   /* CATALOG_NEW, CATALOG_UPDATED or CATALOG_LEFT */

struct catalog_peer {
	struct entry *entry;       /* an entry, or the goodbye of a tombstone */
	msec heard_at;             /* when the newest version got here, less the age it had by then: may be negative */
	uint32_t rtt_us : 28;      /* 0: unknown; at most 2^28 - 1, more than 4 minutes */
	uint32_t way : 2;          /* enum way: how we reach it */
	bool is_refresh : 1;       /* the newest version says the same as the one before it */
	bool is_suspected : 1;     /* departed without a goodbye: hidden until a newer version comes */
	uint32_t before;           /* for a refresh: msec between the version before it and this one; 0: too long for this field */
};

/* PEER_UPDATED: the peer says something else than before, or was restarted. A mere new announcement is no event. */
enum catalog_event_kind { PEER_DISCOVERED, PEER_UPDATED, PEER_DEPARTED };

struct catalog_event {
	enum catalog_event_kind kind;
	struct entry *entry;       /* the newest known (PEER_DEPARTED: the last entry); the reader drops it */
};

/* Lets the nodes of a simulator share decoded entries, so that each is verified and stored once. Programs have none. */
struct entry_cache {
	struct entry *(*find)(const struct entry_cache *cache, struct bytes signed_bytes);   /* borrowed; NULL: absent */
	void (*add)(struct entry_cache *cache, struct entry *entry);                         /* kept */
};

struct catalog {
	struct id network;
	struct id self;
	const struct crypto *crypto;
	const struct log *log;
	msec purge_after;
	size_t bytes_max;               /* CATALOG_BYTES_MAX */
	size_t bytes;                   /* of all entries, signed */
	bool told_full;                 /* the user knows that entries are left out */
	struct peer_table peers;        /* own entry and tombstones included */
	struct entry_cache *pool;       /* borrowed: entries shared with other nodes of this process; NULL: none */
	size_t live;                    /* peers that are neither tombstones nor suspected, self included */
	uint64_t revision;              /* grows with every change of any entry */
	msec oldest;                    /* not later than any heard_at but our own; MSEC_NEVER: nobody to purge */
	msec wall_ahead;                /* wall clock minus `now`; MSEC_NEVER: not told yet */
	struct version rival;           /* newest version of our own id that came from elsewhere; zero: none. Another live
	                                   process has our key, or our clock was set back */
	struct entry *rival_entry;      /* that version, until it is taken; NULL */
	struct catalog_event event[CATALOG_EVENTS_MAX];   /* ring */
	size_t event_first;
	size_t event_count;
	uint64_t events_lost;           /* events not read in time; the reader takes and clears this */
	uint64_t events_of[PEER_DEPARTED + 1];   /* since the start, by their kinds */
	uint64_t entries_refused;       /* malformed, badly signed or foreign ones, skipped */
};

void catalog_init(struct catalog *catalog, const struct id *network, const struct id *self, const struct crypto *crypto,
	const struct log *log);
void catalog_fini(struct catalog *catalog);

/*
 * Puts an entry; kept. Our own entry is put with catalog_put_self. heard_at: now, or earlier if somebody else had the entry
 * before us, by the time that they had it: so a silent peer ends everywhere at the same time.
 */
enum catalog_result catalog_put(struct catalog *catalog, msec heard_at, struct entry *entry);
/* Puts our own entry, or our goodbye. */
void catalog_put_self(struct catalog *catalog, msec now, struct entry *entry);

/*
 * Decodes and verifies an entry, and puts it. On CATALOG_NEW, _UPDATED and _LEFT, *entry is borrowed from the catalog (entry
 * may be NULL). An entry that is no news is not verified: the result then says nothing about its signature.
 */
MUST_CHECK enum error catalog_put_signed(struct catalog *catalog, msec heard_at, struct bytes signed_bytes,
	enum catalog_result *result, struct entry **entry);

/* Reads the head of an entry, and verifies nothing. ERROR_MALFORMED. */
MUST_CHECK enum error catalog_peek(const struct catalog *catalog, struct bytes signed_bytes, struct entry_label *out);

/* Says what would become of this entry if its signature is good. */
enum catalog_result catalog_judge(const struct catalog *catalog, const struct entry_label *head);

/*
 * The peer did not refute its suspicion. Hides it like a departed one, with PEER_DEPARTED, unless something newer than
 * `version` is known. This is no goodbye: anti-entropy still knows the version. So catalogs that heard of the crash have the
 * same digest as those that did not, and nobody sends the dead entry in circles. false: there was nothing to hide.
 */
bool catalog_suspect(struct catalog *catalog, msec now, const struct id *peer, const struct version *version);

/* NULL: unknown, left or thought dead. */
const struct catalog_peer *catalog_find(const struct catalog *catalog, const struct id *peer);
/* Live peers in id order: start with *at = 0; NULL at the end. A change of the catalog ends the walk. */
const struct catalog_peer *catalog_next(const struct catalog *catalog, size_t *at);
#define CATALOG_EACH(peer, catalog) \
	for (size_t peer##_at = 0, peer##_once = 1; peer##_once; peer##_once = 0) \
		for (const struct catalog_peer *peer; (peer = catalog_next(catalog, &peer##_at)) != NULL;)

/* The version known of a peer, goodbyes included, as anti-entropy compares it. false: the peer is not known. */
bool catalog_version(const struct catalog *catalog, const struct id *peer, struct version *version, bool *is_goodbye);
/* What the newest entry of a peer says that it understands (skill.h), also if it is thought dead. 0: not known. */
uint64_t catalog_skills(const struct catalog *catalog, const struct id *peer);
/* The peer is known, and thought dead: catalog_suspect. */
bool catalog_is_suspected(const struct catalog *catalog, const struct id *peer);
/*
 * Sums of the marks of all entries that are no goodbyes, the suspected included: equal for catalogs that know the same.
 * A peer could make hashes collide at great expense, but it would hide only its own entry.
 *
 * At any moment some peer has just announced itself again, so digests of large catalogs would never be equal. Therefore a
 * refresh that was made after `cut` (wall clock of its owner, msec) counts as the version before it: what was made before the
 * cut is everywhere by now, or was lost. A version that says anything new always counts. If a clock is so wrong that neither
 * version is before the cut, the newest counts.
 */
struct catalog_digest {
	uint64_t part[2];
};
uint64_t catalog_cut(const struct catalog *catalog, msec now);
struct catalog_digest catalog_digest(const struct catalog *catalog, uint64_t cut);
struct catalog_digest catalog_digest_living(const struct catalog *catalog, uint64_t cut);   /* without the suspected */
bool catalog_digest_equal(const struct catalog_digest *a, const struct catalog_digest *b);
/* The same, but one sum for each value of the first `bits` bits of the ids: 1 << bits sums of the marks' first parts. */
void catalog_sums(const struct catalog *catalog, uint64_t cut, unsigned bits, uint64_t *sum);
void catalog_sums_living(const struct catalog *catalog, uint64_t cut, unsigned bits, uint64_t *sum);
/* Sets the wall clock, once a turn, for catalog_cut and for other readers. */
void catalog_set_wall(struct catalog *catalog, msec now, msec wall);
msec catalog_wall(const struct catalog *catalog, msec now);   /* MSEC_NEVER: not told yet */

/* Drops a peer without a goodbye, because somebody who knows does not list it any more. Ignored if it is unknown. */
void catalog_forget(struct catalog *catalog, msec now, const struct id *peer);

void catalog_set_rtt(struct catalog *catalog, const struct id *peer, uint64_t rtt_us);
void catalog_set_way(struct catalog *catalog, const struct id *peer, enum way way);

/* Drops peers that have been silent for purge_after, and old tombstones. catalog_deadline says when that is next due. */
void catalog_purge(struct catalog *catalog, msec now);
msec catalog_deadline(const struct catalog *catalog);

/* The entry that revealed a rival, returned once. NULL: there is no new one. The caller drops it. */
struct entry *catalog_take_rival(struct catalog *catalog);

/* Takes the oldest unread event. false: there is none. */
bool catalog_next_event(struct catalog *catalog, struct catalog_event *event);

void catalog_check(const struct catalog *catalog);

#endif
