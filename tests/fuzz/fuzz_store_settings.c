/* fuzz_store_settings.c - decodes the settings of a store. Accepted settings survive an encoding, and an edit. */
#include "consensus/state/served_options.h"
#include "consensus/state/settings_wire.h"
#include "core/base/check.h"
#include "core/base/id.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void decode_messages(struct bytes input)
{
	struct store_settings edit;
	struct store_info info, again;
	struct buffer encoded = {0};
	uint64_t index;

	if (settings_edit_decode(input, &edit) == OK)
		ASSERT(settings_is_edit(input) && !settings_is_query(input));
	if (settings_result_decode(input, &index) == OK)
		ASSERT(index > 0);
	if (store_info_decode(input, &info) != OK)
		return;
	store_info_encode(&info, &encoded);
	enum error error = store_info_decode(buffer_bytes(&encoded), &again);

	ASSERT(error == OK && store_settings_equal(&info.settings, &again.settings) && info.index == again.index);
	buffer_fini(&encoded);
}

/* The hash is appended here, because no mutation would find it. */
static void decode_options(struct bytes input)
{
	const struct id hash = id_hash(input);
	struct served_options options, again;
	struct buffer stored = {0};

	buffer_append(&stored, input);
	buffer_append(&stored, bytes_of(hash.byte, ID_SIZE));
	if (served_options_decode(buffer_bytes(&stored), &options) == OK) {
		buffer_clear(&stored);
		served_options_encode(&options, &stored);
		enum error error = served_options_decode(buffer_bytes(&stored), &again);

		ASSERT(error == OK && store_settings_equal(&options.disputed, &again.disputed) && options.since == again.since);
	}
	buffer_fini(&stored);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct store_settings edited = store_settings_defaults("stream");
	struct store_settings read, again;
	struct buffer encoded = {0};

	decode_messages(bytes_of(data, size));
	decode_options(bytes_of(data, size));
	if (store_settings_decode(bytes_of(data, size), &read) != OK)
		return 0;
	store_settings_put(&encoded, &read);
	enum error error = store_settings_decode(buffer_bytes(&encoded), &again);

	ASSERT(error == OK && encoded.size <= size && store_settings_equal(&read, &again));
	ASSERT((store_settings_invalid(&read, "pqueue") & ~read.named) == 0);
	store_settings_apply(&edited, &read);
	ASSERT(store_settings_differences(&read, &edited) == 0);
	buffer_fini(&encoded);
	return 0;
}
