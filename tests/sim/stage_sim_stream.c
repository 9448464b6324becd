/* stage_sim_stream.c - see stage_sim.h. */
#include "client/backup/backup_groups.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/wire/skill.h"
#include "streams/replica/stream_request.h"
#include "tests/sim/stage_sim.h"

static size_t number_of(const struct model_stream *stream)
{
	return (size_t)(stream - stream->world->stream);
}

void model_stream_put_records(const struct model_stream *stream, struct range range, struct buffer *out)
{
	for (uint64_t offset = range.first; offset < range.end; offset++)
		stage_sim_put_record(out, model_run_record(stream->view.run, offset)->value);
}

bool model_stream_read_group(const struct model_stream *stream, const struct id *name, struct group_checkpoint *out)
{
	struct stream_checkpoint stored;

	for (size_t n = 0; stream_state_group_at(&stream->state, n, &stored); n++) {
		if (!id_equal(&stored.name, name))
			continue;
		ASSERT(checkpoint_decode(stored.bytes, out) == OK);
		return true;
	}
	return false;
}

/* ---- the log ---- */

static struct stream_result apply(struct model_stream *stream, uint64_t term, struct bytes command)
{
	struct buffer encoded = {}, changes = {};
	struct stream_result result;

	stream->state.ops->apply(stream->state.self, &(struct state_moment){.term = term}, command, &encoded, &changes);
	ASSERT(stream_result_decode(buffer_bytes(&encoded), &result) == OK);
	buffer_fini(&encoded);
	buffer_fini(&changes);
	return result;
}

static void begin_run(struct model_stream *stream, uint64_t number)
{
	struct model_run *run = memory_new(sizeof *run);

	*run = (struct model_run){.number = number, .parent = stream->view.run, .base = stream->view.next};
	for (uint64_t offset = 0; offset < run->base; offset++)
		*(struct model_record *)queue_put(&run->records, sizeof(struct model_record)) = *model_run_record(run->parent,
			offset);
	*(struct model_run **)queue_put(&stream->runs, sizeof(struct model_run *)) = run;
	stream->view.run = run;
}

static void add_records(struct model_stream *stream, struct stream_batch batch, size_t writer)
{
	struct buffer plain = {};
	struct bytes record;
	msec stored = (msec)++stream->world->tickets;

	ASSERT(stream_batch_decompress(&batch, &plain));
	for (; records_next(&batch.records, &record); stream->view.next++)
		*(struct model_record *)queue_put(&stream->view.run->records,
			sizeof(struct model_record)) = (struct model_record){bytes_get_be64(record.data), stored, writer};
	buffer_fini(&plain);
}

/* The command has been applied. */
static void update_model(struct model_stream *stream, const struct stream_command *command, const struct stream_result *result)
{
	size_t writer = command->mark.name.size > 0 ? (size_t)(command->mark.name.data[0] - '0') : STAGE_SIM_STAGES;
	struct stage_world *world = stream->world;
	struct stage_mark mark = {command->mark.run, command->mark.number};

	if (command->kind == STREAM_START_RUN || command->kind == STREAM_RESTORE_END)
		begin_run(stream, result->run);
	if (stream_command_is_append(command))
		add_records(stream, command->batch, writer);
	if (command->kind == STREAM_SET_MARK)
		stream->view.stage[writer] = (struct model_mark){mark, stream->view.next, mark.offset};
	if (command->kind == STREAM_COPY_MARK) {
		struct stage_mark *last = &stream->view.stage[writer].mark;

		last->run = last->run == 0 ? mark.run : last->run;
		stage_sim_expect(world, stage_mark_equal(mark, *last), "a stage copies another mark than its last one");
		world->count[STAGE_SEEN_COPIED_MARKS]++;
		world->has_copied_mark = stream;
	}
	if (command->kind != STREAM_APPEND_STAGED)
		return;
	stream->view.stage[writer].mark = mark;
	world->count[STAGE_SEEN_APPENDS]++;
	stage_sim_log(world, "mark of stage", writer, mark.offset);
	stage_sim_check_append(world, &world->stage[writer]);
}

