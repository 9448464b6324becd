/* stream_state_items.c - the publishers, marks and consumer groups of a stream's state, its snapshots and its hash. */
#include "core/base/checksum.h"
#include "core/base/minmax.h"
#include "core/base/queue.h"
#include "streams/ledger/checkpoint.h"
#include "streams/replica/stream_state_internal.h"
#include "core/wire/cbor.h"
#include "core/wire/skill.h"

#define ITEM_IDS 1024 /* in one item */

struct frozen_stream {
	struct queue items; /* struct blob * */
	struct record_id_set ids; /* a view; its items follow */
	struct blob *id_ages; /* the last item; NULL: none */
};

static struct buffer begin_item(enum stream_item_type type)
{
	struct buffer item = {0};

	*buffer_extend(&item, 1) = (uint8_t)type;
	return item;
}

static struct bytes body_of(struct bytes item)
{
	return bytes_of(item.data + 1, item.size - 1);
}

static void toggle_sum(struct id *digest, struct checksum sum)
{
	for (size_t i = 0; i < CHECKSUM_SIZE; i++)
		digest->byte[i] ^= sum.byte[i];
}

/* Adds the item to the digest, or removes it. */
static void toggle(struct stream_state *state, const struct blob *item)
{
	toggle_sum(&state->digest, checksum_of(blob_bytes(item)));
}

/* ---- publishers ---- */

static struct blob *encode_publisher(const struct known_publisher *publisher)
{
	struct buffer item = begin_item(STREAM_ITEM_PUBLISHER);

	cbor_put_array(&item, 3);
	cbor_put_id(&item, &publisher->id);
	cbor_put_uint(&item, publisher->number);
	cbor_put_uint(&item, publisher->end);
	return blob_from_buffer(&item);
}

static void toggle_publisher(struct stream_state *state, const struct known_publisher *publisher)
{
	struct blob *item = encode_publisher(publisher);

	toggle(state, item);
	blob_drop(item);
}

static void evict_oldest(struct stream_state *state)
{
	struct known_publisher *oldest = LIST_OF(state->by_use.next, struct known_publisher, use);

	state->summary.evicted = u64_max(state->summary.evicted, oldest->end);
	toggle_publisher(state, oldest);
	list_remove(&oldest->use);
	memory_free(id_table_remove(&state->publishers, &oldest->id));
}

void stream_state_put_publisher(struct stream_state *state, const struct known_publisher *publisher)
{
	struct known_publisher *entry = id_table_get(&state->publishers, &publisher->id);

	if (entry) {
		toggle_publisher(state, entry);
		list_remove(&entry->use);
	} else {
		entry = memory_new(sizeof *entry);
		id_table_put(&state->publishers, &publisher->id, entry);
	}
	*entry = *publisher;
	list_append(&state->by_use, &entry->use);
	toggle_publisher(state, entry);
	if (state->publishers.count > STREAM_PUBLISHERS_MAX)
		evict_oldest(state);
}

static enum error restore_publisher(struct stream_state *state, struct bytes body)
{
	struct known_publisher publisher = {0};
	struct cbor in;

	cbor_init_array(&in, body, 3);
	publisher.id = cbor_id(&in);
	publisher.number = cbor_uint_up_to(&in, STREAM_NUMBER_MAX);
	publisher.end = cbor_uint_up_to(&in, state->summary.extents.next);
	if (cbor_end(&in) != OK)
		return ERROR_MALFORMED;
	stream_state_put_publisher(state, &publisher);
	return OK;
}

/* ---- consumer groups ---- */

static_assert(CHECKPOINT_IMAGE_MAX <= STREAM_CHECKPOINT_MAX, "a patched group must remain a valid item");

static void release_group(struct known_group *group)
{
	blob_drop(group->item);
	checkpoint_image_fini(&group->image);
}

/* item: taken. */
static void set_item(struct known_group *group, struct blob *item)
{
	release_group(group);
	group->item = item;
	group->sum = checksum_of(blob_bytes(item));
}

