/* fuzz_checkpoint.c - decoders for replicated streams: a group's checkpoint and patch, a spool's state, a replica's note. */
#include "streams/ledger/checkpoint_patch.h"
#include "client/publish/forwarder.h"
#include "mesh/discovery/replica_note.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_round_trip(const struct group_checkpoint *checkpoint)
{
	struct buffer encoded = {0};
	struct group_checkpoint again;

	checkpoint_encode(checkpoint, &encoded);
	enum error error = checkpoint_decode(buffer_bytes(&encoded), &again);
	ASSERT(error == OK && again.cursor == checkpoint->cursor && again.records.count == checkpoint->records.count);
	ASSERT(group_mode_has_same_order(&again.mode, &checkpoint->mode) &&
		again.mode.retry.attempts == checkpoint->mode.retry.attempts);
	ASSERT(again.is_on_hold == checkpoint->is_on_hold && again.errors.size <= checkpoint->errors.size &&
		backoff_range_equal(again.mode.retry.backoff, checkpoint->mode.retry.backoff));
	checkpoint_records_fini(&again.records);
	buffer_fini(&encoded);
}

/* Every third record below 300 has failed with an error. */
static struct checkpoint_image sample_image(void)
{
	struct group_checkpoint checkpoint = {.cursor = 300};
	struct buffer errors = {}, encoded = {};
	struct checkpoint_image image;

	for (uint64_t offset = 0; offset < checkpoint.cursor; offset += 3) {
		checkpoint_records_add(&checkpoint.records,
			(struct checkpoint_record){.offset = offset, .state = CHECKPOINT_FAILED});
		failure_texts_set(&errors, offset, (struct failure_cause){.text = bytes_of_text("x")});
	}
	checkpoint.errors = buffer_bytes(&errors);
	checkpoint_encode(&checkpoint, &encoded);
	enum error error = checkpoint_image_decode(buffer_bytes(&encoded), &image);

	ASSERT(error == OK);
	checkpoint_records_fini(&checkpoint.records);
	buffer_fini(&errors);
	buffer_fini(&encoded);
	return image;
}

/* A replica that loads a snapshot must get the image that the others have. */
static void check_reload(const struct checkpoint_image *image)
{
	struct buffer encoded = {};
	struct checkpoint_image again;
	bool is_valid = checkpoint_image_encode(image, &encoded) &&
		checkpoint_image_decode(buffer_bytes(&encoded), &again) == OK;

	ASSERT(is_valid && encoded.size <= CHECKPOINT_IMAGE_MAX && again.records.count == image->records.count);
	ASSERT(again.cursor == image->cursor && bytes_equal(buffer_bytes(&again.errors), buffer_bytes(&image->errors)));
	for (size_t i = 0; i < again.records.count; i++)
		ASSERT(checkpoint_record_equal(&again.records.record[i], &image->records.record[i]));
	checkpoint_image_fini(&again);
	buffer_fini(&encoded);
}

static void apply_patch(struct bytes input)
{
	struct checkpoint_patch patch;

	if (checkpoint_patch_decode(input, &patch) != OK)
		return;
	struct checkpoint_image image = sample_image();

	if (checkpoint_patch_fits(&patch, &image))
		checkpoint_patch_apply(&patch, &image);
	check_reload(&image);
	checkpoint_image_fini(&image);
	checkpoint_patch_fini(&patch);
}

static void read_note(struct bytes input)
{
	struct id stream = {{1}}, id = replica_note_id(&stream);
	struct card card = {.host = NULL};
	struct buffer text = {0};
	struct replica_note note;

	buffer_append(&text, input);
	buffer_append(&text, bytes_of("", 1));
	(void)id_set_add(&card.streams, &stream);
	card_set_name(&card, &id, (const char *)text.data);
	bool is_replica = replica_note_read(&card, &stream, &note);
	ASSERT(!is_replica || text.size >= REPLICA_NOTE_SIZE);
	card_fini(&card);
	buffer_fini(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct forwarder_state state;
	struct group_checkpoint checkpoint;

	read_note(bytes_of(data, size));
	apply_patch(bytes_of(data, size));
	if (forwarder_state_decode(bytes_of(data, size), &state))
		ASSERT(!persisted_offsets_are_valid(bytes_of(data, size)));
	if (checkpoint_decode(bytes_of(data, size), &checkpoint) != OK)
		return 0;
	check_round_trip(&checkpoint);
	ASSERT(checkpoint_summarize(&checkpoint, 0, checkpoint.cursor).failed <= checkpoint.records.count);
	checkpoint_records_fini(&checkpoint.records);
	return 0;
}
