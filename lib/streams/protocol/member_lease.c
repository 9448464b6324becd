/* member_lease.c - the member's side; see member_lease.h. */
#include "streams/protocol/member_lease.h"

#include "core/base/memory.h"
#include "streams/protocol/source.h"

#define CARRIED_MAX 400 /* fits into one message; a member runs fewer commands, and soon returns the other records */
#define SUSPENSION_MIN 100 /* msec; a smaller change of the offset is within the margin of a lease */
#define RESULT_AGE_MAX 60000 /* msec after its lease for which a result waits for its producer */

/* A record from its arrival until its producer has the result. It outlives its source. */
struct leased_record {
	struct list place; /* in consumer.leased */
	struct id producer;
	link_id link;
	struct carried_record record;
	msec until;
};

static struct leased_record *leased_of(struct list *node)
{
	return LIST_OF(node, struct leased_record, place);
}

static void forget(struct leased_record *leased)
{
	list_remove(&leased->place);
	memory_free(leased);
}

static struct leased_record *find(const struct streams *streams, link_id link, uint64_t offset, struct consumer **owner)
{
	LIST_EACH (place, &streams->consumers) {
		*owner = LIST_OF(place, struct consumer, place);
		LIST_EACH (node, &(*owner)->leased)
			if (leased_of(node)->link == link && leased_of(node)->record.offset == offset)
				return leased_of(node);
	}
	return NULL;
}

static bool is_carried(const struct consumer *consumer, const struct leased_record *leased)
{
	const struct source *source = id_table_get(&consumer->sources, &leased->producer);

	return source == NULL || source->state != SOURCE_RUNNING || source->link->id != leased->link;
}

/* Running records are listed to every producer, because a restarted one may have another identity. */
static void send_renew(struct source *source, struct outbox *out)
{
	struct buffer carried = {0};

	LIST_EACH_SAFE (node, after, &source->consumer->leased) {
		struct leased_record *leased = leased_of(node);
		bool is_own = id_equal(&leased->producer, &source->peer);

		if (leased->record.has_succeeded ? is_own : is_carried(source->consumer, leased))
			stream_wire_put_carried(&carried, &leased->record);
		if (leased->record.has_succeeded && (is_own || source->lease.requested_at - leased->until > RESULT_AGE_MAX))
			forget(leased);
	}
	if (carried.size / STREAM_CARRIED_SIZE <= CARRIED_MAX)
		outbox_send(out, source->link->id, stream_wire_renew(source->lease.requested_at, buffer_bytes(&carried)));
	buffer_fini(&carried);
}

void source_lease_begin(struct source *source, msec now, struct outbox *out)
{
	source->lease = (struct source_lease){.answered_at = now, .standing.blocked = source->lease.standing.blocked};
	if (!source_is_ordered(source))
		return;
	source->lease.standing.progress = PROGRESS_PENDING;
	source_lease_renew(source, now, out);
}

void source_lease_renew(struct source *source, msec now, struct outbox *out)
{
	source->lease.requested_at = now;
	send_renew(source, out);
	if (source_is_ordered(source))
		stream_timer_set(source->consumer->streams, &source->timer, now + MEMBER_LEASE_RENEW_EVERY);
}

enum error source_lease_receive(struct source *source, msec now, const struct lease_grant *grant)
{
	if (source->state != SOURCE_RUNNING || grant->from > source->lease.requested_at)
		return ERROR_MALFORMED;
	source->lease.answered_at = msec_max(source->lease.answered_at, grant->from);
	source->lease.until = msec_max(source->lease.until, grant->from + grant->duration);
	source->lease.standing = grant->standing;
	LIST_EACH_OF (struct leased_record, leased, place, &source->consumer->leased)
		if (now < leased->until && id_equal(&leased->producer, &source->peer))
			leased->until = msec_max(leased->until, source->lease.until);
	return OK;
}

void source_lease_add(struct source *source, uint64_t offset, struct bytes records)
{
	struct bytes record;

	while (source_is_ordered(source) && records_next(&records, &record)) {
		struct leased_record *leased = memory_new(sizeof *leased);

		leased->producer = source->peer;
		leased->link = source->link->id;
		leased->record.offset = offset++;
		leased->record.key = group_mode_key(&source->consumer->options.mode, record);
		leased->until = source->lease.until;
		list_append(&source->consumer->leased, &leased->place);
		source->lease.standing.progress = PROGRESS_PENDING;
	}
}