/* item: taken; NULL deletes the group. */
static void replace_group(struct stream_state *state, const struct stream_checkpoint *checkpoint, struct blob *item)
{
	struct known_group *group = id_table_remove(&state->groups, &checkpoint->name);

	if (group)
		release_group(group);
	memory_free(group);
	if (!item)
		return;
	group = memory_new(sizeof *group);
	*group = (struct known_group){checkpoint->name, checkpoint->version, .floor = STREAM_FLOOR_UNKNOWN};
	set_item(group, item);
	id_table_put(&state->groups, &checkpoint->name, group);
}

static struct blob *encode_group(const struct stream_checkpoint *checkpoint)
{
	struct buffer item = {0};

	stream_state_encode_group(checkpoint, &item);
	return blob_from_buffer(&item);
}

static struct blob *item_of(struct known_group *group)
{
	struct buffer encoded = {};

	if (group->item)
		return group->item;
	bool is_valid = checkpoint_image_encode(&group->image, &encoded);

	ASSERT(is_valid);
	set_item(group, encode_group(&(struct stream_checkpoint){group->name, group->version, buffer_bytes(&encoded)}));
	buffer_fini(&encoded);
	return group->item;
}

static size_t size_of_groups(const struct stream_state *state)
{
	size_t size = 0;

	TABLE_EACH (struct known_group, group, &state->groups)
		size += blob_size(item_of(group));
	return size;
}

static bool has_slot_for(const struct stream_state *state, const struct id *name)
{
	return state->groups.count < STREAM_NAMES_MAX || id_table_get(&state->groups, name);
}

void stream_state_encode_group(const struct stream_checkpoint *group, struct buffer *out)
{
	*buffer_extend(out, 1) = STREAM_ITEM_GROUP;
	stream_checkpoint_encode(group, out);
}

bool stream_state_put_group(struct stream_state *state, const struct stream_checkpoint *checkpoint)
{
	if (checkpoint->bytes.size == 0) {
		replace_group(state, checkpoint, NULL);
		return true;
	}
	if (!has_slot_for(state, &checkpoint->name) ||
		(!id_table_get(&state->groups, &checkpoint->name) && size_of_groups(state) >= STREAM_CHECKPOINTS_MAX))
		return false;
	replace_group(state, checkpoint, encode_group(checkpoint));
	return true;
}

bool stream_state_patch_group(struct known_group *group, const struct checkpoint_patch *patch, uint64_t version)
{
	if (group->item && checkpoint_image_decode(stream_state_checkpoint_of(group).bytes, &group->image) != OK)
		return false;
	if (!checkpoint_patch_fits(patch, &group->image)) {
		if (group->item)
			checkpoint_image_fini(&group->image);
		return false;
	}
	checkpoint_patch_apply(patch, &group->image);
	blob_drop(group->item);
	group->item = NULL;
	group->version = version;
	group->floor = STREAM_FLOOR_UNKNOWN;
	return true;
}

struct stream_checkpoint stream_state_checkpoint_of(struct known_group *group)
{
	struct stream_checkpoint checkpoint;
	enum error error = stream_checkpoint_decode(body_of(blob_bytes(item_of(group))), &checkpoint);

	ASSERT(error == OK);
	return checkpoint;
}

static enum error restore_group(struct stream_state *state, struct bytes item)
{
	struct stream_checkpoint checkpoint;

	if (stream_checkpoint_decode(body_of(item), &checkpoint) != OK || !has_slot_for(state, &checkpoint.name))
		return ERROR_MALFORMED;
	replace_group(state, &checkpoint, blob_copy(item));
	return OK;
}

bool stream_state_decode_group(struct bytes item, struct stream_checkpoint *out)
{
	return item.size > 0 && item.data[0] == STREAM_ITEM_GROUP && stream_checkpoint_decode(body_of(item), out) == OK;
}

