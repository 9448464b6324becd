/* stream_state.c - see stream_state.h. stream_state_internal.h lists the other parts. */
#include "streams/replica/stream_state.h"

#include "core/base/memory.h"
#include "core/wire/skill.h"
#include "consensus/lineage/lineage_id.h"
#include "consensus/state/settings_wire.h"
#include "streams/replica/stream_state_internal.h"

#define ITEMS_ENOUGH (16u * KIB) /* with the largest item, an answer stays below 1 MiB */

static void signature(const void *self, struct buffer *out)
{
	(void)self;
	buffer_append(out, bytes_of_text(STREAM_KIND));
}

/* The batch that crosses the quota is admitted, so no record is too large for an empty stream. */
static bool is_at_quota(const struct stream_state *state, uint64_t pending)
{
	return state->gate.quota > 0 && state->summary.extents.bytes + pending >= state->gate.quota;
}

/* As with the quota, the batch that crosses a limit is admitted. */
static bool lacks_room_for(const struct stream_state *state, struct bytes ids)
{
	return (state->gate.lacks_id_memory || record_id_set_count(&state->ids.set) >= STREAM_IDS_ADMITTED) &&
		!stream_ids_has_all(&state->ids, ids);
}

static enum stream_intake intake_of(const struct stream_state *state)
{
	if (!id_is_zero(&state->summary.backup))
		return STREAM_IS_RESTORING;
	return state->gate.intake == STREAM_IS_OPEN && is_at_quota(state, 0) ? STREAM_IS_FULL : state->gate.intake;
}

/* Decompresses the batches of the command into `plain`, and makes the command refer to them. */
static bool decompress(struct stream_command *command, struct buffer *plain)
{
	if (command->kind != STREAM_RESTORE_PAGE)
		return stream_batch_decompress(&command->batch, plain);
	if (!stream_page_is_valid(command->bytes) || stream_page_plain_size(command->bytes) > STREAM_RESTORE_MAX ||
		!stream_page_decompress(command->bytes, plain))
		return false;
	command->bytes = buffer_bytes(plain);
	return true;
}

static enum error verify(const struct stream_command *command, struct buffer *out)
{
	struct stream_command verified = *command, plain = *command;
	struct buffer room = {0};
	bool is_intact = decompress(&plain, &room);

	verified.is_verified = true;
	if (is_intact)
		stream_command_encode(&verified, out);
	buffer_fini(&room);
	return is_intact ? OK : ERROR_MALFORMED;
}

static enum error refuse_while_starting(const struct stream_state *state)
{
	return state->gate.is_cut_off ? ERROR_NOT_LEADER : ERROR_BUSY;
}

/* A new retention would delete restored records that no client has seen yet. */
static enum error admit_edit(const struct stream_state *state, struct bytes encoded)
{
	struct store_settings edit;

	if (state->summary.runs == 0)
		return refuse_while_starting(state);
	if (intake_of(state) != STREAM_IS_RESTORING || settings_edit_decode(encoded, &edit) != OK)
		return OK;
	return store_settings_has(&edit, SETTING_KEEP) ? ERROR_BUSY : OK;
}

static enum error prepare(const void *self, const struct state_proposer *proposer, struct bytes encoded, struct buffer *out)
{
	const struct stream_state *state = self;
	struct stream_command command;

	if (settings_is_edit(encoded))
		return admit_edit(state, encoded);
	if (stream_command_decode(encoded, &command) != OK || command.term != 0)
		return OK;
	if (state->gate.intake == STREAM_IS_STARTING)
		return refuse_while_starting(state);
	if (state->gate.intake == STREAM_IS_FULL && (command.batch.records.size > 0 || command.kind == STREAM_RESTORE_PAGE))
		return ERROR_NO_CAPACITY;
	bool is_append = stream_command_is_append(&command);

