/* stream_state_apply.c - applies the commands of stream_command.h. */
#include "core/base/checksum.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "streams/replica/stream_state_internal.h"
#include "core/wire/cbor.h"

#define RUN_COUNT_MAX ((1u << 20) - 1) /* see stream_run_is_persistent */

static bool is_restoring(const struct stream_summary *summary)
{
	return !id_is_zero(&summary->backup);
}

static bool is_open(const struct stream_summary *summary)
{
	return summary->runs > 0 && !is_restoring(summary);
}

/* ---- records ---- */

static bool is_unverified(const struct stream_command *command)
{
	return !command->is_verified && stream_command_has_compressed(command);
}

static bool is_valid_append(const struct stream_summary *summary, const struct stream_command *command)
{
	const struct stream_batch *batch = &command->batch;

	if (is_unverified(command))
		return false;
	if (stamp_origin_source(batch->origin).size > 0)
		return false; /* a publisher must not choose a certified name */
	return stream_batch_has_valid_records(batch) && summary->extents.next + batch->count <= STREAM_NUMBER_MAX;
}

/* Stores the records from `expected` on, which counts as batch.first does. Adds to result->added. */
static enum stream_result_kind add_records(struct stream_summary *summary, struct stream_batch batch, uint64_t expected,
	struct stream_result *result)
{
	if (batch.first > expected)
		return STREAM_OUT_OF_ORDER;
	if (compression_is_used(batch.records) && stream_batch_is_divided(&batch, (struct range){expected, UINT64_MAX}))
		return STREAM_INVALID;
	if (stream_batch_clip(&batch, (struct range){expected, UINT64_MAX})) {
		struct checksum sum = checksum_of(batch.records);

		summary->checksum = id_derive(&summary->checksum, bytes_of(sum.byte, CHECKSUM_SIZE));
		stream_extents_append(&summary->extents, &batch, summary->retention);
		result->added += batch.count;
	}
	return STREAM_APPLIED;
}

static enum stream_result_kind append(struct stream_state *state, const struct stream_command *command,
	struct stream_result *result)
{
	const struct known_publisher *known = id_table_get(&state->publishers, &command->id);
	struct stream_summary *summary = &state->summary;

	result->number_before = result->number = known ? known->number : 0;
	if (!is_valid_append(summary, command))
		return STREAM_INVALID;
	if (!is_open(summary))
		return STREAM_REJECTED;
	if (command->batch.count == 0)
		return STREAM_APPLIED;
	if (!known && command->offset < summary->evicted)
		return STREAM_EVICTED;
	uint64_t expected = u64_max(result->number, command->confirmed);
	enum stream_result_kind kind = add_records(summary, command->batch, expected, result);

	if (result->added > 0) {
		result->number = expected + result->added;
		stream_state_put_publisher(state,
			&(struct known_publisher){.id = command->id, .number = result->number, .end = summary->extents.next});
	}
	return kind;
}

/* Returns how many of the publisher's numbers an APPEND_ONCE covers, or 0 if its ids do not fit its batch. */
static uint64_t span_of(const struct stream_command *command)
{
	uint64_t ids = command->ids.size / RECORD_ID_SIZE, span = command->batch.count + record_mask_count(command->omitted);

	if (command->ids.size % RECORD_ID_SIZE != 0 || ids > STREAM_COMMAND_IDS_MAX || command->batch.count == 0)
		return 0;
	return span == ids || (ids == 1 && command->omitted.size == 0) ? span : 0;
}

static enum stream_result_kind add_with_ids(struct stream_state *state, const struct stream_command *command,
	struct buffer *known, struct stream_result *result)
{
	switch (stream_ids_add(&state->ids, command->ids, command->omitted, known)) {
	case STREAM_IDS_DIFFER:
		result->known = buffer_bytes(known);
		return STREAM_OTHER_IDS;
	case STREAM_IDS_ARE_FULL:
		return STREAM_OVER_LIMIT;
	case STREAM_IDS_ARE_KNOWN:
		return STREAM_APPLIED;
	case STREAM_IDS_MATCH:
		break;
	}
	return add_records(&state->summary, command->batch, command->batch.first, result);
}

