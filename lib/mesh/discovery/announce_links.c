/*
 * announce_links.c - links, and the neighbours they make.
 *
 *     we dial   DIALLING --linked--> UP --unlinked--> gone
 *     they dial     (new) --linked--> UP, or WAITING for its first word while we are full
 *                                     | a better link to the same peer, a goodbye, or no room
 *                                     v
 *                                  CLOSING --unlinked--> gone
 *
 * A neighbour has one link. When two nodes dial each other at once, both keep the link that the smaller id opened. Of two
 * links that the same side opened, both keep the newer one: the older may be dead without anybody having noticed, because its
 * node was restarted with the same key.
 */
#include "core/base/check.h"
#include "core/base/memory.h"
#include "mesh/discovery/announce_internal.h"
#include "core/wire/limits.h"

/* The oldest links of an overloaded node stay. A crowd of new peers would otherwise end each link before it carried a refutation. */
#define ANCHORS 3
_Static_assert(ANCHORS < ANNOUNCE_NEIGHBOURS, "a node that evicts has a neighbour that is no anchor");

static const char protocol[] = "announce";

static bool is_ours(const struct link *link)
{
	return link->id % 2 == 0;
}

static struct announce_link *link_new(struct announce *announce, link_id id, struct contact *contact)
{
	struct announce_link *link = memory_new(sizeof(*link));

	ASSERT(number_table_get(&announce->links, id) == NULL);
	link->link.id = id;
	link->contact = contact;
	number_table_put(&announce->links, id, link);
	return link;
}

void announce_links_dial(struct announce *announce, struct contact *contact, struct outbox *out)
{
	ASSERT(contact->link == 0);
	ASSERT(!announce->options.guest);
	contact->link = outbox_connect(out, &contact->dial);
	link_new(announce, contact->link, contact)->state = LINK_DIALLING;
	announce->dialling += announce_contacts_is_promising(contact);
}

static void log_link(const struct announce *announce, const char *what, const struct id *peer, enum error reason)
{
	char text[ID_SHORT_SIZE];

	if (!log_wants(announce->options.log, LOG_DEBUG))
		return;
	id_format_short(peer, text);
	log_event(announce->options.log, LOG_DEBUG, announce->now, protocol, "%s peer=%s reason=%s", what, text,
		error_name(reason));
}

/* The link no longer makes its peer a neighbour, but we know it until unlinked(). */
static void close_link(struct announce_link *link, enum error reason, struct outbox *out)
{
	ASSERT(link->state == LINK_UP || link->state == LINK_WAITING);
	link->state = LINK_CLOSING;
	outbox_close(out, link->link.id, reason);
}

static void neighbour_up(struct announce *announce, struct announce_link *link, struct outbox *out)
{
	link->state = LINK_UP;
	id_table_put(&announce->neighbours, &link->link.peer, link);
	broadcast_peer_up(&announce->broadcast, &link->link.peer);
	membership_remove(&announce->membership, &link->link.peer);
	log_link(announce, "neighbour-up", &link->link.peer, OK);
	announce_put_fact(announce, &(struct announce_fact){.kind = ANNOUNCE_NEIGHBOUR_UP, .peer = link->link.peer});
	announce_greet(announce, link, out);
}

static void neighbour_down(struct announce *announce, struct announce_link *link, enum error reason)
{
	struct announce_link *gone = id_table_remove(&announce->neighbours, &link->link.peer);

	ASSERT(gone == link);
	announce_calm_disturb(announce);
	broadcast_peer_down(&announce->broadcast, &link->link.peer);
	/* HyParView, DISCONNECT: a peer whose link ended in good order is still there, and may be asked another time. */
	if (reason == ERROR_CANCELLED || reason == ERROR_NO_CAPACITY)
		membership_add(&announce->membership, &link->link.peer, &announce->rng);
	log_link(announce, "neighbour-down", &link->link.peer, reason);
	announce_put_fact(announce, &(struct announce_fact){.kind = ANNOUNCE_NEIGHBOUR_DOWN, .peer = link->link.peer,
		.reason = reason});
	announce_contacts_neighbour_down(announce, link);
}