uint64_t stream_state_items_needs(struct bytes items)
{
	struct stream_checkpoint group;
	struct stream_mark mark;
	struct bytes item;
	uint64_t needs = 0;

	while (cbor_bytes_next(&items, &item)) {
		struct stream_summary *summary = stream_state_decode_summary(item);

		if (summary)
			needs |= stream_retention_needs(summary->retention);
		else if (stream_state_decode_group(item, &group))
			needs |= checkpoint_needs(group.bytes);
		else if (item.size > 0 && item.data[0] == STREAM_ITEM_MARK)
			needs |= stream_mark_decode(body_of(item), &mark) == OK && mark.run != 0 ? SKILL_V0_9 : SKILL_V0_6;
		stream_state_free_summary(summary);
	}
	return needs;
}

/* ---- marks ---- */

static struct stream_mark mark_of(const struct blob *item)
{
	struct stream_mark mark = {.number = 0};
	enum error error = item ? stream_mark_decode(body_of(blob_bytes(item)), &mark) : OK;

	ASSERT(error == OK);
	return mark;
}

struct stream_mark stream_state_mark(const struct stream_state *state, struct bytes name)
{
	struct id key = stream_mark_key(name);

	return mark_of(id_table_get(&state->marks, &key));
}

bool stream_state_has_mark_value(const struct stream_state *state, struct stream_mark mark)
{
	for (size_t i = 0; i < state->marks.count; i++)
		if (stream_mark_has_value_of(mark_of(state->marks.slot[i].value), mark))
			return true;
	return false;
}

static void remove_mark(struct stream_state *state, struct id key)
{
	struct blob *item = id_table_remove(&state->marks, &key);

	if (item)
		toggle(state, item);
	blob_drop(item);
}

bool stream_state_put_mark(struct stream_state *state, struct stream_mark mark)
{
	struct id key = stream_mark_key(mark.name);

	remove_mark(state, key);
	if (mark.number == 0)
		return true;
	if (state->marks.count == STREAM_MARKS_MAX)
		return false;
	struct buffer encoded = begin_item(STREAM_ITEM_MARK);

	stream_mark_put(&encoded, mark);
	struct blob *item = blob_from_buffer(&encoded);

	toggle(state, item);
	id_table_put(&state->marks, &key, item);
	return true;
}

void stream_state_clear_marks(struct stream_state *state)
{
	while (state->marks.count > 0)
		remove_mark(state, state->marks.slot[state->marks.count - 1].key);
}

void stream_state_list_marks(const struct stream_state *state, const struct id *key, struct buffer *answer)
{
	struct buffer marks = {0};

	for (size_t i = 0; i < state->marks.count; i++)
		if (id_is_zero(key) || id_equal(key, &state->marks.slot[i].key))
			cbor_put_bytes(&marks, body_of(blob_bytes(state->marks.slot[i].value)));
	stream_marks_encode((struct stream_marks){state->summary.extents.next, buffer_bytes(&marks)}, answer);
	buffer_fini(&marks);
}

static enum error restore_mark(struct stream_state *state, struct bytes body)
{
	struct stream_mark mark;

	return stream_mark_decode(body, &mark) == OK && stream_state_put_mark(state, mark) ? OK : ERROR_MALFORMED;
}

/* ---- the summary ---- */

static struct blob *encode_summary(const struct stream_summary *summary)
{
	struct buffer item = begin_item(STREAM_ITEM_SUMMARY);

	cbor_put_array(&item, 7);
	cbor_put_id(&item, &summary->history);
	cbor_put_id(&item, &summary->backup);
	cbor_put_id(&item, &summary->checksum);
	cbor_put_uint(&item, summary->evicted);
	stream_retention_put(&item, summary->retention);
	stream_runs_put(&item, summary->run, summary->runs);
	stream_extents_put(&item, &summary->extents);
	return blob_from_buffer(&item);
}

static void release_summary(struct stream_summary *summary)
{
	memory_free(summary->run);
	stream_extents_fini(&summary->extents);
}

void stream_state_free_summary(struct stream_summary *summary)
{
	if (summary)
		release_summary(summary);
	memory_free(summary);
}

struct stream_summary *stream_state_decode_summary(struct bytes item)
{
	struct cbor in;

