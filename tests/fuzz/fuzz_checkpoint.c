/* fuzz_checkpoint.c - decoders for replicated streams: a group's checkpoint, a spool's state, a replica's note. */
#include "streams/ledger/checkpoint.h"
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
	if (forwarder_state_decode(bytes_of(data, size), &state))
		ASSERT(!persisted_offsets_are_valid(bytes_of(data, size)));
	if (checkpoint_decode(bytes_of(data, size), &checkpoint) != OK)
		return 0;
	check_round_trip(&checkpoint);
	ASSERT(checkpoint_summarize(&checkpoint, 0, checkpoint.cursor).failed <= checkpoint.records.count);
	checkpoint_records_fini(&checkpoint.records);
	return 0;
}