static bool is_better(
	const struct announce *announce, const struct announce_link *link, const struct announce_link *other)
{
	bool we_are_smaller = id_compare(&announce->catalog->self, &link->link.peer) < 0;

	if (is_ours(&link->link) == is_ours(&other->link))
		return true;   /* of two links that the same side opened, the newer one */
	return is_ours(&link->link) == we_are_smaller;
}

static void settle_duplicate(struct announce *announce, struct announce_link *link, struct announce_link *other,
	struct outbox *out)
{
	ASSERT(other->state == LINK_UP);
	log_link(announce, "duplicate", &link->link.peer, ERROR_CANCELLED);
	if (!is_better(announce, link, other)) {
		close_link(link, ERROR_CANCELLED, out);
		return;
	}
	link->state = LINK_UP;
	/* The peer stays a neighbour all the while: no facts. What the old link held may be lost, so the peer is greeted anew. */
	close_link(other, ERROR_CANCELLED, out);
	link->up_at = other->up_at;
	id_table_put(&announce->neighbours, &link->link.peer, link);
	announce_greet(announce, link, out);
}

/* Gives a link its place, in that of another neighbour if necessary, or lets it wait for its first word, or closes it. */
static void place(struct announce *announce, struct announce_link *link, struct announce_link *other, struct outbox *out)
{
	bool is_full = announce->neighbours.count >= ANNOUNCE_NEIGHBOURS_MAX;

	if (link->contact == NULL && is_full && other == NULL)
		return;
	if (link->contact != NULL && other == NULL) {
		bool is_urgent = announce_views_is_urgent(announce, link->contact);

		if ((link->contact->is_probe && !announce_contacts_wants_more(announce)) || (is_full && !is_urgent)) {
			close_link(link, ERROR_CANCELLED, out);
			return;
		}
		if (is_full)
			announce_links_evict(announce, out);
	}
	if (link->contact != NULL)
		announce_views_first_word(announce, link, out);
	if (other != NULL)
		settle_duplicate(announce, link, other, out);
	else
		neighbour_up(announce, link, out);
}

void announce_links_linked(struct announce *announce, const struct link *opened, struct outbox *out)
{
	struct announce_link *link = number_table_get(&announce->links, opened->id);
	struct announce_link *other = id_table_get(&announce->neighbours, &opened->peer);

	if (link == NULL) {
		ASSERT(!is_ours(opened));
		link = link_new(announce, opened->id, NULL);
	} else {
		ASSERT(link->state == LINK_DIALLING);
		announce->dialling -= announce_contacts_is_promising(link->contact);
		announce_contacts_succeeded(announce);
		link->contact->answered = opened->peer;
		announce_names_answered(announce, link->contact);
	}
	link->link.peer = opened->peer;
	link->state = LINK_WAITING;
	link->up_at = link->heard_at = announce->now;
	link->quiet = rng_jitter(&announce->rng, ANNOUNCE_QUIET, ANNOUNCE_QUIET_JITTER);
	/* A bootstrap address may be our own. Once we know that, the link has served its purpose. */
	if (announce->options.guest || id_equal(&opened->peer, &announce->catalog->self)) {
		close_link(link, ERROR_CANCELLED, out);
		return;
	}
	announce_doubts_heard(announce, link, out);
	place(announce, link, other, out);
}

static void dial_failed(
	struct announce *announce, struct announce_link *link, enum error reason, struct outbox *out)
{
	struct contact *contact = link->contact;