	if (item.size == 0 || item.data[0] != STREAM_ITEM_SUMMARY)
		return NULL;
	struct stream_summary *summary = memory_new(sizeof *summary);
	struct stream_run run[STREAM_RUNS_MAX];

	cbor_init_array(&in, body_of(item), 7);
	summary->history = cbor_id(&in);
	summary->backup = cbor_id(&in);
	summary->checksum = cbor_id(&in);
	summary->evicted = cbor_uint_up_to(&in, STREAM_NUMBER_MAX);
	summary->retention = stream_retention_get(&in);
	summary->runs = stream_runs_get(&in, run);
	summary->run = memory_copy(run, summary->runs * sizeof *run);
	stream_extents_get(&in, &summary->extents);
	if (cbor_end(&in) == OK && (summary->runs == 0 || summary->run[summary->runs - 1].first <= summary->extents.next))
		return summary;
	stream_state_free_summary(summary);
	return NULL;
}

/* ---- the declared form ---- */

static struct blob *encode_forms(const struct stream_state *state)
{
	struct buffer item = begin_item(STREAM_ITEM_FORMS);

	cbor_put_array(&item, 2);
	cbor_put_id(&item, &state->declarer);
	record_form_put_span(&item, state->forms);
	return blob_from_buffer(&item);
}

static enum error restore_forms(struct stream_state *state, struct bytes body)
{
	struct cbor in;

	cbor_init_array(&in, body, 2);
	struct id declarer = cbor_id(&in);
	struct form_span forms = record_form_get_span(&in);

	if (cbor_end(&in) != OK || forms.form == RECORD_FORM_UNKNOWN)
		return ERROR_MALFORMED;
	state->declarer = declarer;
	state->forms = forms;
	return OK;
}

/* ---- ids ---- */

/* Returns NULL if the stream never had an id. */
static struct blob *encode_id_ages(const struct stream_ids *ids)
{
	if (ids->clock == 0 && record_id_set_count(&ids->set) == 0)
		return NULL;
	struct buffer item = begin_item(STREAM_ITEM_ID_AGES);

	stream_ids_put_ages(ids, &item);
	return blob_from_buffer(&item);
}

static struct blob *encode_ids(const struct record_id_set *ids, size_t first)
{
	struct buffer item = begin_item(STREAM_ITEM_IDS);

	for (size_t n = first; n < u64_min(first + ITEM_IDS, record_id_set_count(ids)); n++)
		record_id_append(&item, record_id_set_at(ids, n));
	return blob_from_buffer(&item);
}

/* ---- the whole state ---- */

static void add_item(struct queue *items, struct blob *item)
{
	*(struct blob **)queue_put(items, sizeof(struct blob *)) = item;
}

static struct frozen_stream *list_items(const struct stream_state *state, const struct stream_summary *summary)
{
	struct frozen_stream *frozen = memory_new(sizeof *frozen);
	struct queue *items = &frozen->items;

	add_item(items, encode_summary(summary));
	LIST_EACH (use, &state->by_use)
		add_item(items, encode_publisher(LIST_OF(use, struct known_publisher, use)));
	TABLE_EACH (struct known_group, group, &state->groups)
		add_item(items, blob_keep(item_of(group)));
	TABLE_EACH (struct blob, mark, &state->marks)
		add_item(items, blob_keep(mark));
	return frozen;
}

void *stream_state_export(const struct stream_state *state)
{
	struct stream_summary summary = state->summary;

	summary.retention = stream_retention_limits(summary.retention);
	return list_items(state, &summary);
}

void *stream_state_freeze(const void *self)
{
	const struct stream_state *state = self;
	struct frozen_stream *frozen = list_items(state, &state->summary);

	if (state->forms.form != RECORD_FORM_UNKNOWN)
		add_item(&frozen->items, encode_forms(state));
	frozen->ids = record_id_set_view(&state->ids.set);
	frozen->id_ages = encode_id_ages(&state->ids);
	return frozen;
}

