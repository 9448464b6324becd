/*
 * crews_kept.c - crews of a producer that goes on where it was (past.h): their work may come from the disk, and their places
 * outlive the process.
 *
 *      from ... [ done | done | - | done | - | - | done ) fresh ...         -: a task, to be given or in somebody's hand
 *                              ^ first
 *
 * What is remembered is `first`, and of the records behind it which are done. What a crew was given may have been done since, so it
 * comes again marked.
 */
#include "streams/past.h"
#include "streams/streams_internal.h"

#include "base/check.h"
#include "wire/cbor.h"
#include "wire/limits.h"

#define DONE_BYTES_MAX 8192            /* behind the first 65,536 records, what is done is done again after a restart */

static struct crew *crew_of(struct list *node)
{
	return LIST_OF(node, struct crew, place);
}

/* Calls `see` for each task of a crew. */
static void each_task(const struct crew *crew, void (*see)(uint64_t sequence, struct crew_place *place),
	struct crew_place *place)
{
	const struct list *const lists[] = {&crew->ready, &crew->resting};
	const struct number_table *table = &crew->producer->subscriptions;

	for (size_t i = 0; i < 2; i++)
		LIST_EACH (node, lists[i])
			see(LIST_OF(node, struct task, place)->sequence, place);
	for (size_t i = 0; crew->held > 0 && i < table->count; i++) {
		const struct subscription *worker = table->slot[i].value;

		if (worker->crew == crew)
			LIST_EACH (node, &worker->held)
				see(LIST_OF(node, struct task, place)->sequence, place);
	}
}

static void note_first(uint64_t sequence, struct crew_place *place)
{
	place->first = sequence < place->first ? sequence : place->first;
}

static void note_undone(uint64_t sequence, struct crew_place *place)
{
	uint64_t n = sequence - place->first;

	if (n / 8 < place->done.size)
		place->done.data[n / 8] &= (uint8_t)~(1u << n % 8);
}

static uint64_t first_undone(const struct crew *crew)
{
	struct crew_place place = {.first = crew->fresh};

	each_task(crew, note_first, &place);
	return place.first;
}

uint64_t crews_needed(const struct producer *producer)
{
	uint64_t needed = UINT64_MAX;

	LIST_EACH (node, &producer->crews) {
		uint64_t first = first_undone(crew_of(node));

		needed = first < needed ? first : needed;
	}
	return needed;
}

void crews_supply(struct producer *producer, msec now, struct backlog *part, struct outbox *out)
{
	LIST_EACH (node, &producer->crews) {
		struct crew *crew = crew_of(node);

		if (!crew->asks || crew->fresh < part->from || crew->fresh >= part->end)
			continue;
		crew->asks = false;
		crew_refill(crew, part);
		if (crew->workers > 0)
			crew_feed(crew, now, out);
	}
}

/* ---- places ---- */

/* A bit for each record from `first` on: those behind `fresh` may have been done before the last start. */
static void find_done(const struct crew *crew, struct crew_place *place)
{
	uint64_t before = crew->done_from + 8 * crew->done.size, end = crew->fresh > before ? crew->fresh : before;
	uint64_t bytes = (end - place->first + 7) / 8;

	if (place->first == end)
		return;
	bytes = bytes < DONE_BYTES_MAX ? bytes : DONE_BYTES_MAX;
	memset(buffer_extend(&place->done, (size_t)bytes), 0xff, (size_t)bytes);
	each_task(crew, note_undone, place);
	for (uint64_t n = crew->fresh; n < place->first + 8 * bytes; n++)
		if (!crew_has_done(crew, n))
			note_undone(n, place);
}

static void remember(const struct crew *crew, struct buffer *out)
{
	struct crew_place place = {.first = first_undone(crew)};
	uint64_t seen = crew->seen > crew->fresh ? crew->seen : crew->fresh;

	find_done(crew, &place);
	cbor_put_array(out, 6);
	cbor_put_id(out, &crew->name);
	cbor_put_uint(out, crew->from);
	cbor_put_uint(out, place.first);
	cbor_put_uint(out, crew->missed);
	/* Who works may be given anything before the next call. */
	cbor_put_uint(out, crew->workers > 0 ? UINT64_MAX : seen);
	cbor_put_bytes(out, buffer_bytes(&place.done));
	buffer_fini(&place.done);
}

void crews_remember(const struct producer *producer, struct buffer *out)
{
	const struct list *const lists[] = {&producer->absent, &producer->crews};
	size_t count = 0;

	for (size_t i = 0; i < 2; i++)
		LIST_EACH (node, lists[i])
			count++;
	cbor_put_array(out, count);
	for (size_t i = 0; i < 2; i++)
		LIST_EACH (node, lists[i])
			remember(crew_of(node), out);
}

void crews_recall(struct producer *producer, struct cbor *in)
{
	size_t count = cbor_array(in, 2 * STREAM_NAMES_MAX);

	for (size_t i = 0; i < count; i++) {
		struct id name;
		struct beginning begin = {.next = 0};
		uint64_t from, first, seen;
		struct bytes done;
		struct crew *crew;

		cbor_array_of(in, 6);
		name = cbor_id(in);
		from = cbor_uint(in);
		first = cbor_uint_up_to(in, producer->next);
		begin.missed = cbor_uint(in);
		seen = cbor_uint(in);
		done = cbor_bytes(in);
		if (in->failed)
			return;
		begin.next = first;
		crew = crew_new(producer, &name, begin);
		crew->from = from < first ? from : first;
		crew->seen = seen < producer->next ? seen : producer->next;
		crew->done_from = first;
		buffer_append(&crew->done, done);
		crew_let_go(crew);
	}
}

bool crew_has_done(const struct crew *crew, uint64_t sequence)
{
	uint64_t n = sequence - crew->done_from;

	return n / 8 < crew->done.size && (crew->done.data[n / 8] >> n % 8 & 1) != 0;
}

bool producer_group_backlog(const struct producer *producer, msec now, size_t n, struct group_backlog *out)
{
	const struct list *const lists[] = {&producer->crews, &producer->absent};

	(void)now;
	for (size_t i = 0; i < 2; i++)
		LIST_EACH (node, lists[i]) {
			const struct crew *crew = crew_of(node);

			if (n-- > 0)
				continue;
			*out = (struct group_backlog){.name = crew->name,
				.offset = first_undone(crew),
				.records = producer->next - first_undone(crew),
				.in_flight = crew->held,
				.members = crew->workers};
			return true;
		}
	return false;
}