	ASSERT(contact != NULL);
	announce->dialling -= announce_contacts_is_promising(contact);
	announce_contacts_unanswered(announce, contact);
	announce_strangers_dial_failed(announce, contact, reason);
	if (!id_is_zero(&contact->answered))
		announce_doubts_dial_failed(announce, &contact->answered, out);
	log_link(announce, "dial-failed", &contact->dial.peer, reason);
	if (contact->kind == CONTACT_BOOTSTRAP && reason != ERROR_CANCELLED)
		announce_put_fact(announce, &(struct announce_fact){.kind = ANNOUNCE_NEIGHBOUR_DOWN,
			.peer = contact->dial.peer, .reason = reason, .bootstrap = true, .address = contact->dial.address[0]});
}

/*
 * Does the end of this link cast doubt on the peer? It does if the link broke. It also does if the host of a listed peer says
 * that nobody is there: the peer may have gone before any link to it was up, and then only a node that dials it can notice. The
 * failure of a probe is no new doubt, because somebody has one already.
 */
static bool is_doubtful(const struct announce_link *link, enum error reason)
{
	if (link->state == LINK_UP)
		return announce_contacts_is_line_broken(reason);
	return link->state == LINK_DIALLING && reason == ERROR_REFUSED && !link->contact->is_probe;
}

void announce_links_unlinked(struct announce *announce, link_id id, enum error reason, struct outbox *out)
{
	struct announce_link *link = number_table_remove(&announce->links, id);
	struct id peer;
	bool doubts;

	ASSERT(link != NULL);
	peer = link->state == LINK_DIALLING ? link->contact->answered : link->link.peer;
	doubts = is_doubtful(link, reason);
	switch (link->state) {
	case LINK_DIALLING:
		dial_failed(announce, link, reason, out);
		break;
	case LINK_UP:
		neighbour_down(announce, link, reason);
		break;
	case LINK_WAITING:
		break;
	case LINK_CLOSING:
		/* We closed it. If its contact is still wanted, it is not dialled again at once. */
		if (link->contact != NULL)
			announce_contacts_failed(announce, link->contact);
		break;
	}
	if (link->contact != NULL)
		announce_contacts_unlinked(announce, link->contact);
	announce->drawn_revision = UINT64_MAX;   /* there may be room for somebody else now */
	memory_free(link);
	if (doubts)
		announce_doubts_begin(announce, &peer, out);
}

static void send_on(
	struct announce *announce, struct announce_link *link, struct blob *message, struct outbox *out)
{
	ASSERT(link->state == LINK_UP || link->state == LINK_WAITING);
	/* A neighbour that leaves this much unacknowledged misses some news. Anti-entropy brings it when the neighbour is back. */
	if (link->outstanding + blob_size(message) > LINK_OUTSTANDING_MAX)
		return;
	link->outstanding += blob_size(message);
	announce->counters.messages_sent++;
	announce->counters.bytes_sent += blob_size(message);
	outbox_send(out, link->link.id, blob_keep(message));
}

void announce_links_flood(struct announce *announce, const struct id *from, const struct id *owner,
	struct blob *message, struct outbox *out)
{
	for (size_t i = 0; i < announce->neighbours.count; i++) {
		const struct id *peer = &announce->neighbours.slot[i].key;

		if ((from != NULL && id_equal(peer, from)) || (owner != NULL && id_equal(peer, owner)))
			continue;
		send_on(announce, announce->neighbours.slot[i].value, message, out);
	}
}

void announce_links_tell(struct announce *announce, struct announce_link *link, const struct announce_message *message,
	struct outbox *out)
{
	struct blob *blob = announce_wire_put(message);

	send_on(announce, link, blob, out);
	blob_drop(blob);
}

static size_t count_older(const struct announce *announce, const struct announce_link *than)
{
	size_t count = 0;

	TABLE_EACH (const struct announce_link, link, &announce->neighbours)
		count += link->up_at < than->up_at || (link->up_at == than->up_at && id_compare(&link->link.peer, &than->link.peer) < 0);
	return count;
}