/* Returns a reference, or NULL after the last item. */
static struct blob *item_at(const struct frozen_stream *frozen, uint64_t n)
{
	uint64_t lists = (record_id_set_count(&frozen->ids) + ITEM_IDS - 1) / ITEM_IDS;
	struct blob *const *item = frozen->items.item;

	if (n < frozen->items.count)
		return blob_keep(item[n]);
	n -= frozen->items.count;
	if (n < lists)
		return encode_ids(&frozen->ids, n * ITEM_IDS);
	return n == lists && frozen->id_ages ? blob_keep(frozen->id_ages) : NULL;
}

bool stream_state_items(void *frozen, uint64_t *cursor, size_t enough, struct buffer *out)
{
	size_t start = out->size;

	for (struct blob *item; out->size - start < enough && (item = item_at(frozen, *cursor)) != NULL; ++*cursor) {
		cbor_put_bytes(out, blob_bytes(item));
		blob_drop(item);
	}
	return out->size > start;
}

void stream_state_thaw(void *frozen)
{
	struct frozen_stream *self = frozen;
	struct blob *item;

	while (queue_take(&self->items, &item, sizeof(struct blob *)))
		blob_drop(item);
	queue_fini(&self->items);
	record_id_set_fini(&self->ids);
	blob_drop(self->id_ages);
	memory_free(self);
}

void stream_state_clear(void *self)
{
	struct stream_state *state = self;
	struct stream_gate gate = state->gate;

	TABLE_EACH (struct known_group, group, &state->groups)
		release_group(group);
	id_table_free_all(&state->groups);
	stream_state_clear_marks(state);
	id_table_fini(&state->marks);
	id_table_free_all(&state->publishers);
	release_summary(&state->summary);
	stream_ids_fini(&state->ids);
	memset(state, 0, sizeof *state);
	list_init(&state->by_use);
	state->summary.retention = STREAM_KEEP_ALL;
	state->gate = gate;
}

enum error stream_state_restore(void *self, struct bytes item)
{
	struct stream_state *state = self;

	if (item.size > 0 && item.data[0] == STREAM_ITEM_PUBLISHER)
		return restore_publisher(state, body_of(item));
	if (item.size > 0 && item.data[0] == STREAM_ITEM_GROUP)
		return restore_group(state, item);
	if (item.size > 0 && item.data[0] == STREAM_ITEM_FORMS)
		return restore_forms(state, body_of(item));
	if (item.size > 0 && item.data[0] == STREAM_ITEM_MARK)
		return restore_mark(state, body_of(item));
	if (item.size > 0 && item.data[0] == STREAM_ITEM_IDS)
		return stream_ids_restore_list(&state->ids, body_of(item));
	if (item.size > 0 && item.data[0] == STREAM_ITEM_ID_AGES)
		return stream_ids_restore_ages(&state->ids, body_of(item));
	struct stream_summary *summary = state->publishers.count == 0 ? stream_state_decode_summary(item) : NULL;

	if (!summary)
		return ERROR_MALFORMED;
	release_summary(&state->summary);
	state->summary = *summary;
	memory_free(summary);
	return OK;
}

struct id stream_state_hash(const void *self)
{
	const struct stream_state *state = self;
	struct id digest = state->digest;

	TABLE_EACH (struct known_group, group, &state->groups) {
		(void)item_of(group);
		toggle_sum(&digest, group->sum);
	}
	struct blob *summary = encode_summary(&state->summary);
	struct id hash = id_derive(&digest, blob_bytes(summary));

	blob_drop(summary);
	if (state->forms.form != RECORD_FORM_UNKNOWN) {
		struct blob *forms = encode_forms(state);

		hash = id_derive(&hash, blob_bytes(forms));
		blob_drop(forms);
	}
	struct blob *id_ages = encode_id_ages(&state->ids);

	if (id_ages) {
		hash = id_derive(&hash, blob_bytes(id_ages));
		hash = id_derive(&hash, bytes_of(state->ids.digest.byte, RECORD_ID_SIZE));
	}
	blob_drop(id_ages);
	return hash;
}