static void update_leader(struct model_stream *stream, const struct stream_command *command, const struct stream_result *result)
{
	struct stamp_span span = {.first = result->next - result->added};
	struct queue stamps = {};
	msec now = stream->world->now;

	if (result->added > 0) {
		struct buffer records = {};

		model_stream_put_records(stream, (struct range){span.first, result->next}, &records);
		ASSERT(records.data);
		struct blob *blob = blob_new(BATCH_HEADROOM, records.size);

		memcpy(blob->data + blob->end, records.data, records.size);
		blob->end += records.size;
		*(struct stamp_span *)queue_put(&stamps, sizeof span) = span;
		leader_write(stream->leader, now, (struct supply){blob, result->added, span.first, .stamps = &stamps},
			&stream->out);
		queue_fini(&stamps);
		buffer_fini(&records);
	}
	if (command->kind == STREAM_PUT_GROUP)
		ASSERT(leader_on_checkpoint(stream->leader, now,
			&(struct stored_group){command->id, command->version, command->bytes}, &stream->out));
	leader_trim(stream->leader, now, result->first, &stream->out);
}

static void commit(struct model_stream *stream, struct model_entry entry)
{
	struct stream_result result = apply(stream, entry.term, blob_bytes(entry.command));
	struct stream_command command;
	struct buffer reply = {};

	ASSERT(stream_command_decode(blob_bytes(entry.command), &command) == OK && result.kind != STREAM_INVALID);
	if (result.kind == STREAM_APPLIED)
		update_model(stream, &command, &result);
	if (result.kind == STREAM_APPLIED && stream->leader)
		update_leader(stream, &command, &result);
	stream->world->count[STAGE_SEEN_REFUSED_APPENDS] += result.kind == STREAM_OUT_OF_ORDER;
	entry.view = stream->view;
	*(struct model_entry *)queue_put(&stream->log, sizeof entry) = entry;
	stream_result_encode(&result, &reply);
	stage_sim_reply(stream->world, entry.ticket, OK, buffer_bytes(&reply));
	buffer_fini(&reply);
}

static struct model_entry entry_of(const struct model_stream *stream, const struct stream_command *command)
{
	struct buffer encoded = {};

	stream_command_encode(command, &encoded);
	return (struct model_entry){.command = blob_from_buffer(&encoded), .term = stream->term};
}

void model_stream_commit(struct model_stream *stream, const struct stream_command *command)
{
	commit(stream, entry_of(stream, command));
}

/* Commits the first `count` proposed commands. */
static void commit_proposed(struct model_stream *stream, uint64_t count)
{
	struct model_entry entry;

	while (count-- > 0 && queue_take(&stream->proposed, &entry, sizeof entry))
		commit(stream, entry);
}

/* ---- the leader ---- */

static void put_checkpoint(void *self, const struct stored_group *group, uint64_t expected)
{
	struct model_stream *stream = self;

	*(struct model_entry *)queue_put(&stream->proposed, sizeof(struct model_entry)) = entry_of(stream,
		&(struct stream_command){STREAM_PUT_GROUP, group->name, stream->term, .expected = expected,
			.version = group->version, .bytes = group->checkpoint});
}

static void send_answer(void *self, uint64_t request, const struct stage_answer *answer)
{
	struct model_stream *stream = self;
	struct buffer reply = {};

	stage_answer_encode(answer, &reply);
	stage_sim_reply(stream->world, request, OK, buffer_bytes(&reply));
	buffer_fini(&reply);
}

static void ignore_result(void *, uint64_t, const struct group_result *)
{
}

static void elect(struct model_stream *stream)
{
	const struct stream_summary *summary = stream_state_summary(&stream->state);
	struct past past = {summary->extents.first, summary->extents.next, .run = summary->run, .runs = summary->runs,
		.was_clean = true};
	struct stream_checkpoint group;
	msec now = stream->world->now;

	stream->leader = producer_new(stream->node, now,
		&(struct producer_options){.stream = {{1}},
			.is_leader = true,
			.keep = KIB,
			.past = &past,
			.tries_max = 2,
			.backoff = {50, 100},
			.max_stall = MSEC_NEVER,
			.linger = MSEC_NEVER});
	for (size_t n = 0; stream_state_group_at(&stream->state, n, &group); n++)
		ASSERT(leader_on_checkpoint(stream->leader, now, &(struct stored_group){group.name, group.version, group.bytes},
			&stream->out));
	leader_require_groups(stream->leader, now, stream->is_work_queue, &stream->out);
	leader_set_capabilities(stream->leader, SKILLS_OF_0_8 | SKILL_V0_9);
}

