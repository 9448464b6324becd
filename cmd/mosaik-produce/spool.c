/* spool.c - see spool.h. */
#include "cmd/mosaik-produce/spool.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "cmd/shared/key_file.h"
#include "store/journal.h"
#include "store/store_directory.h"

#define MEMORY (4u << 20)      /* of records that are on the disk as well */
#define NEEDED (32u << 20)     /* bytes on the disk that a slow consumer may need before the input waits, with --keep */
#define LOOK_EVERY 1000        /* msec */
#define LOOK_SOON 50           /* the same while the input waits for a look */
#define AHEAD (8u << 20)       /* bytes of records on the disk that a reader has still to be sent: the input waits, */
#define AHEAD_WAIT 200         /* msec at most */

_Noreturn static void refuse(const char *directory, enum store_trouble trouble)
{
	int reason = errno;

	switch (trouble) {
	case STORE_IN_USE:
		fail(EXIT_CONFIG, "in-use", NULL, "another process uses '%s' for this stream", directory);
	case STORE_NEWER:
		fail(EXIT_CONFIG, "newer", NULL, "the data in '%s' was written by a newer release than this one", directory);
	case STORE_NO_LOCKS:
		fail(EXIT_IO, "storage", NULL,
			"the file system of '%s' has no locks, and without them two processes could write there", directory);
	case STORE_NO_TROUBLE:
	case STORE_FOREIGN:
	case STORE_KILLED:
	case STORE_NO_MAPS:
	case STORE_FAILED:
		break;
	}
	if (reason == EINVAL)
		fail(EXIT_DATA, "damaged", NULL, "a file in '%s' is damaged, or does not belong there", directory);
	fail(EXIT_IO, "storage", NULL, "cannot open '%s': %s", directory, strerror(reason));
}

const struct keypair *spool_identity(struct spool *spool, const struct produce_settings *settings, const char *stream,
	struct keypair *own)
{
	struct id both[2] = {settings->common.network};
	char path[STORE_PATH_MAX], id[ID_TEXT_SIZE];
	int error = id_from_text(stream, &both[1]);

	ASSERT(error == OK);   /* options_id has seen it */
	*spool = (struct spool){.settings = settings,
		.key_lock = -1,
		.behind_since = MSEC_NEVER,
		.stream = id_hash(bytes_of(both, sizeof both))};
	if (!settings->data || settings->common.identity_path)
		return NULL;
	id_format(&spool->stream, id);
	if (snprintf(path, sizeof path, "%s/%s.key", settings->data, id) >= (int)sizeof path)
		fail(EXIT_CONFIG, "storage", NULL, "'%s' is too long a path", settings->data);
	error = store_directory_make(settings->data);
	if (error == 0 && key_file_keep(path, own, &spool->key_lock))
		return own;
	refuse(settings->data, store_trouble_of(error != 0 ? error : errno == EWOULDBLOCK ? EBUSY : errno));
}

/* Without --keep, all that nobody took waits for somebody, as long as the disk has room. */
static uint64_t needed_max(const struct produce_settings *settings)
{
	if (settings->keep == 0)
		return UINT64_MAX;
	return settings->keep > NEEDED ? settings->keep : NEEDED;
}

struct producer *spool_produce(struct spool *spool, struct session *session, const char *stream,
	struct producer_options *options)
{
	const struct produce_settings *settings = spool->settings;
	struct node *node = runtime_node(session->runtime);
	struct stream_run run[STREAM_RUNS_MAX];
	struct past past = {.run = run};
	struct journal_found found;
	enum store_trouble trouble;

	spool->session = session;
	options->keep = settings->keep > SIZE_MAX ? SIZE_MAX : (size_t)settings->keep;
	if (!settings->data)
		return node_produce(node, session->started_at, stream, options);
	trouble = journal_open(&(struct journal_options){.directory = settings->data,
				       .stream = spool->stream,
				       .loop = runtime_loop(session->runtime),
				       .replaces_retention = settings->keep_text != NULL,
				       .retention = {settings->keep, settings->keep_for},
				       .needed_max = needed_max(settings)},
		&spool->journal, &found);
	if (trouble != STORE_NO_TROUBLE)
		refuse(settings->data, trouble);
	for (; past.runs < found.runs; past.runs++)
		run[past.runs] = (struct stream_run){found.run[past.runs].number, found.run[past.runs].first};
	past.first = found.first;
	past.next = found.next;
	past.places = found.places;
	options->keep = MEMORY;
	options->past = &past;
	return node_produce(node, session->started_at, stream, options);
}

/* ---- records ---- */

bool spool_has_room(const struct spool *spool, const struct producer *producer)
{
	if (!spool->journal)
		return producer_has_room(producer);
	return journal_has_room(spool->journal) && !spool->is_over && !spool->is_ahead;
}