/* result->known may point into *known. */
static enum stream_result_kind append_once(struct stream_state *state, const struct stream_command *command,
	struct buffer *known, struct stream_result *result)
{
	const struct known_publisher *publisher = id_table_get(&state->publishers, &command->id);
	uint64_t span = span_of(command), first = command->batch.first;

	result->number_before = result->number = publisher ? publisher->number : 0;
	if (!is_valid_append(&state->summary, command) || span == 0 || first > STREAM_NUMBER_MAX - span)
		return STREAM_INVALID;
	if (!is_open(&state->summary))
		return STREAM_REJECTED;
	if (!publisher && command->offset < state->summary.evicted)
		return STREAM_EVICTED;
	uint64_t expected = u64_max(result->number, command->confirmed);

	if (first < expected)
		return first + span <= expected ? STREAM_APPLIED : STREAM_INVALID;
	if (first > expected) { /* the mask saves a round trip for each batch behind a refused one */
		stream_ids_find(&state->ids, command->ids, known);
		result->known = buffer_bytes(known);
		return STREAM_OUT_OF_ORDER;
	}
	enum stream_result_kind kind = add_with_ids(state, command, known, result);

	if (kind == STREAM_APPLIED) {
		result->number = first + span;
		stream_state_put_publisher(state,
			&(struct known_publisher){.id = command->id,
				.number = result->number,
				.end = state->summary.extents.next});
	}
	return kind;
}

static enum stream_result_kind age_ids(struct stream_ids *ids, const struct stream_command *command)
{
	if (command->offset > STREAM_NUMBER_MAX - (uint64_t)ids->clock || command->version > STREAM_NUMBER_MAX)
		return STREAM_INVALID;
	if (command->expected != (uint64_t)ids->clock || record_id_set_count(&ids->set) == 0)
		return STREAM_REJECTED;
	stream_ids_age(ids, (msec)command->offset, (msec)command->version);
	return STREAM_APPLIED;
}

static enum stream_result_kind set_mark(struct stream_state *state, struct stream_mark mark)
{
	if (mark.name.size == 0)
		return STREAM_INVALID;
	if (!is_open(&state->summary))
		return STREAM_REJECTED;
	return stream_state_put_mark(state, mark) ? STREAM_APPLIED : STREAM_OVER_LIMIT;
}

static enum stream_result_kind append_numbered(struct stream_state *state, const struct stream_command *command,
	struct stream_result *result)
{
	struct stream_mark stored = stream_state_mark(state, command->mark.name);

	if (!is_valid_append(&state->summary, command) || command->batch.count == 0 ||
		command->mark.number <= command->expected || stored.run != 0)
		return STREAM_INVALID;
	if (stored.number != command->expected)
		return STREAM_OUT_OF_ORDER;
	enum stream_result_kind kind = set_mark(state, command->mark);

	return kind == STREAM_APPLIED ? add_records(&state->summary, command->batch, command->batch.first, result) : kind;
}

static enum stream_result_kind declare(struct stream_state *state, const struct stream_command *command)
{
	uint64_t next = state->summary.extents.next;

	if (command->version == RECORD_FORM_END) {
		if (id_equal(&command->id, &state->declarer) && state->forms.end == UINT64_MAX)
			state->forms.done = next;
		return STREAM_APPLIED;
	}
	if (command->version == RECORD_FORM_UNKNOWN || command->version > RECORD_FORM_DELIMITED)
		return STREAM_INVALID;
	record_form_extend(&state->forms, (enum record_form)command->version, next);
	if (!id_equal(&command->id, &state->declarer))
		state->forms.start = next;
	state->declarer = command->id;
	return STREAM_APPLIED;
}

