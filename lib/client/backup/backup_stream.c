/* backup_stream.c - see backup_stream.h. */
#include "client/backup/backup_stream.h"

#include "client/backup/backup_groups.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/wire/cbor.h"
#include "stores/collections/sequence.h"

#define LOG_MAX (16u * MIB) /* bytes in the Raft log between two snapshots */

static bool next_page(struct backup_pager *pager, struct bytes *rest, struct bytes *page)
{
	struct bytes after = *rest, item;

	if (!sequence_next(&after, &item) || item.size == 0 || item.data[0] != BACKUP_STREAM_PAGE)
		return false;
	*page = bytes_of(item.data + 1, item.size - 1);
	*rest = after;
	backup_pager_count(pager, item.size);
	return true;
}

/* ---- reading ---- */

static bool read_pages(struct bytes rest, const struct stream_extents *extents, struct saved_stream *saved)
{
	struct bytes page;

	saved->pages = rest;
	saved->records = (struct range){extents->first, extents->first};
	for (struct bytes from = rest; next_page(saved->pager, &rest, &page); from = rest) {
		if (!stream_page_is_valid(page) || !stream_page_decompress(page, NULL))
			return false;
		struct range range = stream_page_range(page);

		if (range.first < saved->records.end)
			return false;
		if (range.first > saved->records.end) {
			saved->records.first = range.first;
			saved->pages = from;
		}
		saved->records.end = range.end;
	}
	return rest.size == 0 && saved->records.end == extents->next;
}

enum error backup_stream_read(const struct backup_store *store, struct saved_stream *out, struct state *state)
{
	const struct bytes content = store->content;
	struct saved_stream saved = {.items = {content.data, 0}, .pager = store->pager, .forms = store->forms};
	struct state loaded = stream_state_new();
	struct bytes rest = content, item;

	while (sequence_next(&rest, &item) && loaded.ops->restore(loaded.self, item) == OK)
		saved.items.size = content.size - rest.size;
	bool is_valid = saved.items.size > 0 &&
		read_pages(bytes_of(content.data + saved.items.size, content.size - saved.items.size),
			&stream_state_summary(&loaded)->extents, &saved);

	if (!is_valid) {
		loaded.ops->free(loaded.self);
		return ERROR_MALFORMED;
	}
	saved.finished.first = stream_state_summary(&loaded)->extents.first;
	saved.finished.end = store->settings.keep.deletes_finished ? saved.records.first : 0;
	*state = loaded;
	*out = saved;
	return OK;
}

struct stream_retention backup_stream_retention(struct bytes content)
{
	struct bytes item;
	struct stream_summary *summary = sequence_next(&content, &item) ? stream_state_decode_summary(item) : NULL;
	struct stream_retention retention = summary ? summary->retention : STREAM_KEEP_ALL;

	stream_state_free_summary(summary);
	return retention;
}

/* ---- saving ---- */

static enum stream_save_phase start_again(struct stream_save *save)
{
	*save = (struct stream_save){.section = save->section};
	save->section->offset = 0;
	return ++save->section->failures < BACKUP_SAVE_TRIES ? STREAM_SAVE_ITEMS : STREAM_SAVE_UNSTABLE;
}

static enum stream_save_phase after_records(const struct stream_save *save)
{
	return save->unsaved.first < save->unsaved.end ? STREAM_SAVE_RECORDS : STREAM_SAVE_CHECK;
}

static enum stream_save_phase begin_section(struct stream_save *save, uint64_t wall, const struct restore_reply *reply)
{
	struct bytes rest = reply->result, item;
	struct stream_summary *summary = sequence_next(&rest, &item) ? stream_state_decode_summary(item) : NULL;

	if (!summary)
		return STREAM_SAVE_MALFORMED;
	enum stream_save_phase phase = id_is_zero(&summary->backup) ? STREAM_SAVE_ITEMS : STREAM_SAVE_RESTORING;

	save->first = summary->extents.first;
	save->unsaved = (struct range){summary->extents.first, summary->extents.next};
	save->run = summary->runs > 0 ? summary->run[summary->runs - 1].number : 0;
	save->section->store.history = summary->history;
	save->section->store.version = reply->position;
	save->section->store.saved_at = wall;
	backup_write_header(save->section->writer, &save->section->store);
	stream_state_free_summary(summary);
	return phase;
}