void source_lease_finish(struct streams *streams, link_id link, uint64_t offset, enum task_outcome outcome, struct outbox *out)
{
	struct consumer *consumer = NULL;
	struct leased_record *leased = find(streams, link, offset, &consumer);

	if (leased == NULL)
		return;
	struct source *source = id_table_get(&consumer->sources, &leased->producer);
	bool was_carried = is_carried(consumer, leased);

	if (was_carried && outcome == TASK_DONE)
		leased->record.has_succeeded = true;
	else
		forget(leased);
	if (was_carried && source != NULL && source->state == SOURCE_RUNNING)
		send_renew(source, out);
}

void source_leases_fini(struct consumer *consumer)
{
	LIST_EACH_SAFE (node, after, &consumer->leased)
		forget(leased_of(node));
}

msec member_lease_until(const struct streams *streams, link_id link, uint64_t offset)
{
	struct consumer *consumer = NULL;
	const struct leased_record *leased = find(streams, link, offset, &consumer);

	return leased != NULL ? leased->until : 0;
}

struct group_standing member_lease_standing(const struct consumer *consumer)
{
	struct group_standing all = {PROGRESS_DRAINED, 0};

	TABLE_EACH (const struct source, source, &consumer->sources) {
		enum group_progress progress = source->lease.standing.progress;

		if (source->state == SOURCE_RUNNING || source->leaders != NULL)
			all.blocked += source->lease.standing.blocked;
		if (source->state != SOURCE_RUNNING)
			continue;
		if (all.progress != PROGRESS_PENDING && (progress == PROGRESS_PENDING || progress > all.progress))
			all.progress = progress;
	}
	return all;
}

enum idle_reason member_lease_reason(const struct consumer *consumer)
{
	enum idle_reason highest = IDLE_UNKNOWN;

	TABLE_EACH (const struct source, source, &consumer->sources)
		if (source->state == SOURCE_RUNNING && source->lease.reason > highest)
			highest = source->lease.reason;
	return highest;
}

void member_lease_probe(struct consumer *consumer, msec now, struct outbox *out)
{
	TABLE_EACH (struct source, source, &consumer->sources)
		if (source->state == SOURCE_RUNNING)
			source_lease_renew(source, now, out);
}

/* The catalog hides a node that has stopped answering, so no source represents it. */
static const struct id *suspected_producer(const struct consumer *consumer, msec now)
{
	const struct catalog *catalog = consumer->streams->catalog;

	for (size_t i = 0; catalog != NULL && consumer->replication == REPLICATION_NONE && i < catalog->peers.count; i++) {
		const struct catalog_peer *peer = peer_table_at(&catalog->peers, i);
		const struct card *card = &peer->entry->card;
		const struct source *source = id_table_get(&consumer->sources, &card->peer);

		if (peer->is_suspected && id_set_has(&card->streams, &consumer->options.stream) &&
			(source == NULL || (source->state == SOURCE_ABSENT && !source->end_seen)) &&
			peer_rule_judge(&consumer->options.producers, now, catalog, &card->peer).allowed)
			return &card->peer;
	}
	return NULL;
}

bool member_lease_is_answered(const struct consumer *consumer, msec probed_at)
{
	TABLE_EACH (const struct source, source, &consumer->sources) {
		if (source->state == SOURCE_RUNNING) {
			if (source->lease.answered_at < probed_at)
				return false;
		} else if (source->state != SOURCE_ENDING && source->state != SOURCE_ENDED && source->state != SOURCE_ABSENT &&
			!source_was_refused(source)) {
			return false;
		}
	}
	return suspected_producer(consumer, probed_at) == NULL;
}

static bool is_unread(const struct source *source)
{
	enum error reason = source->failed ? source->last_loss : OK;

	if (source->leaders != NULL || source->state == SOURCE_ENDING || source->state == SOURCE_ENDED ||
		source->state == SOURCE_ABSENT)
		return false;
	return reason != ERROR_STREAM_NOT_FOUND && reason != ERROR_NO_PERMISSION && !error_refuses_peer(reason);
}

bool member_lease_find_unread(const struct consumer *consumer, msec now, struct id *peer)
{
	const struct id *found = suspected_producer(consumer, now);

	TABLE_EACH (const struct source, source, &consumer->sources)
		if (is_unread(source))
			found = &source->peer;
	if (found != NULL)
		*peer = *found;
	return found != NULL;
}

void lease_clock_update(struct lease_clock *clock, msec now, msec since_boot)
{
	if (clock->void_until == 0)
		*clock = (struct lease_clock){since_boot - now, now};
	else if (since_boot - now > clock->offset + SUSPENSION_MIN)
		*clock = (struct lease_clock){since_boot - now, now + MEMBER_LEASE_VALID};
}

msec lease_clock_convert(const struct lease_clock *clock, msec until)
{
	return until > clock->void_until ? until + clock->offset : 1;
}
