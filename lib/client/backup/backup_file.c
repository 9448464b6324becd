/*
 * backup_file.c - see backup_file.h.
 */
#include "client/backup/backup_file.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/text.h"
#include "stores/collections/sequence.h"
#include "stores/outcomes/job_table.h"
#include "core/wire/cbor.h"

#define FIRST_LINE BACKUP_MAGIC "1\n"
#define STREAMS_LINE BACKUP_MAGIC "2\n"
#define HEADER_FIELDS 8
#define SETTINGS_PREFIX "\x68settings" /* CBOR: a text. No item of a collection or a stream begins with one */
#define FORMS_PREFIX "\147framing" /* CBOR: a text */
#define MARK_END 0x40         /* CBOR: the empty byte string */
#define MARK_ABANDONED 0xf6   /* CBOR: null */

struct id backup_key_fingerprint(const struct id *group_key)
{
	return id_derive(group_key, bytes_of_text("backup fingerprint"));
}

/* ---- reading ---- */

static bool skip_prefix(struct bytes *rest, struct bytes prefix)
{
	if (rest->size < prefix.size || !bytes_equal(bytes_of(rest->data, prefix.size), prefix))
		return false;
	*rest = bytes_of(rest->data + prefix.size, rest->size - prefix.size);
	return true;
}

static bool skip_mark(struct bytes *rest, uint8_t mark)
{
	return skip_prefix(rest, bytes_of(&mark, 1));
}

static bool is_name(struct bytes name)
{
	for (size_t i = 0; i < name.size; i++)
		if (name.data[i] < ' ')
			return false;
	return name.size > 0 && name.size <= BACKUP_NAME_MAX;
}

static bool read_header(struct bytes header, struct backup_store *store)
{
	struct bytes kind, name, types;
	struct cbor in;
	size_t fields;

	fields = cbor_init_list(&in, header, HEADER_FIELDS + 1);
	if (fields < HEADER_FIELDS)
		return false;
	kind = cbor_text(&in);
	name = cbor_bytes(&in);
	types = cbor_text(&in);
	store->shape.capacity = cbor_uint(&in);
	store->version = cbor_uint(&in);
	store->saved_at = cbor_uint(&in);
	store->id = cbor_id(&in);
	store->key = cbor_id(&in);
	if (fields > HEADER_FIELDS)
		store->history = cbor_id(&in);
	if (cbor_end(&in) != OK || !is_name(name) || backup_kind_from_name(kind, &store->shape.kind) != OK ||
		backup_types_from_text(types, &store->shape) != OK)
		return false;
	memcpy(store->name, name.data, name.size);
	return store->shape.kind == COLLECTION_PQUEUE || store->shape.capacity == 0;
}

/* An item is an array. Those of leases and TTLs begin with null. */
static bool is_entry(struct bytes item)
{
	struct cbor in;

	cbor_init_list(&in, item, SIZE_MAX);
	return cbor_peek(&in) == CBOR_BYTES;
}

static bool is_done_job(struct bytes item)
{
	struct stored_job job;
	struct cbor in;

	cbor_init_list(&in, item, SIZE_MAX);
	if (cbor_peek(&in) != CBOR_NULL)
		return false;
	cbor_null(&in);
	cbor_skip(&in);
	return job_table_decode(cbor_bytes(&in), &job) && !job_record_is_plan(&job.record);
}

/* Reads the items up to the mark that ends them. Returns false if there is no such mark. */
static bool read_content(struct bytes *rest, struct backup_store *store)
{
	struct bytes start = *rest, item;

	while (rest->size > 0 && rest->data[0] != MARK_END && rest->data[0] != MARK_ABANDONED) {
		if (!sequence_next(rest, &item))
			return false;
		store->entries += is_entry(item);
		store->done_jobs += store->shape.kind == COLLECTION_PQUEUE && is_done_job(item);
		backup_pager_count(store->pager, item.size);
	}
	store->content = bytes_of(start.data, start.size - rest->size);
	return rest->size > 0;
}

static bool read_forms(struct bytes rest, struct backup_store *section)
{
	struct bytes item;
	struct cbor in;

	if (!sequence_next(&rest, &item) || !text_skip(&item, FORMS_PREFIX))
		return true;
	cbor_init(&in, item);
	section->forms = record_form_get_span(&in);
	return cbor_end(&in) == OK;
}

