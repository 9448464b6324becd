/*
 * announce_internal.h - what the parts of announce share.
 *
 *     announce.c            our entry, the machine
 *     announce_gossip.c     entries and goodbyes of others: Plumtree, with broadcast.[ch]
 *     announce_views.c      joining, random walks, priorities: HyParView, with membership.[ch]
 *     announce_doubts.c     pings, probes, suspicions, with suspicion.[ch]
 *     announce_calm.c       fewer pings while nothing changes
 *     announce_links.c      links and neighbours
 *     announce_contacts.c   whom to dial, and when
 *     announce_names.c      host names with several addresses
 *     announce_strangers.c  the lost, and mixing
 */
#ifndef DISCOVERY_ANNOUNCE_INTERNAL_H
#define DISCOVERY_ANNOUNCE_INTERNAL_H

#include "core/base/queue.h"
#include "mesh/discovery/announce.h"
#include "mesh/discovery/announce_wire.h"
#include "mesh/discovery/broadcast.h"
#include "mesh/discovery/membership.h"
#include "mesh/discovery/suspicion.h"

enum contact_kind {
	CONTACT_BOOTSTRAP,   /* dialled for ever */
	CONTACT_DRAWN,       /* from the catalog; kept as a memory of when it may be drawn again */
	CONTACT_ONCE         /* a hint, one of the lost, a stranger: removed when its link ends */
};

/* A peer or an address to dial. */
struct contact {
	enum contact_kind kind;
	struct dial dial;
	struct id answered;      /* who it is: dial.peer, or the peer that answered there last; zero: not known yet */
	link_id link;            /* our link to it, until unlinked(); 0: none */
	msec retry_at;
	msec retry_span;         /* the next wait, before jitter */
	bool is_urgent;          /* may take a neighbour's place: the end of a joining walk, the lost, early mixing */
	bool is_lost;            /* one of announce.lost: it may not exist any more */
	bool is_probe;           /* dialled only to see whether it answers; not kept unless there is room */
	struct name_address *address;   /* a bootstrap peer given by name: all its addresses, sorted */
	size_t address_count;
	struct contact *name;    /* the bootstrap contact of which this one tries a single address; NULL: none */
};

enum announce_link_state { LINK_DIALLING, LINK_WAITING, LINK_UP, LINK_CLOSING };

struct announce_link {
	struct link link;        /* peer: zero while dialling */
	enum announce_link_state state;
	struct contact *contact; /* NULL: the peer opened it */
	msec up_at;
	msec heard_at;
	msec quiet;              /* msec after heard_at until a ping is due; ANNOUNCE_QUIET_SPOKE more if we spoke last */
	bool has_spoken_last;    /* as far as we know, we did: the peer acknowledged our message after its own last one */
	msec early;              /* msec by which the next ping is advanced */
	bool we_relax;           /* our last RELAX was an offer */
	bool they_relax;         /* the peer's was */
	msec ping_due;           /* when a healthy node expects the answer; 0: no ping is open; MSEC_NEVER: in doubt already */
	bool has_spoken;         /* the peer's first word, JOIN or NEIGHBOR, was heard */
	bool has_joined;         /* it was JOIN: the peer knows nobody */
	size_t outstanding;      /* bytes sent and not acknowledged */
	unsigned bad;            /* entries on it that were malformed or badly signed */
	struct {
		struct id peer;
		msec at, drift;  /* drift 0: there is none */
	} late;                  /* an entry that was too old; see is_steadily_late */
	bool skew_named;         /* the log has named its clock */
};

/* A neighbour that asked us whether `target` is alive, and waits for the answer. */
#define ASKERS_MAX 32
struct announce_asker {
	struct id asker;
	struct id target;
	msec until;
};

struct announce {
	struct announce_options options;
	struct catalog *catalog;
	struct rng rng;
	msec now;                /* the newest time that we were given */
	msec wall;               /* the wall clock at wall_at */
	msec wall_at;

	struct card card;        /* what the next entry will say */
	struct entry *entry;     /* newest signed; NULL: none yet, or a guest */
	msec signed_at;
	msec sign_at;            /* when a pending change is signed; MSEC_NEVER: there is none */
	msec announce_at;                /* when the next periodic version is signed */
	enum { PLAN_SMALL, PLAN_OPEN, PLAN_FINAL } plan;   /* announce_at was chosen for a small network; may move; stays */
	msec refresh_at;         /* PLAN_OPEN: the latest time to which it may move */
	bool unsent;             /* signed without an outbox at hand: flooded at the next chance */
	bool departed;