static bool has_expected_mark(const struct stream_state *state, const struct stream_command *command)
{
	struct stream_mark stored = stream_state_mark(state, command->mark.name);

	return stored.number == command->expected && stream_mark_history(stored) == command->expected_history;
}

static enum stream_result_kind copy_mark(struct stream_state *state, const struct stream_command *command)
{
	bool only_adds_run = command->expected == command->mark.number && command->expected_history == 0;

	if (command->mark.run == 0)
		return STREAM_INVALID;
	if (!has_expected_mark(state, command) || !(only_adds_run || stream_state_has_mark_value(state, command->mark)))
		return STREAM_OUT_OF_ORDER;
	return set_mark(state, command->mark);
}

static enum stream_result_kind append_staged(struct stream_state *state, const struct stream_command *command,
	struct stream_result *result)
{
	if (!is_valid_append(&state->summary, command) || command->mark.number <= command->expected || command->mark.run == 0 ||
		command->version > RECORD_FORM_DELIMITED)
		return STREAM_INVALID;
	if (!has_expected_mark(state, command))
		return STREAM_OUT_OF_ORDER;
	enum stream_result_kind kind = set_mark(state, command->mark);

	if (kind != STREAM_APPLIED || command->batch.count == 0)
		return kind;
	if (command->version != RECORD_FORM_UNKNOWN)
		(void)declare(state, command);
	return add_records(&state->summary, command->batch, command->batch.first, result);
}

static enum stream_result_kind trim(struct stream_summary *summary, uint64_t first)
{
	if (first > summary->extents.next)
		return STREAM_REJECTED;
	stream_extents_trim(&summary->extents, first);
	return STREAM_APPLIED;
}

static enum stream_result_kind expire(struct stream_summary *summary, const struct stream_command *command)
{
	if (is_restoring(summary))
		return STREAM_REJECTED;
	stream_extents_limit_times(&summary->extents, command->offset, command->time.latest);
	return trim(summary, stream_extents_retained(&summary->extents, summary->retention, command->time.earliest));
}

/* ---- consumer groups and runs ---- */

static enum stream_result_kind put_group(struct stream_state *state, const struct stream_command *command)
{
	const struct stream_checkpoint checkpoint = {command->id, command->version, command->bytes};
	const struct known_group *stored = id_table_get(&state->groups, &command->id);
	uint64_t version = stored ? stored->version : 0;

	if (command->bytes.size > STREAM_CHECKPOINT_MAX || (command->bytes.size > 0 && command->version == 0))
		return STREAM_INVALID;
	if (is_restoring(&state->summary) || (command->expected != STREAM_ANY_VERSION && command->expected != version))
		return STREAM_REJECTED;
	if (!stored && command->bytes.size > 0 && !stream_state_admits_group(state, command))
		return STREAM_REJECTED;
	return stream_state_put_group(state, &checkpoint) ? STREAM_APPLIED : STREAM_OVER_LIMIT;
}

static enum stream_result_kind patch_group(struct stream_state *state, const struct stream_command *command)
{
	struct known_group *stored = id_table_get(&state->groups, &command->id);
	struct checkpoint_patch patch;

	if (command->version == 0 || checkpoint_patch_decode(command->bytes, &patch) != OK)
		return STREAM_INVALID;
	bool is_applied = !is_restoring(&state->summary) && stored && stored->version == command->expected &&
		stream_state_patch_group(stored, &patch, command->version);

	checkpoint_patch_fini(&patch);
	return is_applied ? STREAM_APPLIED : STREAM_REJECTED;
}

