/*
 * fuzz_pool.c - the input is given to every decoder of the pool, and to the registry as a command and as a snapshot item.
 */
#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/wire/fields.h"
#include "mesh/discovery/pool_note.h"
#include "mesh/discovery/pool_remark.h"
#include "stores/pool/pool_files.h"
#include "stores/pool/pool_request.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_record(struct bytes input)
{
	struct pool_record record, again;
	struct buffer encoded = {0};

	if (pool_record_decode(input, &record) != OK)
		return;
	(void)pool_record_is_destroyed(&record);
	pool_record_encode(&record, &encoded);
	ASSERT(pool_record_decode(buffer_bytes(&encoded), &again) == OK && !pool_spec_difference(&record.spec, &again.spec));
	buffer_fini(&encoded);
}

/* The hash is appended, so that the decoders get past it. */
static void check_files(struct bytes input)
{
	struct id hash = id_hash(input);
	struct pool_placement placement;
	struct pool_memory memory;
	struct buffer file = {0};

	buffer_append(&file, input);
	buffer_append(&file, bytes_of(hash.byte, ID_SIZE));
	ASSERT(pool_placement_decode(buffer_bytes(&file), &placement) != OK || pool_spec_is_valid(&placement.record.spec));
	if (pool_memory_decode(buffer_bytes(&file), &memory) == OK)
		pool_memory_fini(&memory);
	struct tombstones set = {0};

	ASSERT(tombstones_decode(input, &set) != OK || (tombstones_digest(&set) == 0) == (input.size == 0));
	tombstones_fini(&set);
	buffer_fini(&file);
}

static void look(void *self, const struct pool_spec *spec, enum pool_purpose purpose, struct pool_view *out)
{
	static const struct pool_candidate host = {.peer = {{1}}, .name = "a", .run = 1};

	(void)self;
	(void)spec;
	(void)purpose;
	*out = (struct pool_view){.candidate = &host, .count = 1, .random = 1};
}

static void find_served(void *self, const struct pool_spec *spec, struct pool_served *out)
{
	(void)self;
	*out = (struct pool_served){.state = SERVED_SOUNDLY, .spec = *spec, .hosts = 1, .host = {{.peer = {{1}}, .name = "a"}}};
}

static void check_registry(struct bytes input)
{
	static const struct pool_planner planner = {look, NULL, find_served};
	struct pool_answer *answer = memory_new(sizeof *answer);
	struct buffer result = {0}, encoded = {0};
	struct state state = registry_new();

	ASSERT(pool_answer_decode(input, answer) != OK || answer->records <= POOL_ANSWER_RECORDS);
	registry_set_planner(&state, &planner);
	(void)state.ops->restore(state.self, input);
	state.ops->apply(state.self, &(struct state_moment){0}, input, &result, NULL);
	if (state.ops->query(state.self, input, &encoded) == OK)
		ASSERT(pool_answer_decode(buffer_bytes(&encoded), answer) == OK);
	state.ops->free(state.self);
	buffer_fini(&result);
	buffer_fini(&encoded);
	memory_free(answer);
}

static void check_note(struct bytes input)
{
	char text[POOL_NOTE_SIZE] = "";
	struct card_name name = {.text = text};
	struct card card = {.name = &name, .name_count = 1};
	const struct field_row fields[] = {FIELD_NUMBER(1, struct pool_note, standing, STANDING_TIGHT), FIELDS_END};
	struct pool_remark_note remark;
	struct pool_note note = {0};

	if (input.size == 0 || input.size >= sizeof text)
		return;
	memcpy(text, input.data, input.size);
	name.id = pool_note_id(&card.peer, POOL_NOTE_SUBJECT);
	ASSERT(!pool_note_read(&card, &note) || strlen(note.zone) < sizeof note.zone);
	fields_parse(input, fields, &note);
	ASSERT(note.standing <= STANDING_TIGHT);
	name.id = pool_remark_id(&card.peer, REMARK_LACKS_TAG);
	ASSERT(!pool_remark_read(&card, REMARK_LACKS_TAG, &remark) || strlen(remark.kind) < sizeof remark.kind);
	pool_note_add_destroyed(text, &name.id);
	ASSERT(pool_note_names_destroyed(text, &name.id));
}

static void check_reports(struct bytes input)
{
	struct pool_reports reports = {0}, again = {0};
	char text[POOL_NOTE_SIZE];

	pool_reports_parse(input, &reports);
	for (size_t at = 0; pool_reports_format(&reports, &at, text);)
		pool_reports_parse(bytes_of_text(text), &again);
	ASSERT(again.stores.count == reports.stores.count && again.room.disk == reports.room.disk);
	pool_reports_fini(&reports);
	pool_reports_fini(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check_reports(bytes_of(data, size));
	check_record(bytes_of(data, size));
	check_files(bytes_of(data, size));
	check_registry(bytes_of(data, size));
	check_note(bytes_of(data, size));
	return 0;
}