	if (is_append && intake_of(state) == STREAM_IS_RESTORING)
		return ERROR_BUSY;
	if (is_append && command.batch.records.size > 0 && is_at_quota(state, proposer->pending))
		return ERROR_NO_CAPACITY;
	if (lacks_room_for(state, command.ids))
		return ERROR_NO_CAPACITY;
	command.batch.written = stream_extents_date(&state->summary.extents, state->summary.retention,
		msec_max(0, proposer->now + state->gate.clock_ahead));
	if (stream_command_has_compressed(&command))
		return verify(&command, out);
	if (is_append)
		stream_command_encode(&command, out);
	return OK;
}

void stream_state_client_runs(const struct stream_summary *summary, struct stream_run out[STREAM_RUNS_MAX])
{
	bool is_replaced = lineage_id_is_contradicted(&summary->history);

	for (size_t i = 0; i < summary->runs; i++)
		out[i] = (struct stream_run){summary->run[i].number, is_replaced ? 0 : summary->run[i].first};
}

static void put_info(const struct stream_state *state, struct buffer *answer)
{
	const struct stream_summary *summary = &state->summary;
	struct stream_info info = {.first = summary->extents.first,
		.next = summary->extents.next,
		.bytes = summary->extents.bytes,
		.publishers = state->publishers.count,
		.groups = state->groups.count,
		.retention = stream_retention_limits(summary->retention),
		.intake = intake_of(state),
		.runs = summary->runs};

	stream_state_client_runs(summary, info.run);
	stream_info_encode(&info, answer);
}

static void put_group(const struct stream_state *state, const struct stream_query *query, struct buffer *answer)
{
	struct known_group *group = id_table_get(&state->groups, &query->id);

	if (query->kind == STREAM_QUERY_NEXT_GROUP) {
		size_t next = id_table_lower(&state->groups, &query->id) + (group != NULL);

		group = next < state->groups.count ? state->groups.slot[next].value : NULL;
	}
	if (group) {
		struct stream_checkpoint checkpoint = stream_state_checkpoint_of(group);

		stream_checkpoint_encode(&checkpoint, answer);
	}
}

static enum error put_marks(const struct stream_state *state, const struct id *key, struct buffer *answer)
{
	if (intake_of(state) == STREAM_IS_RESTORING)
		return ERROR_BUSY; /* the marks arrive after the records */
	stream_state_list_marks(state, key, answer);
	return OK;
}

static enum error answer_query(const void *self, struct bytes encoded, struct buffer *answer)
{
	struct stream_query query;

	if (stream_query_decode(encoded, &query) != OK)
		return ERROR_MALFORMED;
	if (query.kind == STREAM_QUERY_MARKS)
		return put_marks(self, &query.id, answer);
	if (query.kind > STREAM_QUERY_NEXT_GROUP)
		return ERROR_MALFORMED;
	if (query.kind == STREAM_QUERY_INFO && query.number == 1) {
		union {
			const void *queried;
			struct stream_state *state;
		} writable = {self}; /* the flag is no part of the replicated state */

		writable.state->has_held_spool = true;
	}
	if (query.kind == STREAM_QUERY_INFO)
		put_info(self, answer);
	else
		put_group(self, &query, answer);
	return OK;
}

static enum error read_items(const struct state *state, void **view, struct bytes encoded, struct buffer *answer)
{
	struct stream_query query;

	if (stream_query_decode(encoded, &query) != OK || query.kind != STREAM_QUERY_ITEMS)
		return ERROR_MALFORMED;
	if (!*view && query.number > 0)
		return ERROR_STALE; /* the client has moved here from another replica */
	if (!*view) {
		struct form_span forms = stream_state_forms(state);

		if (id_equal(&query.id, &STREAM_QUERY_WITH_FORMS) && forms.form != RECORD_FORM_UNKNOWN)
			record_form_put_span(answer, forms);
		*view = stream_state_export(state->self);
	}
	if (!stream_state_items(*view, &query.number, ITEMS_ENOUGH, answer)) {
		stream_state_thaw(*view);
		*view = NULL;
	}
	return OK;
}

/* A stream that ever had a record is not empty, because its offsets must not be used again. */
static uint64_t count(const void *self)
{
	const struct stream_state *state = self;

	return (state->summary.extents.next > 0) + state->publishers.count + state->groups.count + state->marks.count;
}