	struct number_table links;       /* link id -> struct announce_link, ours and theirs */
	struct id_table neighbours;      /* peer -> struct announce_link, the one that is LINK_UP */
	size_t dialling;                 /* links in LINK_DIALLING, of promising contacts */
	struct contact **contact;        /* in the order they were added */
	size_t contact_count;
	size_t contact_capacity;
	uint64_t drawn_revision;         /* the catalog's revision when we last searched it for peers to dial */
	msec draw_at;                    /* no draw before then: a catalog full of dead peers must not cause a storm of dials */
	msec draw_span;

	struct lost *lost;               /* lost[0 .. lost_count), in no order */
	size_t lost_count;
	size_t lost_capacity;
	msec lost_at;                    /* when the next of them is dialled; MSEC_NEVER: there is none */
	msec mix_at;
	msec mix_span;
	size_t mix_live;                 /* live peers at the last mixing */

	struct membership membership;
	struct broadcast broadcast;
	struct suspicion suspicion;
	struct announce_counters counters;
	struct announce_asker asker[ASKERS_MAX];
	size_t asker_count;
	msec shuffle_at;
	msec calm_at;                    /* ANNOUNCE_CALM_AFTER after the last disturbance */
	bool is_calm;
	msec flood_at;                   /* when the current FLOOD_SPAN began */
	uint64_t flood_count;            /* news that anti-entropy has brought since then */
	bool is_joining;                 /* see announce_set_joining */
	bool is_unbundling;              /* more news of the same message follows */
	bool has_slept;                  /* no call came for long: the others were not silent, we were away */

	struct queue facts;              /* struct announce_fact */
};

/* announce.c */
void announce_put_fact(struct announce *announce, const struct announce_fact *fact);
void announce_greet(struct announce *announce, struct announce_link *link, struct outbox *out);   /* a new neighbour */

/* announce_gossip.c */
void announce_gossip_spread(struct announce *announce, struct entry *news, unsigned round, const struct id *from,
	struct outbox *out);
void announce_gossip_offer(struct announce *announce, struct entry *news, const struct id *from, struct outbox *out);
void announce_gossip_greet(struct announce *announce, struct announce_link *link, struct outbox *out);   /* recent news */
void announce_gossip_send_newest(struct announce *announce, struct announce_link *link, const struct id *peer, unsigned round,
	struct outbox *out);
bool announce_gossip_is_young(const struct announce *announce, const struct version *version);   /* by its clock */
bool announce_gossip_is_pilot(const struct announce *announce, const struct id *peer);   /* see broadcast.h */
void announce_gossip_carry_out(struct announce *announce, struct outbox *out);   /* sends what broadcast wants sent */
enum error announce_gossip_receive(struct announce *announce, struct announce_link *link,
	const struct announce_message *message, struct outbox *out);

/* announce_views.c */
void announce_views_first_word(struct announce *announce, struct announce_link *link, struct outbox *out);
bool announce_views_is_urgent(const struct announce *announce, const struct contact *contact);
void announce_views_receive(struct announce *announce, struct announce_link *link,
	const struct announce_message *message, struct outbox *out);
void announce_views_tick(struct announce *announce, struct outbox *out);

/* announce_doubts.c */
void announce_doubts_heard(struct announce *announce, struct announce_link *link, struct outbox *out);
/* A flood or a wave restarts the timers of many links at once. Advances the next ping at random, which finds a crash sooner. */
void announce_doubts_stagger(struct announce *announce, struct announce_link *link);
void announce_doubts_begin(struct announce *announce, const struct id *peer, struct outbox *out);
void announce_doubts_dial_failed(struct announce *announce, const struct id *peer, struct outbox *out);
void announce_doubts_receive(struct announce *announce, struct announce_link *link,
	const struct announce_message *message, struct outbox *out);
void announce_doubts_greet(struct announce *announce, struct announce_link *link, struct outbox *out);
/* The catalog has taken `news`. from: the peer that sent it by anti-entropy; NULL: it is fresh, from a hello or from gossip. */
void announce_doubts_on_news(struct announce *announce, const struct id *from, const struct entry *news, struct outbox *out);
void announce_doubts_tick(struct announce *announce, struct outbox *out);
msec announce_doubts_deadline(const struct announce *announce);

/* announce_calm.c */
bool announce_calm_is_large(const struct announce *announce);   /* the network has more than ANNOUNCE_SMALL nodes */
void announce_calm_disturb(struct announce *announce);
void announce_calm_tick(struct announce *announce, struct outbox *out);
msec announce_calm_deadline(const struct announce *announce);