/* For an abandoned section. Returns false if it has settings that are invalid for its kind. */
static bool read_settings(struct backup_store *section)
{
	struct bytes rest = section->content, item;

	if (!sequence_next(&rest, &item) || !text_skip(&item, SETTINGS_PREFIX))
		return true;
	return store_settings_decode(item, &section->settings) == OK &&
		store_settings_invalid(&section->settings, backup_kind_name(section->shape.kind)) == 0 &&
		read_forms(rest, section);
}

static bool read_sections(struct bytes rest, struct backup_pager *pager, struct backup *backup)
{
	struct backup_store abandoned = {0}; /* the preceding section, if it is one */
	size_t capacity = 0;

	while (!skip_mark(&rest, MARK_END)) {
		struct backup_store store = {.pager = pager};
		struct bytes header;

		if (!sequence_next(&rest, &header) || !read_header(header, &store) || !read_content(&rest, &store))
			return false;
		if (skip_mark(&rest, MARK_ABANDONED)) {
			abandoned = store;
			if (!read_settings(&abandoned))
				return false;
			continue;
		}
		if (id_equal(&abandoned.id, &store.id) && abandoned.shape.kind == store.shape.kind) {
			store.settings = abandoned.settings;
			store.forms = abandoned.forms;
		}
		abandoned = (struct backup_store){0};
		store.hash = backup_pager_hash(pager, store.content);
		if (!skip_mark(&rest, MARK_END) || !skip_prefix(&rest, bytes_of(store.hash.byte, ID_SIZE)) ||
			backup->count == BACKUP_STORES_MAX)
			return false;
		backup->store = memory_grow(backup->store, &capacity, backup->count + 1, sizeof store);
		backup->store[backup->count++] = store;
	}
	return rest.size == 0;
}

bool backup_is_first_line(struct bytes line)
{
	return text_skip(&line, BACKUP_MAGIC) && text_span(&line, TEXT_DIGITS).size > 0 && line.size == 0;
}

/* For a file that does not begin with FIRST_LINE. */
static enum error judge_first_line(struct bytes file)
{
	struct bytes line = bytes_of_text(FIRST_LINE);

	if (file.size > 0 && skip_prefix(&line, file))
		return ERROR_BAD_SIGNATURE;
	if (!text_skip(&file, BACKUP_MAGIC))
		return ERROR_MALFORMED;
	if (text_starts_with(file, "0") || text_span(&file, TEXT_DIGITS).size == 0 || !text_starts_with(file, "\n"))
		return ERROR_BAD_SIGNATURE;
	return ERROR_NEWER_RELEASE;
}

enum error backup_open(struct bytes file, struct backup_pager *pager, struct backup *out)
{
	struct backup backup = {0};
	struct bytes rest = file;
	struct id hash;

	if (!text_skip(&rest, FIRST_LINE) && !text_skip(&rest, STREAMS_LINE))
		return judge_first_line(file);
	if (rest.size < ID_SIZE)
		return ERROR_BAD_SIGNATURE;
	rest.size -= ID_SIZE;
	/* The hash comes last, so that it also covers a header that another process changed before it was read. */
	bool is_indexed = read_sections(rest, pager, &backup);

	hash = backup_pager_hash(pager, bytes_of(file.data, file.size - ID_SIZE));
	if (!is_indexed || memcmp(hash.byte, rest.data + rest.size, ID_SIZE) != 0) {
		backup_fini(&backup);
		return ERROR_BAD_SIGNATURE;
	}
	*out = backup;
	return OK;
}

void backup_fini(struct backup *backup)
{
	memory_free(backup->store);
	*backup = (struct backup){0};
}

const struct backup_store *backup_find(const struct backup *backup, const struct id *id)
{
	for (size_t i = 0; i < backup->count; i++)
		if (id_equal(&backup->store[i].id, id))
			return &backup->store[i];
	return NULL;
}

/* ---- writing ---- */

static void put(struct backup_writer *writer, struct bytes data)
{
	hash_update(&writer->file, data);
	buffer_append(&writer->output, data);
}

static void put_mark(struct backup_writer *writer, uint8_t mark)
{
	put(writer, bytes_of(&mark, 1));
}

static void put_end(struct backup_writer *writer, const struct hash *hash)
{
	struct id digest;

	put_mark(writer, MARK_END);
	digest = hash_final(hash);
	put(writer, bytes_of(digest.byte, ID_SIZE));
}

