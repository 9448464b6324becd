/*
 * stream_sim_oracle.c - the model of the log, the clients, and the checks on what they see; see stream_sim.h.
 *
 * A record's value names its publisher and its number. The model derives the log from the committed commands.
 */
#include "core/base/minmax.h"
#include "streams/records/records.h"
#include "tests/sim/stream_sim.h"
#include "core/wire/cbor.h"

#define TICKET_TRIM (STREAM_REPLICA_TICKET + 1)
#define RECORDS_EACH 300 /* of one publisher; after a recovery, each may enter the log once more */
#define RECORD_COST_MAX 67 /* bytes of a record that is a batch of its own, besides `record_size` */
#define CLOCK_ERROR_MAX (HEALTH_PERIOD + 100) /* msec; after a pause, the latest status of a peer may be that old */
#define RESEND_AFTER 400 /* msec */

uint64_t stream_sim_value(size_t publisher, uint64_t number)
{
	return (uint64_t)(publisher + 1) << 32 | number;
}

static size_t publisher_of(uint64_t value)
{
	return (size_t)(value >> 32) - 1;
}

void stream_sim_put_record(struct buffer *records, uint64_t value)
{
	uint8_t record[sizeof value];

	bytes_put_be64(record, value);
	cbor_put_bytes(records, bytes_of(record, sizeof record));
}

void stream_sim_put_sized_record(const struct stream_world *world, struct buffer *records, uint64_t value)
{
	uint8_t record[STREAM_SIM_LARGE] = {0};

	bytes_put_be64(record, value);
	cbor_put_bytes(records, bytes_of(record, u64_max(world->record_size, sizeof value)));
}

void stream_sim_mix_forms(struct stream_world *world)
{
	world->mixes_forms = true;
	world->record_size = STREAM_SIM_LARGE;
}

void stream_sim_draw_form(struct stream_world *world, struct stream_batch *batch, struct buffer *room)
{
	if (world->mixes_forms && rng_below(&world->rng, 3) > 0)
		(void)stream_batch_compress(batch, room);
}

uint64_t stream_sim_next_value(struct bytes *records)
{
	struct bytes record;

	return records_next(records, &record) ? bytes_get_be64(record.data) : 0;
}

/* ---- the model ---- */

const struct log_model *stream_sim_model(const struct stream_world *world)
{
	return (const struct log_model *)world->models.item + world->models.count - 1;
}

bool stream_sim_is_current(const struct stream_host *host)
{
	return host->group && id_equal(raft_lineage(group_raft(host->group)), &host->world->history);
}

static void add_to_model(struct stream_world *world, struct log_model *model, struct stream_batch batch, uint64_t confirmed)
{
	bool is_compressed = compression_is_used(batch.records);
	struct buffer room = {0};
	uint64_t value;

	ASSERT(stream_batch_decompress(&batch, &room));
	while ((value = stream_sim_next_value(&batch.records)) != 0) {
		uint64_t expected = u64_max(model->number[publisher_of(value)], confirmed), number = (uint32_t)value;

		if (is_compressed && number < expected) { /* it applies whole or not at all */
			world->count[SEEN_DIVIDED] += batch.first + batch.count > expected;
			break;
		}
		world->count[SEEN_DUPLICATES] += number < expected;
		world->count[SEEN_GAPS] += number > expected;
		if (number == expected) {
			world->date[model->next] = batch.written;
			world->value[model->next++] = value;
			model->number[publisher_of(value)] = number + 1;
		}
	}
	buffer_fini(&room);
}

static void apply_to_model(struct stream_world *world, struct bytes encoded)
{
	struct log_model model = *stream_sim_model(world);
	struct stream_command command = {0};

	stream_sim_require(world, stream_command_decode(encoded, &command) == OK, "a committed command is malformed");
	add_to_model(world, &model, command.batch, command.confirmed);
	while (command.kind == STREAM_RESTORE_PAGE && stream_batch_next(&command.bytes, &command.batch))
		add_to_model(world, &model, command.batch, 0);
	*(struct log_model *)queue_put(&world->models, sizeof model) = model;
}

/* ---- checks ---- */

static void check_batch(struct stream_host *host, struct stream_batch batch)
{
	struct stream_world *world = host->world;
	struct buffer room = {0};

	ASSERT(stream_batch_decompress(&batch, &room));
	for (uint64_t offset = batch.first; stream_sim_is_current(host) && offset < batch.first + batch.count; offset++)
		stream_sim_require(world,
			offset < stream_sim_model(world)->next && stream_sim_next_value(&batch.records) == world->value[offset],
			"a record is not the committed one at its offset");
	buffer_fini(&room);
}

static void check_write(struct stream_host *host, const struct persist *persist)
{
	const struct snapshot_meta *meta = &persist->meta;
	struct stream_world *world = host->world;
	const struct log_model *model = world->models.item;

	stream_sim_require(world, !host->uncut || persist->token <= host->uncut->last_token,
		"a Raft write overtakes a cut of the journal");
	if (persist->has_meta && id_equal(&host->store.hard.lineage, &world->history) && meta->position < world->models.count)
		stream_sim_require(world, host->journal.status.synced >= model[meta->position].next,
			"a snapshot is stored before its records");
}