/* announce_links.c; announce_links_flood sends to every neighbour except `from` and `owner` (borrowed, may be NULL). */
void announce_links_dial(struct announce *announce, struct contact *contact, struct outbox *out);
void announce_links_linked(struct announce *announce, const struct link *link, struct outbox *out);
void announce_links_unlinked(struct announce *announce, link_id link, enum error reason, struct outbox *out);
void announce_links_flood(struct announce *announce, const struct id *from, const struct id *owner,
	struct blob *message, struct outbox *out);
void announce_links_tell(struct announce *announce, struct announce_link *link, const struct announce_message *message,
	struct outbox *out);
/*
 * Makes room: the neighbour of longest standing moves to the passive view. HyParView evicts a random one, which is often a peer
 * that came a moment ago and knows nobody else yet.
 */
void announce_links_evict(struct announce *announce, struct outbox *out);
void announce_links_admit(struct announce *announce, struct announce_link *link, struct outbox *out);   /* it was WAITING */
void announce_links_refuse(struct announce_link *link, enum error reason, struct outbox *out);
void announce_links_bury(struct announce *announce, const struct id *peer, struct outbox *out);   /* the peer is dead */
void announce_links_tick(struct announce *announce, struct outbox *out);
msec announce_links_deadline(const struct announce *announce);
void announce_links_part(struct announce *announce, const struct id *peer, struct outbox *out);   /* the peer said goodbye */
void announce_links_free(struct announce *announce);
void announce_links_check(const struct announce *announce);

/* announce_contacts.c */
void announce_contacts_init(struct announce *announce);
void announce_contacts_add(struct announce *announce, enum contact_kind kind, const struct dial *dial);
size_t announce_contacts_add_bootstrap(struct announce *announce, const struct dial *dial);   /* returns its number */
struct contact *announce_contacts_bootstrap(const struct announce *announce, size_t number);
bool announce_contacts_is_satisfied(const struct announce *announce, const struct contact *contact);
/* Whether its dial counts in announce.dialling. Dials that often fail must not keep us from dialling members. */
bool announce_contacts_is_promising(const struct contact *contact);
void announce_contacts_move(struct announce *announce, size_t number, const struct dial *dial, struct outbox *out);
void announce_contacts_tick(struct announce *announce, struct outbox *out);   /* dials the contacts that are due */
msec announce_contacts_deadline(const struct announce *announce);
/* The link of a contact ended, or nobody answered its dial: it is dialled again after a back-off. */
void announce_contacts_failed(struct announce *announce, struct contact *contact);
void announce_contacts_unanswered(struct announce *announce, struct contact *contact);
bool announce_contacts_wants_more(const struct announce *announce);
bool announce_contacts_is_line_broken(enum error reason);
/* Dials a peer now, unless we have or are dialling a link to it. false: it cannot be dialled. */
bool announce_contacts_dial_now(struct announce *announce, const struct id *peer, bool is_probe, struct outbox *out);
/* A listed peer that may be dialled now: the first from a random place on, which is as good as random. NULL: there is none. */
const struct id *announce_contacts_draw_listed(struct announce *announce);
void announce_contacts_succeeded(struct announce *announce);
void announce_contacts_neighbour_down(struct announce *announce, const struct announce_link *link);
void announce_contacts_unlinked(struct announce *announce, struct contact *contact);   /* its link is gone */
/* With stretched timers, delays the next dial at random. All nodes would otherwise dial an overloaded bootstrap peer at once. */
void announce_contacts_declared_dead(struct announce *announce, const struct id *peer);
void announce_contacts_departed(struct announce *announce, const struct id *peer);
void announce_contacts_free(struct announce *announce);
void announce_contacts_check(const struct announce *announce);

/* announce_names.c */
void announce_names_resolved(struct announce *announce, size_t number, struct announce_addresses list, struct outbox *out);
void announce_names_answered(struct announce *announce, struct contact *contact);   /* after contact->answered was set */
void announce_names_unlinked(const struct contact *contact);

/* announce_strangers.c */
void announce_strangers_init(struct announce *announce);
void announce_strangers_dial_failed(struct announce *announce, const struct contact *contact, enum error reason);
void announce_strangers_tick(struct announce *announce, struct outbox *out);
msec announce_strangers_deadline(const struct announce *announce);
void announce_strangers_free(struct announce *announce);
void announce_strangers_check(const struct announce *announce);

static inline msec announce_stretch(const struct announce *announce, msec span)
{
	return span * local_health_multiplier(&announce->suspicion.health);
}

static inline bool is_self(const struct announce *announce, const struct id *peer)
{
	return id_equal(peer, &announce->catalog->self);
}

#endif