void spool_write(struct spool *spool, msec now, struct producer *producer, struct blob *batch, uint64_t count)
{
	msec wall = runtime_wall(spool->session->runtime);

	if (spool->journal)
		journal_append(spool->journal, batch, count, wall, &(struct stamp){.produced = wall});
	else
		node_write(runtime_node(spool->session->runtime), now, producer, batch, count);
}

uint64_t spool_written(const struct spool *spool)
{
	return journal_written(spool->journal);
}

bool spool_is_done(const struct spool *spool)
{
	return !spool->journal || journal_is_idle(spool->journal);
}

void spool_hear(struct spool *spool, const struct streams_fact *fact)
{
	msec wall = runtime_wall(spool->session->runtime);

	if (fact->kind == PRODUCER_SUBSCRIBED)
		spool->due = 0;   /* what it gets from now on may be done when we are killed */
	else if (fact->kind == PRODUCER_WANTED)
		journal_read(spool->journal, fact->sequence);
	else
		node_sought(runtime_node(spool->session->runtime), runtime_now(spool->session->runtime), fact->link,
			journal_since(spool->journal, wall - (msec)fact->count));
}

/* What the disk has got, and what it was asked for. */
static void pass_on(struct spool *spool, msec now, struct producer *producer)
{
	struct node *node = runtime_node(spool->session->runtime);
	struct journal_batch batch;
	struct journal_part part;

	while (producer_has_room(producer) && journal_next_stored(spool->journal, &batch)) {
		node_write(node, now, producer, batch.records, batch.count);
		stamp_drop(&batch.stamp);
	}
	while (journal_next_part(spool->journal, &part)) {
		if (!part.records)
			warn("%llu records from number %llu on cannot be read in '%s': consumers miss them",
				(unsigned long long)part.count, (unsigned long long)part.sequence, spool->settings->data);
		node_supply(node, now, producer, (struct supply){part.records, part.count, part.sequence});
		part.records = NULL;
		journal_part_fini(&part);
	}
}

/*
 * Everybody reads at their own pace, from the disk if need be. But a reader that is nearly as fast as the input would have it read
 * as much as it is written, and both would be slower for it. So the input waits for one that falls behind: once, until it has
 * caught up, and so briefly that a slow one hardly matters.
 */
static void wait_for_readers(struct spool *spool, msec now, const struct producer *producer)
{
	if (producer_behind(producer) < AHEAD)
		spool->behind_since = MSEC_NEVER;
	else if (spool->behind_since == MSEC_NEVER)
		spool->behind_since = now;
	spool->is_ahead = spool->behind_since != MSEC_NEVER && now - spool->behind_since < AHEAD_WAIT;
}

/* ---- readers' places, and what may go ---- */

static void store_places(struct spool *spool, const struct producer *producer)
{
	struct buffer places = {0};

	producer_remember(producer, &places);
	if (places.size == spool->places.size && memcmp(places.data, spool->places.data, places.size) == 0) {
		buffer_fini(&places);
		return;
	}
	journal_put_places(spool->journal, buffer_bytes(&places));
	buffer_fini(&spool->places);
	spool->places = places;
}

/* With --keep, records go when newer ones need the room, but not from under who reads them; without it, when they were taken. */
static void let_old_ones_go(struct spool *spool, struct producer *producer)
{
	const struct produce_settings *settings = spool->settings;
	uint64_t needed = settings->on_slow == SLOW_BLOCK ? producer_needed(producer, settings->keep == 0) : UINT64_MAX;
	uint64_t first = journal_trim(spool->journal, (struct journal_needs){needed, needed},
		runtime_now(spool->session->runtime), runtime_wall(spool->session->runtime), &spool->is_over);

	producer_kept_from(producer, first < producer_written(producer) ? first : producer_written(producer));
}

int spool_turn(struct spool *spool, msec now, struct producer *producer)
{
	bool is_full;

	if (!spool->journal)
		return 0;
	pass_on(spool, now, producer);
	wait_for_readers(spool, now, producer);
	is_full = journal_is_full(spool->journal);
	if (is_full && !spool->was_full)
		warn("the disk of '%s' is full: nothing is read before there is room", spool->settings->data);
	spool->was_full = is_full;
	spool->is_due = now < spool->due;
	if (!spool->is_due) {
		store_places(spool, producer); /* first: who comes back after a crash must find what he has not done */
		let_old_ones_go(spool, producer);
		spool->due = now + (spool->is_over ? LOOK_SOON : LOOK_EVERY);
	}
	return journal_error(spool->journal);
}

msec spool_due(const struct spool *spool)
{
	msec due = spool->is_ahead ? spool->behind_since + AHEAD_WAIT : MSEC_NEVER;

	return spool->journal && spool->is_due ? msec_min(due, spool->due) : due;
}

void spool_close(struct spool *spool, const struct producer *producer)
{
	if (spool->journal)
		store_places(spool, producer);
	journal_close(spool->journal);
	spool->journal = NULL;
	buffer_fini(&spool->places);
	if (spool->key_lock >= 0)
		close(spool->key_lock);
	spool->key_lock = -1;
}