/* Whether the record is younger than `age`, as far as the replicas can know that. */
static bool is_known_younger(const struct stream_world *world, uint64_t offset, msec age)
{
	uint64_t value = world->value[offset];
	msec produced = world->publisher[publisher_of(value)].produced[(uint32_t)value];

	if (world->has_overshot && world->date[offset] > STREAM_SIM_WALL + world->now)
		return false;
	age -= world->counted_steps;
	if (offset >= world->misdated.first && offset < world->misdated.end)
		produced = msec_min(produced, world->date[offset] - STREAM_SIM_WALL);
	return world->now - produced + CLOCK_ERROR_MAX <= age;
}

void stream_sim_check_search(struct stream_host *host, msec age)
{
	struct stream_world *world = host->world;
	uint64_t found = stream_replica_offset_at(host->replica, world->now, age, 0);

	for (uint64_t offset = world->first; offset < found; offset++)
		stream_sim_require(world, !is_known_younger(world, offset, age), "a search by time skips a younger record");
}

/* A replica that lacks the record cannot know whether a later one is the answer. */
static void check_search_by_date(struct stream_host *host)
{
	struct stream_world *world = host->world;
	const struct stream_extents *extents = &stream_state_summary(group_state(host->group))->extents;
	struct stream_replica_status status = stream_replica_status(host->replica);
	uint64_t copied = u64_max(host->journal.status.written, extents->first);

	if (status.to_copy == 0 || copied >= u64_min(extents->next, STREAM_SIM_RECORDS) || world->date[copied] == 0)
		return;
	uint64_t found = stream_replica_offset_at(host->replica, world->now, 0, world->date[copied]);

	world->count[SEEN_DEFERRED_SEARCHES] += found == STREAM_OFFSET_UNKNOWN;
	stream_sim_require(world, host->journal.status.written > 0 || found != extents->first,
		"a search by date ends at a record that is not copied yet");
}

static void check_deletions(struct stream_world *world, const struct stream_extents *extents)
{
	for (; world->first < extents->first; world->first++) {
		bool is_surplus = (extents->next - world->first - 1) * (RECORD_COST_MAX + world->record_size) >=
			world->retention.bytes;

		world->count[SEEN_FUTURE_EXPIRIES] += world->date[world->first] > STREAM_SIM_WALL + world->now;
		world->count[SEEN_EXPIRIES] += world->first >= world->trimmed;
		stream_sim_require(world,
			world->first < world->trimmed || is_surplus ||
				!is_known_younger(world, world->first, world->retention.age),
			"a record was deleted within the retention");
	}
}

/* The ticket is the value of the batch's last record. */
static void on_result(struct stream_world *world, const struct group_fact *fact)
{
	struct model_publisher *publisher = &world->publisher[publisher_of(fact->ticket)];
	uint64_t end = (uint32_t)fact->ticket + 1u;
	struct stream_result result;

	world->count[SEEN_REFUSALS] += fact->reason == ERROR_NO_CAPACITY;
	if (fact->reason != OK || stream_result_decode(blob_bytes(fact->bytes), &result) != OK || result.kind != STREAM_APPLIED)
		return;
	stream_sim_require(world, stream_sim_model(world)->number[publisher_of(fact->ticket)] >= end,
		"a confirmed record is not in the log");
	world->count[SEEN_CONFIRMATIONS]++;
	publisher->confirmed = u64_max(publisher->confirmed, end);
	publisher->resend_at = world->now + RESEND_AFTER;
}

static void on_fact(struct stream_host *host, const struct group_fact *fact)
{
	struct stream_world *world = host->world;

	if (fact->kind == GROUP_APPLIED && id_is_zero(&world->history))
		world->history = *raft_lineage(group_raft(host->group));
	stream_sim_require(world, fact->kind != GROUP_DIVERGED && fact->kind != GROUP_HALTED, "a replica has diverged");
	world->count[SEEN_INSTALLS] += fact->kind == GROUP_RESTORED;
	if (!stream_sim_is_current(host))
		return;
	if (fact->kind == GROUP_APPLIED && fact->position == world->models.count)
		apply_to_model(world, blob_bytes(fact->bytes));
	if (fact->kind == GROUP_RESULT && fact->ticket >= stream_sim_value(0, 0))
		on_result(world, fact);
	else if (fact->kind == GROUP_RESULT && fact->ticket == world->restore_ticket && fact->reason == OK)
		world->restore_result = blob_keep(fact->bytes);
}

static struct range check_page(struct stream_host *host, struct bytes page)
{
	struct range range = stream_page_range(page);
	struct stream_batch batch;

	stream_sim_require(host->world, stream_page_is_valid(page), "a page has a gap");
	while (stream_batch_next(&page, &batch))
		check_batch(host, batch);
	return range;
}