static enum stream_save_phase on_items(struct stream_save *save, uint64_t wall, const struct restore_reply *reply)
{
	struct bytes rest = reply->result, item;

	if (reply->reason != OK)
		return start_again(save);
	enum stream_save_phase phase = save->section->offset == 0 ? begin_section(save, wall, reply) : STREAM_SAVE_ITEMS;

	if (phase != STREAM_SAVE_ITEMS)
		return phase;
	if (rest.size == 0)
		return after_records(save);
	for (; sequence_next(&rest, &item); save->section->offset++)
		save->groups_with_losses += backup_groups_has_losses(item, save->first);
	return rest.size == 0 && backup_write_content(save->section->writer, reply->result) == OK ? phase
												  : STREAM_SAVE_MALFORMED;
}

/* The first answer may start with the forms. */
static enum stream_save_phase on_first_items(struct stream_save *save, uint64_t wall, struct restore_reply reply)
{
	struct cbor in;

	cbor_init(&in, reply.result);
	save->section->store.forms = (struct form_span){0};
	if (reply.reason == OK && cbor_peek(&in) == CBOR_ARRAY) {
		save->section->store.forms = record_form_get_span(&in);
		if (in.failed)
			return STREAM_SAVE_MALFORMED;
		reply.result = bytes_of(in.data.data + in.at, in.data.size - in.at);
	}
	return on_items(save, wall, &reply);
}

static enum stream_save_phase on_records(struct stream_save *save, const struct restore_reply *reply)
{
	struct buffer item = {0}, framed = {0};

	if (reply->reason != OK)
		return reply->reason == ERROR_STALE ? STREAM_SAVE_CHECK : STREAM_SAVE_LOST;
	if (!stream_page_is_valid(reply->result) || stream_page_range(reply->result).first != save->unsaved.first)
		return STREAM_SAVE_MALFORMED;
	if (!stream_page_decompress(reply->result, NULL))
		return STREAM_SAVE_MALFORMED; /* a restore would refuse the whole file */
	*buffer_extend(&item, 1) = BACKUP_STREAM_PAGE;
	(void)stream_page_clip(reply->result, save->unsaved, &item);
	sequence_put(&framed, buffer_bytes(&item));
	enum error error = backup_write_content(save->section->writer, buffer_bytes(&framed));

	save->unsaved.first = stream_page_range(reply->result).end;
	buffer_fini(&item);
	buffer_fini(&framed);
	return error == OK ? after_records(save) : STREAM_SAVE_MALFORMED;
}

static enum stream_save_phase end_section(const struct stream_save *save)
{
	return backup_write_section_end(save->section->writer) == OK ? STREAM_SAVE_DONE : STREAM_SAVE_MALFORMED;
}

static enum stream_save_phase on_losses(struct stream_save *save, const struct restore_reply *reply)
{
	struct bytes rest = reply->result, item;

	if (reply->reason != OK)
		return start_again(save);
	if (rest.size == 0)
		return end_section(save);
	for (; sequence_next(&rest, &item); save->section->offset++) {
		struct stream_summary *summary = stream_state_decode_summary(item);

		save->first = summary ? summary->extents.first : save->first;
		stream_state_free_summary(summary);
		if (backup_groups_has_losses(item, save->first) && save->groups_with_losses-- == 0)
			return start_again(save);
	}
	return rest.size == 0 ? STREAM_SAVE_LOSSES : STREAM_SAVE_MALFORMED;
}

/* The groups of a work queue have moved on, so newer checkpoints repeat fewer records after a restore. */
static bool prefers_new_checkpoints(const struct stream_save *save)
{
	return save->section->store.settings.keep.deletes_finished && save->section->failures + 1 < BACKUP_SAVE_TRIES;
}

/* A new run may have used offsets again, so the pages could belong to two different logs. */
static enum stream_save_phase on_info(struct stream_save *save, const struct restore_reply *reply)
{
	struct stream_info info;