static void abandon_section(struct backup_writer *writer)
{
	if (writer->is_in_section)
		put_mark(writer, MARK_ABANDONED);
	writer->is_in_section = false;
	buffer_clear(&writer->partial);
}

static void begin_file(struct backup_writer *writer, const char *line)
{
	*writer = (struct backup_writer){.is_in_section = false};
	hash_init(&writer->file);
	put(writer, bytes_of_text(line));
}

void backup_writer_init(struct backup_writer *writer)
{
	begin_file(writer, FIRST_LINE);
}

void backup_writer_init_for_streams(struct backup_writer *writer)
{
	begin_file(writer, STREAMS_LINE);
}

void backup_writer_fini(struct backup_writer *writer)
{
	buffer_fini(&writer->output);
	buffer_fini(&writer->partial);
}

static void begin_section(struct backup_writer *writer, const struct backup_store *store)
{
	struct buffer types = {0}, header = {0}, framed = {0};
	bool has_history = !id_is_zero(&store->history);

	ASSERT(is_name(bytes_of_text(store->name)));
	abandon_section(writer);
	backup_types_print(&store->shape, &types);
	cbor_put_array(&header, HEADER_FIELDS + has_history);
	cbor_put_text(&header, bytes_of_text(backup_kind_name(store->shape.kind)));
	cbor_put_bytes(&header, bytes_of_text(store->name));
	cbor_put_text(&header, buffer_bytes(&types));
	cbor_put_uint(&header, store->shape.capacity);
	cbor_put_uint(&header, store->version);
	cbor_put_uint(&header, store->saved_at);
	cbor_put_id(&header, &store->id);
	cbor_put_id(&header, &store->key);
	if (has_history)
		cbor_put_id(&header, &store->history);
	sequence_put(&framed, buffer_bytes(&header));
	put(writer, buffer_bytes(&framed));
	hash_init(&writer->content);
	writer->is_in_section = true;
	buffer_fini(&types);
	buffer_fini(&header);
	buffer_fini(&framed);
}

static void put_settings(struct backup_writer *writer, const struct backup_store *store)
{
	struct buffer item = {0}, framed = {0};

	buffer_append(&item, bytes_of_text(SETTINGS_PREFIX));
	store_settings_put(&item, &store->settings);
	sequence_put(&framed, buffer_bytes(&item));
	if (store->forms.form != RECORD_FORM_UNKNOWN) {
		buffer_assign(&item, bytes_of_text(FORMS_PREFIX));
		record_form_put_span(&item, store->forms);
		sequence_put(&framed, buffer_bytes(&item));
	}
	put(writer, buffer_bytes(&framed));
	buffer_fini(&item);
	buffer_fini(&framed);
}

/* 0.7 refuses a longer header and an unknown item, but skips an abandoned section. */
void backup_write_header(struct backup_writer *writer, const struct backup_store *store)
{
	if (store->settings.named != 0 || store->forms.form != RECORD_FORM_UNKNOWN) {
		ASSERT(store_settings_invalid(&store->settings, backup_kind_name(store->shape.kind)) == 0);
		begin_section(writer, store);
		put_settings(writer, store);
	}
	begin_section(writer, store);
}

enum error backup_write_content(struct backup_writer *writer, struct bytes part)
{
	struct bytes rest, item, whole;

	ASSERT(writer->is_in_section);
	buffer_append(&writer->partial, part);
	rest = buffer_bytes(&writer->partial);
	while (sequence_next(&rest, &item))
		if (item.size == 0)
			return ERROR_MALFORMED;
	if (rest.size > STATE_ITEM_MAX)
		return ERROR_MALFORMED;
	whole = bytes_of(writer->partial.data, writer->partial.size - rest.size);
	hash_update(&writer->content, whole);
	put(writer, whole);
	buffer_drop_front(&writer->partial, whole.size);
	return OK;
}

enum error backup_write_section_end(struct backup_writer *writer)
{
	ASSERT(writer->is_in_section);
	if (writer->partial.size > 0)
		return ERROR_MALFORMED;
	put_end(writer, &writer->content);
	writer->is_in_section = false;
	return OK;
}

void backup_write_end(struct backup_writer *writer)
{
	abandon_section(writer);
	put_end(writer, &writer->file);
}
