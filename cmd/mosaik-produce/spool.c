/* spool.c - see spool.h. */
#include "cmd/mosaik-produce/spool.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/check.h"
#include "base/memory.h"
#include "os/directory.h"
#include "cmd/options/key_file.h"
#include "keys/key.h"
#include "journal/inbox.h"
#include "store/store_directory.h"

#define CACHE_BYTES (4u << 20)      /* bytes of records that stay in memory as a cache */
#define NEEDED_BYTES (32u << 20)    /* with --keep: bytes on disk that a slow consumer may lag before the input waits */
#define MAINTAIN_EVERY 500          /* msec; a crash must lose at most a second of acknowledgements, including the sync */
#define MAINTAIN_SOON 50            /* msec; the interval while the input waits for a deletion */
#define SPACE_MARGIN (2u << 20)     /* bytes; with less free space, input is read only after all records are synced */
#define SPACE_RESERVE (32u << 10)   /* bytes that stay free, so that the current record can be stored at a stop */
#define READ_MIN 2048               /* bytes */
#define FULL_WARNING_EVERY 60000    /* msec */
#define LAG_MAX (8u << 20)          /* bytes that a consumer may lag before the input pauses */
#define LAG_PAUSE_MAX 200           /* msec; the longest such pause */

_Noreturn static void refuse(const char *directory, enum store_trouble trouble)
{
	int reason = errno;

	switch (trouble) {
	case STORE_IN_USE:
		fail(EXIT_CONFIG, "in-use", NULL, "another process uses '%s' for this stream", directory);
	case STORE_NEWER:
		fail(EXIT_CONFIG, "newer", NULL, "the data in '%s' was written by a newer version; upgrade this program",
			directory);
	case STORE_NO_LOCKS:
		fail(EXIT_IO, "storage", NULL,
			"the file system of '%s' has no locks, which --data needs to prevent concurrent writes", directory);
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

struct id spool_journal_id(const struct produce_settings *settings, const char *stream)
{
	struct id both[2] = {settings->common.network};
	enum error error = id_from_text(stream, &both[1]);

	ASSERT(error == OK);
	return id_hash(bytes_of(both, sizeof both));
}

static void key_path(const struct produce_settings *settings, const struct id *stream, char path[STORE_PATH_MAX])
{
	char id[ID_TEXT_SIZE];

	id_format(stream, id);
	if (snprintf(path, STORE_PATH_MAX, "%s/%s.key", settings->data, id) >= STORE_PATH_MAX)
		fail(EXIT_CONFIG, "storage", NULL, "the path '%s' is too long", settings->data);
}

void spool_create_identity(const struct produce_settings *settings, const struct id *stream)
{
	char path[STORE_PATH_MAX];
	struct keypair pair;
	enum error error;

	key_path(settings, stream, path);
	if (settings->common.identity_path || access(path, F_OK) == 0)
		return;
	key_random(&pair);
	error = key_save(path, &pair);
	(void)error; /* the producer tries again, and reports the cause */
	memory_wipe(&pair, sizeof pair);
}

void spool_init(struct spool *spool, const struct produce_settings *settings, const char *stream)
{
	*spool = (struct spool){.settings = settings,
		.key_lock = -1,
		.behind_since = MSEC_NEVER,
		.imports = true,
		.stream = spool_journal_id(settings, stream)};
}

const struct keypair *spool_identity(struct spool *spool, const struct produce_settings *settings, const char *stream,
	struct keypair *own)
{
	char path[STORE_PATH_MAX];
	int error;

	spool_init(spool, settings, stream);
	if (!settings->data || settings->common.identity_path)
		return NULL;
	key_path(settings, &spool->stream, path);
	error = directory_make(settings->data);
	if (error == 0 && key_file_keep(path, own, &spool->key_lock))
		return own;
	refuse(settings->data, store_trouble_of(error != 0 ? error : errno == EWOULDBLOCK ? EBUSY : errno));
}

static struct node *node_of(const struct spool *spool)
{
	return runtime_node(spool->session->runtime);
}

static msec wall_of(const struct spool *spool)
{
	return runtime_wall(spool->session->runtime);
}

/* Without --keep, unfinished records stay for as long as the disk has room. */
static uint64_t needed_max(const struct produce_settings *settings)
{
	if (settings->keep == 0)
		return UINT64_MAX;
	return settings->keep > NEEDED_BYTES ? settings->keep : NEEDED_BYTES;
}

static struct journal_found open_journal(struct spool *spool)
{
	const struct produce_settings *settings = spool->settings;
	struct journal_options options = {.directory = settings->data,
		.stream = spool->stream,
		.loop = runtime_loop(spool->session->runtime),
		.replaces_retention = settings->keep_text != NULL,
		.retention = {settings->keep, settings->keep_for},
		.needed_max = needed_max(settings)};
	struct journal_found found;
	enum store_trouble trouble = journal_open(&options, &spool->journal, &found);

	if (trouble != STORE_NO_TROUBLE)
		refuse(settings->data, trouble);
	if (!persisted_offsets_are_valid(found.offsets))
		fail(EXIT_DATA, "damaged", NULL,
			"the stored offsets in '%s' are malformed; remove its file 'places' to start without them",
			settings->data);
	spool->has_retention = found.retention.bytes > 0;
	spool->inbox = inbox_open(settings->data, &spool->stream, spool->journal);
	return found;
}

struct producer *spool_produce(struct spool *spool, struct session *session, const char *stream,
	struct producer_options *options)
{
	const struct produce_settings *settings = spool->settings;
	struct stream_run run[STREAM_RUNS_MAX];
	struct past past = {.run = run};

	spool->session = session;
	options->keep = settings->keep > SIZE_MAX ? SIZE_MAX : (size_t)settings->keep;
	if (settings->data) {
		struct journal_found found = open_journal(spool);

		for (; past.runs < found.runs; past.runs++)
			run[past.runs] = (struct stream_run){found.run[past.runs].number, found.run[past.runs].first};
		past.first = found.first;
		past.next = found.next;
		past.offsets = found.offsets;
		past.was_clean = found.was_clean;
		past.is_spool = settings->keep == 0 && !spool->has_retention;
		options->keep = CACHE_BYTES;
		options->past = &past;
		options->stores_groups = true;
	}
	spool->producer = node_produce(node_of(spool), runtime_now(session->runtime), stream, options);
	options->past = NULL;
	return spool->producer;
}

/* ---- records ---- */

bool spool_has_room(const struct spool *spool, bool is_urgent)
{
	if (!spool->journal)
		return producer_has_room(spool->producer);
	if (inbox_is_importing(spool->inbox))
		return false;
	return is_urgent || (journal_has_room(spool->journal) && !spool->is_over && !spool->is_ahead);
}

/* Every stream needs its own reserve at a stop. */
static uint64_t space_reserve(const struct spool *spool)
{
	return SPACE_RESERVE * (1 + (uint64_t)spool->other_streams);
}

static void measure_space(struct spool *spool)
{
	uint64_t free_bytes = UINT64_MAX;
	struct statvfs disk;

	if (statvfs(spool->settings->data, &disk) == 0 && disk.f_blocks > 0)
		free_bytes = (uint64_t)(geteuid() == 0 ? disk.f_bfree : disk.f_bavail) * disk.f_frsize;
	spool->space = free_bytes > spool->unsynced ? free_bytes - spool->unsynced : 0;
	spool->lacks_space = free_bytes <= space_reserve(spool);
}

/* Records that were read and do not fit on the disk are lost at a stop, so the input must not run ahead of the free space. */
size_t spool_may_read(struct spool *spool, bool is_between_records)
{
	uint64_t reserve = space_reserve(spool), margin = SPACE_MARGIN + reserve - SPACE_RESERVE;

	if (!spool->journal)
		return SIZE_MAX;
	if (spool->space <= margin || journal_is_idle(spool->journal))
		measure_space(spool);
	if (spool->space > margin)
		return SIZE_MAX;
	if (!journal_is_idle(spool->journal))
		return 0;
	if (spool->space <= reserve)
		return is_between_records ? 1 : 0; /* only a read shows the end of some inputs */
	return (size_t)(spool->space - reserve) / 2 + READ_MIN;
}

size_t spool_may_read_shared(struct spool *spool, uint64_t pending, bool is_between_records)
{
	if (!spool->journal)
		return SIZE_MAX;
	measure_space(spool);
	if (pending > 0 && spool->space <= pending + SPACE_MARGIN + space_reserve(spool))
		return 0;
	return spool_may_read(spool, is_between_records);
}

void spool_write(struct spool *spool, msec now, struct blob *batch, uint64_t count, const struct stamp *stamp)
{
	struct stamp own = {.produced = wall_of(spool)};

	if (!spool->journal) {
		producer_stamp(spool->producer, &own);
		node_write(node_of(spool), now, spool->producer, batch, count);
		return;
	}
	spool->unsynced += blob_size(batch);
	spool->space -= spool->space < blob_size(batch) ? spool->space : blob_size(batch);
	if (!stamp)
		ranges_add(&spool->sole_copies, spool_written(spool), spool_written(spool) + count);
	journal_append(spool->journal, batch, count, own.produced, stamp ? stamp : &own);
}

uint64_t spool_written(const struct spool *spool)
{
	return spool->journal ? journal_written(spool->journal) : producer_written(spool->producer);
}

bool spool_is_done(const struct spool *spool)
{
	return !spool->journal || (journal_is_idle(spool->journal) && !(spool->imports && inbox_is_importing(spool->inbox)));
}

/* The offset after all accepted records, including those in the inbox that this run will import. */
static uint64_t accepted_end(struct spool *spool)
{
	if (!spool->imports)
		return journal_written(spool->journal);
	runtime_again(spool->session->runtime); /* the scan may find new files */
	return journal_written(spool->journal) + inbox_backlog(spool->inbox);
}

void spool_on_fact(struct spool *spool, const struct streams_fact *fact)
{
	if (fact->kind == PRODUCER_SUBSCRIBED)
		spool->due = 0; /* a new group has to be stored at once */
	else if (fact->kind == PRODUCER_WANTED)
		journal_read(spool->journal, fact->sequence);
	else if (fact->kind == PRODUCER_SOUGHT)
		node_sought(node_of(spool), runtime_now(spool->session->runtime), fact->link,
			journal_offset_at(spool->journal, wall_of(spool) - fact->age));
	else if (fact->kind == PRODUCER_END_SOUGHT)
		node_sought(node_of(spool), runtime_now(spool->session->runtime), fact->link, accepted_end(spool));
}

static void print_notice(struct spool *spool, const struct journal_notice *notice)
{
	switch (notice->kind) {
	case JOURNAL_TAIL_CUT:
		warn("cut %" PRIu64 " bytes from the end of '%s': the last run did not finish writing them", notice->bytes,
			notice->file);
		break;
	case JOURNAL_DAMAGED:
		spool->has_damage = true;
		producer_note_damage(spool->producer, notice->first, notice->count);
		if (notice->count == 0)
			report("damaged", NULL, "'%s' is damaged, but no record in it is known to be lost", notice->file);
		else if (notice->first == UINT64_MAX)
			report("damaged", NULL, "'%s' is damaged: %" PRIu64 " records cannot be imported", notice->file,
				notice->count);
		else
			report("damaged", NULL,
				"'%s' is damaged or incomplete: %" PRIu64 " records from offset %" PRIu64 " are skipped",
				notice->file, notice->count, notice->first);
		break;
	case JOURNAL_OFFSETS_LOST:
		spool->has_damage = true;
		report("damaged", NULL,
			"'%s' is damaged or missing: offsets and retention are lost, so all records "
			"are redelivered, and are retained until --keep is given",
			notice->file);
		break;
	case JOURNAL_CLOCK_JUMPED:
		warn("the clock jumped forward by %" PRIu64
		     " s, more than the retention time; expiry ignores that for one hour",
			notice->count / 1000);
		break;
	}
}

static void print_notices(struct spool *spool)
{
	struct journal_notice notice;

	while (journal_next_notice(spool->journal, &notice) || inbox_next_notice(spool->inbox, &notice))
		print_notice(spool, &notice);
}

/* Passes the synced batches and the results of disk reads to the producer. */
static void feed_producer(struct spool *spool, msec now)
{
	struct journal_batch batch;
	struct journal_part part;

	while (journal_next_stored(spool->journal, &batch)) {
		spool->unsynced -= spool->unsynced < blob_size(batch.records) ? spool->unsynced : blob_size(batch.records);
		producer_stamp(spool->producer, &batch.stamp);
		stamp_drop(&batch.stamp);
		node_write(node_of(spool), now, spool->producer, batch.records, batch.count);
	}
	while (journal_next_part(spool->journal, &part)) {
		if (part.count > 0)
			node_supply(node_of(spool), now, spool->producer,
				(struct supply){part.records, part.count, part.sequence, &part.stamps});
		part.records = NULL;
		journal_part_fini(&part);
	}
}

/* Each consumer reads at its own pace, from the disk if necessary. But one that is nearly as fast as the input would make the
 * disk read as much as it writes, which slows both. So the input pauses briefly, and only once, for a consumer that lags. */
static void throttle_input(struct spool *spool, msec now)
{
	if (producer_behind(spool->producer) < LAG_MAX)
		spool->behind_since = MSEC_NEVER;
	else if (spool->behind_since == MSEC_NEVER)
		spool->behind_since = now;
	spool->is_ahead = spool->behind_since != MSEC_NEVER && now - spool->behind_since < LAG_PAUSE_MAX;
}

/* ---- the ledger and deletion ---- */

static void store_ledger(struct spool *spool, bool is_forced)
{
	struct buffer offsets = {0};

	producer_encode_offsets(spool->producer, &offsets);
	if (is_forced || !bytes_equal(buffer_bytes(&offsets), buffer_bytes(&spool->offsets)))
		journal_put_offsets(spool->journal, buffer_bytes(&offsets));
	buffer_fini(&spool->offsets);
	spool->offsets = offsets;
	spool->groups.encoded = producer_groups_created(spool->producer);
}

/* Starts the delivery to new groups once they are synced. If they do not fit, it starts anyway: that may free the disk. */
static void release_groups(struct spool *spool, msec now)
{
	struct new_groups *groups = &spool->groups;

	while (groups->released < groups->encoded) {
		if (groups->awaited == groups->released) {
			groups->awaited = groups->encoded;
			groups->version = journal_offsets_version(spool->journal);
		}
		if (journal_offsets_synced(spool->journal) < groups->version && !journal_offsets_are_blocked(spool->journal))
			return;
		groups->released = groups->awaited;
		node_groups_stored(node_of(spool), now, spool->producer, groups->released);
	}
}

/* A group that is not stored would be created again after a restart, and miss records. Without preallocated space there is no
 * limit, because a new group may be the only way to free the disk. */
static void limit_groups(struct spool *spool)
{
	bool is_tight = spool->space <= SPACE_MARGIN || journal_is_full(spool->journal);

	producer_limit_offsets(spool->producer, is_tight ? journal_offsets_reserved(spool->journal) : 0);
}

/* A run without --keep deletes only finished records, even if the journal has a stored retention. */
static struct deletion_limits limits_at(const struct spool *spool, msec now)
{
	const struct produce_settings *settings = spool->settings;
	enum deletion_rule rule = settings->keep_for != MSEC_NEVER ? DELETE_BY_AGE : DELETE_BY_SIZE;

	return producer_deletion_limits(spool->producer, now, settings->keep == 0 ? DELETE_FINISHED : rule);
}

static void delete_segments(struct spool *spool, msec now, struct deletion_limits limits)
{
	uint64_t written = producer_written(spool->producer);
	struct journal_needs needs = {limits.needed < written ? limits.needed : written,
		limits.wanted < written ? limits.wanted : written, spool->lacks_space};

	node_kept_from(node_of(spool), now, spool->producer,
		journal_trim(spool->journal, needs, now, wall_of(spool), &spool->is_over));
}

void spool_measure(struct spool *spool, msec now)
{
	struct group_backlog group = {.crew = NULL};

	while (spool->journal && producer_next_backlog(spool->producer, now, &group)) {
		struct journal_extent extent = journal_measure(spool->journal, group.offset);

		producer_set_backlog_size(spool->producer, &group,
			(struct backlog_size){extent.bytes, extent.wall > 0 ? now - (wall_of(spool) - extent.wall) : now});
	}
}

/* ---- the inbox ---- */

static void apply(struct spool *spool, msec now, const struct inbox_command *order)
{
	struct group_change change = {.name = order->group, .deletes = order->kind == INBOX_DELETE_GROUP};
	char name[ID_TEXT_SIZE];

	if (order->kind == INBOX_REWIND_END)
		change.offset = UINT64_MAX;
	else if (order->kind == INBOX_REWIND_OFFSET)
		change.offset = order->value;
	else if (order->kind == INBOX_REWIND_TIME)
		change.offset = journal_offset_at(spool->journal, (msec)order->value);
	id_format(&order->group, name);
	if (!node_change_group(node_of(spool), now, spool->producer, &change))
		warn("a command in the inbox is ignored: there is no consumer group %s", name);
	store_ledger(spool, true);
}

static void read_inbox(struct spool *spool, msec now)
{
	struct inbox_command order;

	inbox_scan(spool->inbox);
	while (inbox_next_command(spool->inbox, &order))
		apply(spool, now, &order);
	if (spool->imports || spool->has_warned_of_inbox || spool->session->died_of != 0 || !inbox_is_importing(spool->inbox))
		return;
	warn("records were enqueued after the input ended; they wait for the next start (--follow imports them at once)");
	spool->has_warned_of_inbox = true;
}

uint64_t spool_import(struct spool *spool)
{
	if (!spool->journal || !spool->imports || spool->is_over || spool->is_ahead || !inbox_is_importing(spool->inbox))
		return 0;
	return inbox_import(spool->inbox, wall_of(spool));
}

void spool_scan(struct spool *spool)
{
	if (spool->journal)
		inbox_scan(spool->inbox);
}

void spool_stop_importing(struct spool *spool)
{
	spool->imports = false;
}

/* ---- turns ---- */

static bool is_full(const struct spool *spool)
{
	return spool->lacks_space || journal_is_full(spool->journal);
}

void spool_maintain(struct spool *spool, msec now)
{
	if (!spool->journal)
		return;
	read_inbox(spool, now);
	measure_space(spool); /* other programs use the disk too */
	store_ledger(spool, false); /* before the deletion, so that no stored offset is below the first segment */
	limit_groups(spool);
	delete_segments(spool, now, limits_at(spool, now));
	spool_measure(spool, now);
	ranges_remove(&spool->sole_copies, 0, journal_synced(spool->journal));
	spool->due = now + (spool->is_over || is_full(spool) ? MAINTAIN_SOON : MAINTAIN_EVERY);
}

static void report_failure(struct spool *spool, int error)
{
	if (!spool->has_failed)
		report("storage", NULL, "cannot read or write the files in '%s': %s", spool->settings->data, strerror(error));
	spool->has_failed = true;
}

static void warn_if_full(struct spool *spool, msec now)
{
	bool is_new = is_full(spool) && !spool->was_full;

	spool->was_full = is_full(spool);
	if (!is_new || now < spool->full_quiet_until)
		return;
	warn("the disk of '%s' is full: the input waits until there is room%s", spool->settings->data,
		spool->has_retention ? "; acknowledged records stay until the retention ends, so free space or lower --keep"
				     : "");
	spool->full_quiet_until = now + FULL_WARNING_EVERY;
}

bool spool_turn(struct spool *spool, msec now)
{
	if (!spool->journal)
		return true;
	print_notices(spool);
	feed_producer(spool, now);
	inbox_remove_synced(spool->inbox);
	if (spool->has_damage && spool->imports && spool_is_done(spool))
		node_reach_end(node_of(spool), now, spool->producer);
	throttle_input(spool, now);
	warn_if_full(spool, now);
	if (journal_error(spool->journal) != 0 || inbox_error(spool->inbox) != 0)
		report_failure(spool,
			journal_error(spool->journal) != 0 ? journal_error(spool->journal) : inbox_error(spool->inbox));
	else if (now >= spool->due)
		spool_maintain(spool, now);
	release_groups(spool, now);
	return !spool->has_failed;
}

msec spool_due(const struct spool *spool)
{
	if (!spool->journal || spool->has_failed)
		return MSEC_NEVER;
	return msec_min(spool->due, spool->is_ahead ? spool->behind_since + LAG_PAUSE_MAX : MSEC_NEVER);
}

struct deletion_limits spool_last_limits(const struct spool *spool)
{
	return spool->journal ? limits_at(spool, MSEC_NEVER) : (struct deletion_limits){0, 0};
}

struct spool_closed spool_close(struct spool *spool, msec now, struct deletion_limits limits)
{
	struct spool_closed result = {.has_failed = false};
	struct journal_closed closed;

	if (!spool->journal)
		return result;
	print_notices(spool);
	store_ledger(spool, false);
	if (!spool->has_failed)
		delete_segments(spool, now, limits);
	closed = journal_close(spool->journal);
	ranges_remove(&spool->sole_copies, 0, closed.next);
	result.synced = closed.next;
	result.unwritten = (struct unwritten){.lost = ranges_size(&spool->sole_copies),
		.retained = closed.next - producer_written(spool->producer) + inbox_close(spool->inbox, &closed),
		.has_damage = spool->has_damage};
	if (closed.error != 0 && closed.error != ENOSPC && closed.error != EDQUOT)
		report_failure(spool, closed.error);
	else if (!closed.has_offsets)
		warn("the disk of '%s' is too full to store the offsets; the next run may redeliver records, "
		     "and may not know the newest consumer groups",
			spool->settings->data);
	result.has_failed = spool->has_failed;
	spool->journal = NULL;
	spool->inbox = NULL;
	buffer_fini(&spool->offsets);
	ranges_fini(&spool->sole_copies);
	if (spool->key_lock >= 0)
		close(spool->key_lock);
	return result;
}
