/* served_options.c - see served_options.h. */
#include "consensus/state/served_options.h"

#include "core/base/check.h"
#include "core/base/id.h"
#include "core/wire/cbor.h"

#define FORMAT 1

/* The capacity on a serve line is the founding one, which identifies the store. */
static uint32_t overridable(void)
{
	return store_settings_with(SETTING_IS_EDITABLE) & ~store_settings_with(SETTING_IS_IN_ID) &
		~store_settings_with(SETTING_IS_PLACED);
}

struct served_options served_options_start(const struct served_options *last, const struct store_settings *line)
{
	struct served_options options = {.given = store_settings_select(line, overridable())};

	if (!last)
		return options;
	options.changed = store_settings_differences(&options.given, &last->given) | (options.given.named & ~last->given.named);
	options.disputed = store_settings_select(&last->disputed, options.given.named & ~options.changed);
	options.since = last->since;
	return options;
}

void served_options_judge(struct served_options *options, const struct store_settings *present,
	const struct logged_settings *logged, uint64_t index)
{
	/* A snapshot does not say which edits it contains, so the values are compared too. */
	uint32_t edited = store_settings_differences(&options->disputed, present);
	const struct store_settings begun = store_settings_select(present,
		options->changed & store_settings_differences(&options->given, present));

	SETTING_EACH (setting)
		if (logged->named_at[setting] > options->since)
			edited |= SETTING_BIT(setting);
	options->disputed = store_settings_select(&options->disputed, ~edited);
	store_settings_apply(&options->disputed, &begun);
	if (begun.named != 0)
		options->since = index;
	options->changed = 0;
}

bool served_options_may_dispute(const struct served_options *options, enum setting setting)
{
	return ((options->changed | options->disputed.named) & SETTING_BIT(setting)) != 0;
}

void served_options_encode(const struct served_options *options, struct buffer *out)
{
	ASSERT(options->changed == 0 && out->size == 0);
	cbor_put_array(out, 4);
	cbor_put_uint(out, FORMAT);
	store_settings_put(out, &options->given);
	store_settings_put(out, &options->disputed);
	cbor_put_uint(out, options->since);
	const struct id hash = id_hash(buffer_bytes(out));

	buffer_append(out, bytes_of(hash.byte, ID_SIZE));
}

enum error served_options_decode(struct bytes stored, struct served_options *out)
{
	struct served_options options = {0};
	struct cbor in;

	if (stored.size < ID_SIZE)
		return ERROR_MALFORMED;
	const struct bytes content = bytes_of(stored.data, stored.size - ID_SIZE);
	const struct id hash = id_hash(content);

	cbor_init_array(&in, content, 4);
	if (cbor_uint(&in) != FORMAT)
		cbor_fail(&in);
	store_settings_get(&in, &options.given);
	store_settings_get(&in, &options.disputed);
	options.since = cbor_uint(&in);
	if (cbor_end(&in) != OK || !bytes_equal(bytes_of(hash.byte, ID_SIZE), bytes_of(stored.data + content.size, ID_SIZE)))
		return ERROR_MALFORMED;
	*out = options;
	return OK;
}