void model_stream_turn(struct model_stream *stream)
{
	struct stage_world *world = stream->world;
	struct streams_fact fact;

	if (!stream->leader && world->now >= stream->elected_at)
		elect(stream);
	if (!stream->leader)
		return;
	if (world->now >= stream->stalled_until)
		commit_proposed(stream, stage_sim_draw(world, 6));
	(void)leader_serve_stages(stream->leader, world->now, send_answer, stream);
	(void)leader_put_checkpoints(stream->leader, world->now, put_checkpoint, stream, &stream->out);
	leader_report_results(stream->leader, world->now, ignore_result, nullptr);
	while (streams_next_fact(stream->node, &fact))
		stage_sim_expect(world, fact.kind != PRODUCER_WANTED, "the leader reads records for a stage's group");
	if (stage_sim_draw(world, 32) == 0)
		streams_ops.check(stream->node);
}

static void take_report(struct model_stream *stream, uint64_t ticket, struct bytes body)
{
	struct stage_report report;
	struct stage_answer refusal;

	ASSERT(stage_report_is(body) && stage_report_decode(body, &report) == OK);
	if (!leader_report_stage(stream->leader, stream->world->now, ticket, &report, &refusal))
		send_answer(stream, ticket, &refusal);
}

void model_stream_take(struct model_stream *stream, uint64_t ticket, bool is_query, struct bytes request)
{
	const struct state *state = &stream->state;
	struct stream_request to_leader;
	struct buffer out = {};

	if (!stream->leader) {
		stage_sim_reply(stream->world, ticket, ERROR_NOT_LEADER, bytes_of(nullptr, 0));
	} else if (!is_query) {
		ASSERT(state->ops->prepare(state->self, &(struct state_proposer){.now = stream->world->now}, request, &out) ==
			OK);
		*(struct model_entry *)queue_put(&stream->proposed, sizeof(struct model_entry)) = (struct model_entry){
			.command = blob_copy(out.size > 0 ? buffer_bytes(&out) : request),
			.term = stream->term,
			.ticket = ticket};
	} else if (stream_request_decode(request, &to_leader) == OK) {
		take_report(stream, ticket, to_leader.body);
	} else {
		ASSERT(state->ops->query(state->self, request, &out) == OK);
		stage_sim_reply(stream->world, ticket, OK, buffer_bytes(&out));
	}
	buffer_fini(&out);
}

/* ---- faults ---- */

static void drop_entries(struct queue *entries, size_t kept)
{
	while (entries->count > entries->first + kept)
		blob_drop(((struct model_entry *)entries->item)[--entries->count].command);
}

static void end_term(struct model_stream *stream)
{
	if (stream->leader)
		producer_free(stream->node, stream->leader, &stream->out);
	stream->leader = nullptr;
	drop_entries(&stream->proposed, 0);
	queue_fini(&stream->proposed);
	stream->term++;
	stream->elected_at = stream->world->now + (msec)stage_sim_draw(stream->world, 800);
}

void model_stream_depose(struct model_stream *stream)
{
	stage_sim_log(stream->world, "election in stream", number_of(stream), stream->term);
	commit_proposed(stream, stage_sim_draw(stream->world, 3));
	end_term(stream);
}

/* Replaces the state by that after the first `kept` entries. */
static void replay(struct model_stream *stream, size_t kept)
{
	const struct model_entry *entry = stream->log.item;

	end_term(stream);
	drop_entries(&stream->log, kept);
	if (stream->state.ops)
		stream->state.ops->free(stream->state.self);
	stream->state = stream_state_new();
	stream_state_set_gate(&stream->state, (struct stream_gate){.intake = STREAM_IS_OPEN});
	for (size_t n = 0; n < kept; n++)
		(void)apply(stream, entry[n].term, blob_bytes(entry[n].command));
	stream->view = kept > 0 ? entry[kept - 1].view : (struct model_view){};
}

static void start_run(struct model_stream *stream)
{
	struct stream_command start = {STREAM_START_RUN, .retention = STREAM_KEEP_ALL};

	start.retention.deletes_finished = stream->is_work_queue;
	bytes_put_be64(start.id.byte, rng_next(&stream->world->rng) | 1);
	model_stream_commit(stream, &start);
}