static void figures(const void *self, struct state_figures *out)
{
	const struct stream_state *state = self;

	out->entries = state->summary.extents.next - state->summary.extents.first;
	out->next_offset = state->summary.extents.next;
}

/* The first run sets the retention, so it would undo an earlier edit. */
static bool configure(void *self, const struct store_settings *edit)
{
	struct stream_summary *summary = &((struct stream_state *)self)->summary;
	bool has_retention = store_settings_has(edit, SETTING_KEEP);

	if (store_settings_invalid(edit, STREAM_KIND) != 0 || (has_retention && summary->runs == 0))
		return false;
	if (has_retention)
		summary->retention = edit->keep;
	return true;
}

static void describe(const void *self, struct store_info *info)
{
	const struct stream_summary *summary = &((const struct stream_state *)self)->summary;

	store_info_complete(info, STREAM_KIND);
	if (summary->runs > 0)
		info->settings.keep = summary->retention;
	info->entries = summary->extents.next - summary->extents.first;
	info->bytes = summary->extents.bytes;
}

static void free_state(void *self)
{
	if (self)
		stream_state_clear(self);
	memory_free(self);
}

static const struct state_ops ops = {.signature = signature,
	.needs = stream_command_capabilities,
	.prepare = prepare,
	.apply = stream_state_apply,
	.query = answer_query,
	.read = read_items,
	.read_end = stream_state_thaw,
	.freeze = stream_state_freeze,
	.items = stream_state_items,
	.thaw = stream_state_thaw,
	.clear = stream_state_clear,
	.restore = stream_state_restore,
	.hash = stream_state_hash,
	.count = count,
	.figures = figures,
	.configure = configure,
	.describe = describe,
	.free = free_state};

static struct stream_state *self_of(const struct state *state)
{
	ASSERT(state->ops == &ops);
	return state->self;
}

struct state stream_state_new(void)
{
	struct stream_state *state = memory_new(sizeof *state);

	stream_state_clear(state);
	return (struct state){&ops, state};
}

const struct stream_summary *stream_state_summary(const struct state *state)
{
	return &self_of(state)->summary;
}

uint64_t stream_state_memory(const struct state *state)
{
	const struct stream_state *self = self_of(state);
	size_t slots = self->publishers.capacity + self->groups.capacity + self->marks.capacity;
	size_t summary = self->summary.runs * sizeof(struct stream_run) +
		self->summary.extents.capacity * sizeof(struct stream_extent);
	size_t images = 0;

	TABLE_EACH (const struct known_group, group, &self->groups)
		images += checkpoint_image_memory(&group->image);
	return sizeof *self + summary + images + self->publishers.count * sizeof(struct known_publisher) +
		self->groups.count * sizeof(struct known_group) + slots * sizeof *self->groups.slot +
		stream_ids_memory(&self->ids);
}

size_t stream_state_mark_count(const struct state *state)
{
	return self_of(state)->marks.count;
}

struct form_span stream_state_forms(const struct state *state)
{
	return self_of(state)->forms;
}

const struct stream_ids *stream_state_ids(const struct state *state)
{
	return &self_of(state)->ids;
}

bool stream_state_group_at(const struct state *state, size_t n, struct stream_checkpoint *out)
{
	const struct id_table *groups = &self_of(state)->groups;

	if (n < groups->count)
		*out = stream_state_checkpoint_of(groups->slot[n].value);
	return n < groups->count;
}

bool stream_state_find_group(const struct state *state, const struct id *name, struct stream_checkpoint *out)
{
	struct known_group *group = id_table_get(&self_of(state)->groups, name);

	if (group)
		*out = stream_state_checkpoint_of(group);
	return group != NULL;
}

uint64_t stream_state_floor(const struct state *state)
{
	return stream_state_find_floor(self_of(state));
}

void stream_state_set_gate(const struct state *state, struct stream_gate gate)
{
	self_of(state)->gate = gate;
}

bool stream_state_take_held_spool(const struct state *state)
{
	bool has_held_spool = self_of(state)->has_held_spool;

	self_of(state)->has_held_spool = false;
	return has_held_spool;
}