	if (stream_info_decode(reply->result, &info) != OK)
		return STREAM_SAVE_MALFORMED;
	if (save->run != (info.runs > 0 ? info.run[info.runs - 1].number : 0))
		return start_again(save);
	if (save->unsaved.first >= save->unsaved.end) {
		save->section->offset = 0;
		return save->was_overtaken && save->section->store.settings.keep.deletes_finished ? STREAM_SAVE_LOSSES
												  : end_section(save);
	}
	if (info.first <= save->unsaved.first || info.first >= save->unsaved.end || prefers_new_checkpoints(save))
		return start_again(save);
	save->unsaved.first = info.first;
	save->was_overtaken = true;
	return STREAM_SAVE_RECORDS;
}

struct stream_query backup_stream_ask(const struct stream_save *save)
{
	ASSERT(save->phase < STREAM_SAVE_DONE);
	if (save->phase == STREAM_SAVE_ITEMS)
		return (struct stream_query){STREAM_QUERY_ITEMS, STREAM_QUERY_WITH_FORMS, save->section->offset};
	if (save->phase == STREAM_SAVE_LOSSES)
		return (struct stream_query){STREAM_QUERY_ITEMS, .number = save->section->offset};
	if (save->phase == STREAM_SAVE_RECORDS)
		return (struct stream_query){STREAM_QUERY_RECORDS, STREAM_QUERY_AS_STORED, save->unsaved.first};
	return (struct stream_query){.kind = STREAM_QUERY_INFO};
}

bool backup_stream_answer(struct stream_save *save, uint64_t wall, const struct restore_reply *reply)
{
	if (reply->reason != OK && reply->reason != ERROR_STALE && reply->reason != ERROR_STREAM_NOT_FOUND)
		return false;
	if (save->phase == STREAM_SAVE_ITEMS)
		save->phase = save->section->offset == 0 ? on_first_items(save, wall, *reply) : on_items(save, wall, reply);
	else if (save->phase == STREAM_SAVE_RECORDS)
		save->phase = on_records(save, reply);
	else if (save->phase == STREAM_SAVE_LOSSES)
		save->phase = on_losses(save, reply);
	else
		save->phase = on_info(save, reply);
	return true;
}

/* ---- restoring ---- */

/* Removes as many batches from *rest as fit in a command, in either form. */
static struct bytes take_batches(struct bytes *rest)
{
	struct bytes part = stream_page_prefix(*rest, STREAM_RESTORE_MAX);

	*rest = bytes_of(rest->data + part.size, rest->size - part.size);
	return part;
}

static void set_command(struct stream_restore *restore, struct stream_command command)
{
	command.id = restore->backup;
	restore->kind = command.kind;
	buffer_clear(&restore->command);
	stream_command_encode(&command, &restore->command);
}

/* Takes as many of the unsent items as fit in a command. */
static void set_items_command(struct stream_restore *restore)
{
	struct buffer items = {0}, restored = {0};

	for (struct bytes rest = restore->unsent.items, item; sequence_next(&rest, &item); restore->unsent.items = rest) {
		buffer_clear(&restored);
		backup_groups_restore(item, restore->unsent.finished, &restored);
		if (items.size + sequence_size(buffer_bytes(&restored)) > STREAM_RESTORE_MAX)
			break;
		sequence_put(&items, buffer_bytes(&restored));
	}
	ASSERT(items.size > 0);
	set_command(restore, (struct stream_command){STREAM_RESTORE_ITEMS, .bytes = buffer_bytes(&items)});
	buffer_fini(&items);
	buffer_fini(&restored);
}

static void set_forms_command(struct stream_restore *restore)
{
	struct buffer forms = {0};

	record_form_put_span(&forms, restore->unsent.forms);
	set_command(restore, (struct stream_command){STREAM_RESTORE_FORMS, .bytes = buffer_bytes(&forms)});
	restore->unsent.forms = (struct form_span){0};
	buffer_fini(&forms);
}

/* Replaces a command with compressed batches by its plain form. Returns false for any other command. */
static bool decompress_command(struct stream_restore *restore)
{
	struct stream_command sent;
	struct buffer plain = {0};
	bool is_replaced = stream_command_decode(buffer_bytes(&restore->command), &sent) == OK &&
		stream_command_has_compressed(&sent) && stream_page_decompress(sent.bytes, &plain);

	if (is_replaced)
		set_command(restore, (struct stream_command){STREAM_RESTORE_PAGE, .bytes = buffer_bytes(&plain)});
	buffer_fini(&plain);
	return is_replaced;
}

