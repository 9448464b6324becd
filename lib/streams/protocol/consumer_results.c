/*
 * consumer_results.c - passes the owner's acknowledgements and results on to the producers.
 *
 * The owner names the link that delivered a record. That link may be gone, so every report is first stored in the producer's
 * read state, and then sent on the current link if there is one.
 */
#include "streams/protocol/source.h"

#include "core/base/check.h"
#include "core/wire/limits.h"
#include "core/work/attempt_rule.h"

#define ANSWER_PART (FRAME_SUBSCRIBE_MAX - 64) /* bytes */

/* The destination of a report about a link. */
struct target {
	struct read_link *link;   /* NULL: the report no longer matters */
	struct read_state *read;
	struct source *source;    /* NULL: no subscription is open now */
	bool is_member;
	bool is_current;          /* `link` is the link of the open subscription */
};

static bool is_open(const struct source *source)
{
	return source != NULL && (source->state == SOURCE_RUNNING || source->state == SOURCE_ENDING);
}

static struct target any_target_of(const struct streams *streams, link_id id)
{
	LIST_EACH_OF (const struct consumer, consumer, place, &streams->consumers) {
		struct read_link *link = number_table_get(&consumer->reads.links, id);
		struct source *source;

		if (link == NULL)
			continue;
		source = is_open(link->state->source) ? link->state->source : NULL;
		return (struct target){.link = link,
			.read = link->state,
			.source = source,
			.is_member = consumer->options.room > 0,
			.is_current = source != NULL && source->reading == link};
	}
	return (struct target){.link = NULL};
}

static struct target target_of(const struct streams *streams, link_id id)
{
	struct target target = any_target_of(streams, id);

	return target.link != NULL && target.link->abandoned > 0 ? (struct target){.link = NULL} : target;
}

void source_report_carried(struct source *source, struct outbox *out)
{
	const struct consumer_options *options = &source->consumer->options;

	if (source->leaders == NULL || options->room == 0 || !options->runs_commands || source_is_ordered(source))
		return;
	uint64_t links = read_state_carried_links(source->read);

	if (links != source->carried_links)
		outbox_send(out, source->link->id, stream_wire_carries(links));
	source->carried_links = links;
}

static void note_acknowledged(const struct target *target, uint64_t next, struct outbox *out)
{
	struct read_state *read = target->read;

	if (target->is_member)
		dedup_log_succeed(&read->dedup, &target->link->dedup, next, out);
	else if (next > read->acknowledged)
		read->acknowledged = next < read->next ? next : read->next;
}

static void send_acknowledged(const struct target *target, uint64_t next, struct outbox *out)
{
	const struct source *source = target->read->source;

	if (target->is_member)
		dedup_log_report(&target->read->dedup, out);
	else if (source != NULL && source_end_takes_progress(source))
		outbox_send(out, source->link->id, stream_wire_taken(next));
	else if (target->source != NULL)
		outbox_send(out, target->source->link->id, stream_wire_taken(next));
}

/* The positions in `parting` are already translated for the producer. */
static void send_parted(struct source *source, const struct parting *parting, struct outbox *out)
{
	link_id link = source->link->id;

	if (parting->exposed > parting->next)
		outbox_send(out, link, stream_wire_exposed(parting->exposed));
	outbox_send(out, link, stream_wire_parted(parting->next, parting->content, parting->stopped));
	source->end.step = END_CONFIRMED;
	source_finish(source);
}

/* Returns `why` with the positions from the read state. */
static struct parting parting_of(const struct source *source, struct parting why)
{
	const struct read_state *read = source->read;
	bool is_member = source->consumer->options.room > 0;

	why.next = is_member ? read->dedup.acknowledged : read->acknowledged;
	why.exposed = is_member ? read->dedup.exposed : read->exposed;
	return why;
}

void consumer_taken(struct streams *streams, link_id id, uint64_t next, struct outbox *out)
{
	struct target target = target_of(streams, id);

	if (target.link == NULL)
		return;
	note_acknowledged(&target, next, out);
	send_acknowledged(&target, next, out);
}