static void lose_entries(struct model_stream *stream, uint64_t most)
{
	replay(stream,
		stream->log.count - stage_sim_draw(stream->world, 1 + u64_min(stream->log.count - stream->log_floor, most)));
}

void model_stream_roll_back_disks(struct model_stream *stream)
{
	lose_entries(stream, 6);
	begin_run(stream, stream->view.run->number);
	stream->had_disk_rollback = true;
	stream->world->count[STAGE_SEEN_DISK_ROLLBACKS]++;
	stage_sim_log(stream->world, "disk rollback of stream", number_of(stream), stream->view.next);
}

void model_stream_recover(struct model_stream *stream)
{
	lose_entries(stream, 24);
	start_run(stream);
	stream->world->count[STAGE_SEEN_RECOVERIES]++;
	stage_sim_log(stream->world, "recovery of stream", number_of(stream), stream->view.next);
}

void model_stream_save(struct model_stream *stream)
{
	struct model_backup *backup = &stream->backup;
	void *frozen = stream->state.ops->freeze(stream->state.self);
	uint64_t first = model_stream_extents(stream)->first, cursor = 0;

	buffer_clear(&backup->items);
	while (stream->state.ops->items(frozen, &cursor, SIZE_MAX, &backup->items)) {
	}
	stream->state.ops->thaw(frozen);
	backup->view = stream->view;
	backup->finished = (struct range){first, first};
}

void model_stream_overtake_backup(struct model_stream *stream)
{
	struct model_backup *backup = &stream->backup;

	if (backup->view.run == stream->view.run)
		backup->finished.end = u64_min(model_stream_extents(stream)->first, backup->view.next);
}

void model_stream_restore(struct model_stream *stream)
{
	const struct model_backup *backup = &stream->backup;
	struct range saved = {backup->finished.end, backup->view.next};
	struct buffer records = {}, page = {}, items = {};
	struct bytes rest = buffer_bytes(&backup->items), item;
	const struct id id = {{1}};

	replay(stream, 0);
	start_run(stream);
	stream->view = backup->view;
	model_stream_commit(stream, &(struct stream_command){STREAM_RESTORE_BEGIN, id, .offset = saved.first});
	model_stream_put_records(stream, saved, &records);
	stream_batch_encode(&(struct stream_batch){saved.first, saved.end - saved.first, .records = buffer_bytes(&records)},
		&page);
	if (saved.first < saved.end)
		model_stream_commit(stream, &(struct stream_command){STREAM_RESTORE_PAGE, id, .bytes = buffer_bytes(&page)});
	while (cbor_bytes_next(&rest, &item)) {
		struct buffer restored = {};

		backup_groups_restore(item, backup->finished, &restored);
		cbor_put_buffer(&items, &restored);
	}
	model_stream_commit(stream, &(struct stream_command){STREAM_RESTORE_ITEMS, id, .bytes = buffer_bytes(&items)});
	model_stream_commit(stream, &(struct stream_command){STREAM_RESTORE_END, id, .offset = saved.end});
	ASSERT(stream->view.run != backup->view.run);
	stream->log_floor = stream->log.count;
	stream->world->count[STAGE_SEEN_RESTORES]++;
	stage_sim_log(stream->world, "restore of stream", number_of(stream), stream->view.next);
	buffer_fini(&records);
	buffer_fini(&page);
	buffer_fini(&items);
}

/* ---- the stream ---- */

void model_stream_init(struct model_stream *stream, struct stage_world *world, bool is_work_queue)
{
	*stream = (struct model_stream){.world = world, .is_work_queue = is_work_queue, .log_floor = 1};
	stream->node = streams_new(&(struct streams_options){.seed = rng_next(&world->rng)}, world->now);
	replay(stream, 0);
	start_run(stream);
}

void model_stream_fini(struct model_stream *stream)
{
	struct model_run *run;

	end_term(stream);
	drop_entries(&stream->log, 0);
	queue_fini(&stream->log);
	while (queue_take(&stream->runs, &run, sizeof(struct model_run *))) {
		queue_fini(&run->records);
		memory_free(run);
	}
	queue_fini(&stream->runs);
	buffer_fini(&stream->backup.items);
	stream->state.ops->free(stream->state.self);
	streams_free(stream->node);
	outbox_fini(&stream->out);
}