uint64_t backup_stream_restore_space(uint64_t size, uint64_t reserve, uint64_t used)
{
	uint64_t total = size + reserve + backup_restore_space(u64_min(size, LOG_MAX), 0);

	return total - u64_min(total, used);
}

static void compress_if_plain(struct stream_batch *batch, struct buffer *room)
{
	if (!compression_is_used(batch->records))
		(void)stream_batch_compress(batch, room);
}

static void set_page_command(struct stream_restore *restore, struct bytes batches)
{
	struct buffer page = {0}, room = {0};
	struct stream_batch batch;

	while (stream_batch_next(&batches, &batch)) {
		compress_if_plain(&batch, &room);
		stream_batch_encode(&batch, &page);
	}
	set_command(restore, (struct stream_command){STREAM_RESTORE_PAGE, .bytes = buffer_bytes(&page)});
	buffer_fini(&page);
	buffer_fini(&room);
}

struct restore_forecast backup_stream_forecast(const struct saved_stream *saved, struct stream_retention retention, msec wall)
{
	struct stream_extents extents = {0};
	struct bytes rest = saved->pages, page;
	struct stream_batch batch;
	struct buffer room = {0};

	while (next_page(saved->pager, &rest, &page)) {
		while (stream_batch_next(&page, &batch)) {
			compress_if_plain(&batch, &room);
			stream_extents_append(&extents, &batch, retention);
		}
	}
	struct restore_forecast forecast = {.bytes = extents.bytes,
		.deleted = stream_extents_retained(&extents, retention, wall)};

	buffer_fini(&room);
	stream_extents_fini(&extents);
	return forecast;
}

void backup_stream_restore_init(struct stream_restore *restore, const struct saved_stream *saved, const struct id *backup)
{
	*restore = (struct stream_restore){.unsent = *saved, .backup = *backup};
	set_command(restore, (struct stream_command){STREAM_RESTORE_BEGIN, .offset = saved->records.first});
}

void backup_stream_restore_fini(struct stream_restore *restore)
{
	buffer_fini(&restore->command);
}

enum stream_restore_step backup_stream_restore_result(struct stream_restore *restore, struct bytes encoded)
{
	struct saved_stream *unsent = &restore->unsent;
	struct stream_result result;

	if (stream_result_decode(encoded, &result) != OK)
		return STREAM_RESTORE_FAILED;
	/* A repeated END is rejected, but finds the run that the first one has started. */
	if (restore->kind == STREAM_RESTORE_END)
		return result.run_first == unsent->records.end ? STREAM_RESTORE_DONE : STREAM_RESTORE_FAILED;
	if (result.kind == STREAM_INVALID && decompress_command(restore))
		return STREAM_RESTORE_CONTINUES;
	if (result.kind != STREAM_APPLIED)
		return restore->kind == STREAM_RESTORE_BEGIN ? STREAM_RESTORE_NOT_EMPTY : STREAM_RESTORE_FAILED;
	while (restore->page.size == 0 && next_page(unsent->pager, &unsent->pages, &restore->page))
		if (stream_page_range(restore->page).end <= result.next)
			restore->page.size = 0; /* an earlier attempt has restored it */
	if (restore->page.size > 0)
		set_page_command(restore, take_batches(&restore->page));
	else if (unsent->items.size > 0)
		set_items_command(restore);
	else if (unsent->forms.form != RECORD_FORM_UNKNOWN)
		set_forms_command(restore);
	else
		set_command(restore, (struct stream_command){STREAM_RESTORE_END, .offset = unsent->records.end});
	return STREAM_RESTORE_CONTINUES;
}

void backup_stream_restore_omit_forms(struct stream_restore *restore)
{
	ASSERT(restore->kind == STREAM_RESTORE_FORMS);
	set_command(restore, (struct stream_command){STREAM_RESTORE_END, .offset = restore->unsent.records.end});
}