void announce_links_evict(struct announce *announce, struct outbox *out)
{
	size_t spared = announce_is_overloaded(announce) ? ANCHORS : 0;
	struct announce_link *evicted = NULL;

	TABLE_EACH (struct announce_link, link, &announce->neighbours)
		if (count_older(announce, link) == spared)
			evicted = link;
	ASSERT(evicted != NULL);
	neighbour_down(announce, evicted, ERROR_CANCELLED);
	close_link(evicted, ERROR_CANCELLED, out);
}

void announce_links_admit(struct announce *announce, struct announce_link *link, struct outbox *out)
{
	struct announce_link *other = id_table_get(&announce->neighbours, &link->link.peer);

	ASSERT(link->state == LINK_WAITING && link->contact == NULL);
	if (other == NULL && announce->neighbours.count >= ANNOUNCE_NEIGHBOURS_MAX)
		announce_links_evict(announce, out);
	place(announce, link, other, out);
}

void announce_links_refuse(struct announce_link *link, enum error reason, struct outbox *out)
{
	ASSERT(link->state == LINK_WAITING);
	close_link(link, reason, out);
}

void announce_links_bury(struct announce *announce, const struct id *peer, struct outbox *out)
{
	struct announce_link *link = id_table_get(&announce->neighbours, peer);

	if (link == NULL)
		return;
	neighbour_down(announce, link, ERROR_IDLE);
	close_link(link, ERROR_IDLE, out);
}

/* A link that waits for a place and says nothing gets none. */
void announce_links_tick(struct announce *announce, struct outbox *out)
{
	TABLE_EACH (struct announce_link, link, &announce->links)
		if (link->state == LINK_WAITING && link->up_at + ANNOUNCE_STEADY <= announce->now)
			announce_links_refuse(link, ERROR_NO_CAPACITY, out);
}

msec announce_links_deadline(const struct announce *announce)
{
	msec due = MSEC_NEVER;

	TABLE_EACH (const struct announce_link, link, &announce->links)
		if (link->state == LINK_WAITING)
			due = msec_min(due, link->up_at + ANNOUNCE_STEADY);
	return due;
}

void announce_links_part(struct announce *announce, const struct id *peer, struct outbox *out)
{
	struct announce_link *link = id_table_get(&announce->neighbours, peer);

	/* OK: what we still owe the peer is delivered first, because it may be waiting for acknowledgements. */
	if (link != NULL) {
		neighbour_down(announce, link, ERROR_GRACEFUL);
		close_link(link, OK, out);
	}
	announce_contacts_departed(announce, peer);
}

void announce_links_free(struct announce *announce)
{
	number_table_free_all(&announce->links);
	id_table_fini(&announce->neighbours);
}

void announce_links_check(const struct announce *announce)
{
	size_t up = 0;
	size_t dialling = 0;

	ASSERT(announce->neighbours.count <= ANNOUNCE_NEIGHBOURS_MAX);
	for (size_t i = 0; i < announce->links.count; i++) {
		const struct announce_link *link = announce->links.slot[i].value;

		ASSERT(link->link.id == announce->links.slot[i].key);
		ASSERT(is_ours(&link->link) == (link->contact != NULL));
		ASSERT(link->outstanding <= LINK_OUTSTANDING_MAX);
		ASSERT(link->bad <= ANNOUNCE_BAD_MAX + 1);
		if (link->contact != NULL)
			ASSERT(link->contact->link == link->link.id);
		if (link->state == LINK_UP)
			ASSERT(id_table_get(&announce->neighbours, &link->link.peer) == link);
		up += link->state == LINK_UP;
		dialling += link->state == LINK_DIALLING && announce_contacts_is_promising(link->contact);
	}
	ASSERT(up == announce->neighbours.count);
	ASSERT(dialling == announce->dialling);
	ASSERT(id_table_get(&announce->neighbours, &announce->catalog->self) == NULL);
}