static void add_run(struct stream_summary *summary)
{
	uint64_t count = summary->runs > 0 ? summary->run[summary->runs - 1].number >> 32 : 0;
	struct id random = id_derive(&summary->history, bytes_of(summary->checksum.byte, ID_SIZE));

	if (summary->runs == STREAM_RUNS_MAX)
		memmove(summary->run, summary->run + 1, --summary->runs * sizeof summary->run[0]);
	summary->run = memory_resize(summary->run, (summary->runs + 1) * sizeof *summary->run);
	summary->run[summary->runs++] = (struct stream_run){
		u64_min(count + 1, RUN_COUNT_MAX) << 32 | bytes_get_be32(random.byte), summary->extents.next};
}

static enum stream_result_kind start_run(struct stream_summary *summary, const struct stream_command *command)
{
	if (id_equal(&summary->history, &command->id))
		return STREAM_REJECTED;
	if (id_is_zero(&summary->history))
		summary->retention = command->retention;
	summary->history = command->id;
	add_run(summary);
	return STREAM_APPLIED;
}

/* ---- restoring a backup ---- */

static enum stream_result_kind begin_restore(struct stream_state *state, const struct stream_command *command)
{
	struct stream_summary *summary = &state->summary;

	if (id_is_zero(&command->id) || command->offset > STREAM_NUMBER_MAX)
		return STREAM_INVALID;
	if (id_equal(&summary->backup, &command->id))
		return STREAM_APPLIED;
	if (summary->runs == 0 || summary->extents.next > 0)
		return STREAM_REJECTED;
	stream_state_clear_marks(state);
	summary->backup = command->id;
	summary->extents.first = summary->extents.next = command->offset;
	return STREAM_APPLIED;
}

static enum stream_result_kind restore_page(struct stream_summary *summary, struct bytes page, struct stream_result *result)
{
	enum stream_result_kind kind = stream_page_is_valid(page) ? STREAM_APPLIED : STREAM_INVALID;
	struct stream_batch batch;

	while (kind == STREAM_APPLIED && stream_batch_next(&page, &batch))
		kind = add_records(summary, batch, summary->extents.next, result);
	return kind;
}

/* The items follow the records. The stream keeps its own history and retention. */
static enum stream_result_kind restore_item(struct stream_state *state, struct bytes item)
{
	struct stream_summary *summary = &state->summary, *saved = stream_state_decode_summary(item);

	if (item.size > 0 && (item.data[0] == STREAM_ITEM_FORMS || item.data[0] >= STREAM_ITEM_IDS))
		return STREAM_INVALID; /* as in earlier versions, because these items are not gated */
	if (!saved)
		return stream_state_restore(state, item) == OK ? STREAM_APPLIED : STREAM_INVALID;
	bool is_in_order = saved->extents.next == summary->extents.next;

	if (is_in_order && saved->runs > 0) {
		summary->evicted = saved->evicted;
		summary->runs = saved->runs;
		memory_free(summary->run);
		summary->run = memory_copy(saved->run, saved->runs * sizeof *saved->run);
	}
	stream_state_free_summary(saved);
	return is_in_order ? STREAM_APPLIED : STREAM_OUT_OF_ORDER;
}

/* The items before an invalid one stay, which is harmless while the stream is closed. */
static enum stream_result_kind restore_items(struct stream_state *state, struct bytes rest)
{
	enum stream_result_kind kind = STREAM_APPLIED;
	struct bytes item;

	while (kind == STREAM_APPLIED && rest.size > 0)
		kind = cbor_bytes_next(&rest, &item) ? restore_item(state, item) : STREAM_INVALID;
	return kind;
}

/* The span ends with the saved records, because no publisher of the new run has declared it. */
static enum stream_result_kind restore_forms(struct stream_state *state, struct bytes encoded)
{
	struct cbor in;

	cbor_init(&in, encoded);
	struct form_span forms = record_form_get_span(&in);

	if (cbor_end(&in) != OK || forms.form == RECORD_FORM_UNKNOWN)
		return STREAM_INVALID;
	forms.end = u64_min(forms.end, state->summary.extents.next);
	state->forms = forms;
	state->declarer = (struct id){{0}};
	return STREAM_APPLIED;
}