void consumer_done(struct streams *streams, link_id id, uint64_t sequence, enum task_outcome outcome, struct outbox *out)
{
	struct target target = any_target_of(streams, id);

	source_lease_finish(streams, id, sequence, outcome, out);
	if (target.link == NULL)
		return;
	target.link->abandoned -= target.link->abandoned > 0;
	dedup_log_finish(&target.read->dedup, &target.link->dedup, sequence, outcome, out);
	if (target.source != NULL && !target.is_current)
		source_report_carried(target.source, out);
}

bool consumer_is_assigned(const struct streams *streams, link_id id, uint64_t sequence)
{
	struct target target = target_of(streams, id);

	return target.source != NULL && !target.source->is_on_hold && dedup_link_is_bound(&target.link->dedup, sequence);
}

bool consumer_is_on_hold(const struct consumer *consumer)
{
	TABLE_EACH (const struct source, source, &consumer->sources)
		if (source->is_on_hold)
			return true;
	return false;
}

void consumer_fail(struct streams *streams, link_id id, uint64_t sequence, const struct member_failure *failed,
	struct outbox *out)
{
	struct target target = target_of(streams, id);
	bool is_assigned = target.source != NULL && dedup_link_is_bound(&target.link->dedup, sequence);

	if (is_assigned) {
		const struct stream_link *link = target.source->link;
		bool postpones = failed->failure.status == WORK_POSTPONED && (link->skills & SKILL_V0_9);

		outbox_send(out, link->id,
			postpones ? stream_wire_postpone(sequence, failed->failure.delay)
				  : stream_wire_failed(sequence, failed));
		dedup_link_close(&target.link->dedup, sequence);
	}
	consumer_done(streams, id, sequence, TASK_FAILED, out);
}

void consumer_answer(struct streams *streams, link_id id, uint64_t sequence, struct bytes answer, struct outbox *out)
{
	size_t at = 0;

	if (!target_of(streams, id).is_current)
		return;
	do {
		size_t size = answer.size - at < ANSWER_PART ? answer.size - at : ANSWER_PART;

		outbox_send(out, id, stream_wire_answer(sequence, at, bytes_of(answer.data + at, size)));
		at += size;
	} while (at < answer.size);
}

void consumer_ask(struct streams *streams, link_id id, struct outbox *out)
{
	struct target target = target_of(streams, id);

	if (target.source != NULL && target.source->state == SOURCE_RUNNING)
		outbox_send(out, target.source->link->id, stream_wire_ask());
}

void consumer_acknowledge(struct streams *streams, link_id id, struct outbox *out)
{
	struct target target = target_of(streams, id);
	struct source *source;

	if (target.link == NULL)
		return;
	note_acknowledged(&target, target.is_member ? UINT64_MAX : target.link->end, out);
	source = target.read->source;
	ASSERT(!target.is_current || source->state == SOURCE_ENDING);
	if (target.is_current || (source != NULL && source->end.link == id && source_is_repeating_end(source)))
		source_end_acknowledge(source, out);
	else
		send_acknowledged(&target, target.link->end, out);
}

void consumer_part(struct streams *streams, link_id id, const struct parting *parting, struct outbox *out)
{
	struct target target = target_of(streams, id);
	struct parting sent;

	if (target.link == NULL)
		return;
	note_acknowledged(&target, parting->next, out);
	if (target.is_member)
		dedup_log_expose(&target.read->dedup, &target.link->dedup, parting->exposed);
	else if (parting->exposed > target.read->exposed)
		target.read->exposed = parting->exposed;
	if (!target.is_current)
		return;
	sent = parting_of(target.source, *parting);
	/* If the owner's output failed to sync, it reports a lower offset than it acknowledged before. */
	if (!target.is_member)
		sent.next = parting->next;
	send_parted(target.source, &sent, out);
}

void consumer_leave(struct streams *streams, struct consumer *consumer, const struct parting *why, struct outbox *out)
{
	ASSERT(consumer->streams == streams);
	TABLE_EACH (struct source, source, &consumer->sources) {
		struct parting parting = parting_of(source, *why);

		/* The producer may have sent records already, and would count a lost link as an attempt at them. */
		if (source->state == SOURCE_SUBSCRIBING && consumer->options.room > 0)
			parting.next = parting.exposed = 0;
		else if (!is_open(source))
			continue;
		send_parted(source, &parting, out);
	}
}