static void on_loss(struct stream_host *host, struct range lost)
{
	struct stream_world *world = host->world;

	world->count[SEEN_LOSSES]++;
	for (uint64_t offset = u64_max(lost.first, world->first); offset < lost.end; offset++)
		stream_sim_require(world, world->is_destroyed[offset],
			"a record is reported as lost after faults on a minority");
	if (!world->has_input)
		stream_sim_trim(host, lost.end);
}

static void on_event(struct stream_host *host, const struct stream_event *event)
{
	struct stream_world *world = host->world;
	struct range range;

	if (event->kind == STREAM_EVENT_LEAD) {
		stream_sim_log(host, "serves in term", event->term);
		world->count[SEEN_LEADERS]++;
		host->serves = true;
		host->served_end = stream_state_summary(group_state(host->group))->extents.next;
	} else if (event->kind == STREAM_EVENT_FOLLOW) {
		host->serves = false;
	} else if (event->kind == STREAM_EVENT_BATCH) {
		range = check_page(host, blob_bytes(event->bytes));
		stream_sim_require(world, host->serves && range.first == host->served_end,
			"the leader skips or repeats a batch");
		host->served_end = range.end;
	} else if (event->kind == STREAM_EVENT_PAGE) {
		range = check_page(host, blob_bytes(event->bytes));
		world->cursor = range.first == world->cursor ? range.end : world->cursor;
	} else if (event->kind == STREAM_EVENT_LOST) {
		on_loss(host, event->range);
	}
}

static void on_refusal(struct stream_host *host)
{
	stream_sim_require(host->world, false, "a replica refuses a message of another");
}

static void on_journal(struct stream_host *host, enum journal_change change, uint64_t first)
{
	const struct stream_summary *summary = stream_state_summary(group_state(host->group));

	stream_sim_require(host->world,
		change != JOURNAL_TAIL_IS_ARCHIVED || host->world->is_destroyed[first] || summary->runs > 1 ||
			!id_equal(&summary->history, raft_lineage(group_raft(host->group))),
		"a replica archives its tail although the stream has lost no record");
	host->world->count[SEEN_ARCHIVES] += change == JOURNAL_IS_ARCHIVED && host->journal.status.written > 0;
}

/* ---- clients ---- */

void stream_sim_trim(struct stream_host *host, uint64_t first)
{
	host->world->trimmed = u64_max(host->world->trimmed, first);
	stream_sim_propose(host, TICKET_TRIM, &(struct stream_command){.kind = STREAM_TRIM, .offset = first});
}

/* Each sending forms new batches, as a spool does after a crash. */
static void publish(struct stream_world *world, size_t n)
{
	struct model_publisher *publisher = &world->publisher[n];
	struct stream_command command = {.kind = STREAM_APPEND, .id = {{(uint8_t)n}}, .confirmed = publisher->confirmed};
	struct buffer records = {0}, room = {0};

	if (world->has_input && publisher->end < RECORDS_EACH && rng_below(&world->rng, 9) == 0)
		publisher->produced[publisher->end++] = world->now;
	if (world->now >= publisher->resend_at) {
		publisher->resend_at = world->now + RESEND_AFTER;
		publisher->sent = 0;
		publisher->host = rng_below(&world->rng, world->hosts);
	}
	command.batch.first = u64_max(publisher->sent, publisher->confirmed);
	command.batch.count = u64_min(1 + rng_below(&world->rng, 5), publisher->end - command.batch.first);
	if (command.batch.count == 0 || command.batch.first > publisher->confirmed + 12)
		return;
	publisher->sent = command.batch.first + command.batch.count;
	for (uint64_t number = command.batch.first; number < publisher->sent; number++)
		stream_sim_put_sized_record(world, &records, stream_sim_value(n, number));
	command.batch.records = buffer_bytes(&records);
	stream_sim_draw_form(world, &command.batch, &room);
	stream_sim_propose(&world->host[publisher->host], stream_sim_value(n, publisher->sent - 1), &command);
	buffer_fini(&records);
	buffer_fini(&room);
}

static void run_clients(struct stream_world *world)
{
	for (size_t n = 0; n < STREAM_SIM_PUBLISHERS; n++)
		publish(world, n);
	for (struct stream_host *host = world->host; host < world->host + world->hosts; host++) {
		if (!stream_sim_is_active(host) || !stream_sim_is_current(host))
			continue;
		check_deletions(world, &stream_state_summary(group_state(host->group))->extents);
		check_search_by_date(host);
		world->cursor = u64_max(world->cursor, world->first);
		if (host->serves && world->cursor < host->served_end && world->now % 50 == 0)
			(world->now % 100 == 0 ? stream_replica_search : stream_replica_read)(host->replica, world->cursor);
	}
}

const struct stream_sim_oracle stream_sim_model_oracle = {run_clients, on_fact, on_event, on_refusal, check_write, check_batch,
	on_journal};