static enum stream_result_kind continue_restore(struct stream_state *state, const struct stream_command *command,
	struct stream_result *result)
{
	struct stream_summary *summary = &state->summary;

	if (!is_restoring(summary) || !id_equal(&summary->backup, &command->id))
		return STREAM_REJECTED;
	if (command->kind == STREAM_RESTORE_PAGE)
		return is_unverified(command) ? STREAM_INVALID : restore_page(summary, command->bytes, result);
	if (command->kind == STREAM_RESTORE_ITEMS)
		return restore_items(state, command->bytes);
	if (command->kind == STREAM_RESTORE_FORMS)
		return restore_forms(state, command->bytes);
	if (command->offset != summary->extents.next)
		return STREAM_OUT_OF_ORDER;
	summary->backup = (struct id){{0}};
	add_run(summary);
	return STREAM_APPLIED;
}

/* ---- all commands ---- */

static enum stream_result_kind dispatch(struct stream_state *state, const struct stream_command *command, struct buffer *known,
	struct stream_result *result)
{
	switch (command->kind) {
	case STREAM_APPEND:
		return append(state, command, result);
	case STREAM_APPEND_NUMBERED:
		return append_numbered(state, command, result);
	case STREAM_APPEND_STAGED:
		return append_staged(state, command, result);
	case STREAM_APPEND_ONCE:
		return append_once(state, command, known, result);
	case STREAM_AGE_IDS:
		return age_ids(&state->ids, command);
	case STREAM_SET_MARK:
		return set_mark(state, command->mark);
	case STREAM_COPY_MARK:
		return copy_mark(state, command);
	case STREAM_DECLARE:
		return declare(state, command);
	case STREAM_PUT_GROUP:
		return put_group(state, command);
	case STREAM_PATCH_GROUP:
		return patch_group(state, command);
	case STREAM_KEEP:
		if (state->summary.runs == 0)
			return STREAM_REJECTED;
		state->summary.retention = command->retention;
		return STREAM_APPLIED;
	case STREAM_TRIM:
		return trim(&state->summary, command->offset);
	case STREAM_START_RUN:
		return start_run(&state->summary, command);
	case STREAM_EXPIRE:
		return expire(&state->summary, command);
	case STREAM_RESTORE_BEGIN:
		return begin_restore(state, command);
	case STREAM_RESTORE_PAGE:
	case STREAM_RESTORE_ITEMS:
	case STREAM_RESTORE_FORMS:
	case STREAM_RESTORE_END:
		break;
	}
	return continue_restore(state, command, result);
}

void stream_state_apply(void *self, const struct state_moment *moment, struct bytes encoded, struct buffer *result,
	struct buffer *changes)
{
	struct stream_state *state = self;
	const struct stream_summary *summary = &state->summary;
	struct stream_result outcome = {0};
	struct stream_command command;
	struct buffer known = {};

	(void)changes;
	if (stream_command_decode(encoded, &command) != OK)
		outcome.kind = STREAM_INVALID;
	else if (command.term != 0 && command.term != moment->term)
		outcome.kind = STREAM_REJECTED;
	else
		outcome.kind = dispatch(state, &command, &known, &outcome);
	if (outcome.kind == STREAM_APPLIED && stream_command_may_delete(&command))
		stream_extents_trim(&state->summary.extents, stream_state_find_floor(state));
	if (outcome.added > 0 && !id_equal(&command.id, &state->declarer))
		state->forms.end = u64_min(state->forms.end, summary->extents.next - outcome.added);
	outcome.first = summary->extents.first;
	outcome.next = summary->extents.next;
	outcome.evicted = summary->evicted;
	if (summary->runs > 0) {
		outcome.run = summary->run[summary->runs - 1].number;
		outcome.run_first = summary->run[summary->runs - 1].first;
	}
	stream_result_encode(&outcome, result);
	buffer_fini(&known);
}
