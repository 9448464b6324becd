/* settings_wire.c - see settings_wire.h. */
#include "consensus/state/settings_wire.h"

#include "core/wire/cbor.h"

#define SETTINGS_OP 255
#define INFO_FIELDS 8
#define INFO_FIELDS_MAX 64 /* a later version may append more */

/* Every command passes these tests, so they compare the encoded head instead of decoding it. */
static bool has_head(struct bytes encoded, uint8_t items)
{
	return encoded.size >= 3 && encoded.data[0] == 0x80 + items && encoded.data[1] == 0x18 &&
		encoded.data[2] == SETTINGS_OP;
}

static void put_head(struct buffer *out, size_t items)
{
	cbor_put_array(out, items);
	cbor_put_uint(out, SETTINGS_OP);
}

void store_info_complete(struct store_info *info, const char *kind)
{
	struct store_settings defaults = store_settings_defaults(kind);
	struct store_settings named = store_settings_select(&info->settings, store_settings_of_kind(kind));

	info->settings = store_settings_select(&defaults, ~SETTING_BIT(SETTING_REPLICAS));
	store_settings_apply(&info->settings, &named);
}

void settings_query_encode(struct buffer *out)
{
	put_head(out, 1);
}

bool settings_is_query(struct bytes query)
{
	return query.size == 3 && has_head(query, 1);
}

void store_info_encode(const struct store_info *info, struct buffer *out)
{
	cbor_put_array(out, INFO_FIELDS + info->is_on_hold);
	store_settings_put(out, &info->settings);
	cbor_put_uint(out, info->founding_capacity);
	cbor_put_uint(out, info->replica_quota);
	cbor_put_uint(out, info->generation);
	cbor_put_uint(out, info->entries);
	cbor_put_uint(out, info->bytes);
	cbor_put_uint(out, info->index);
	cbor_put_bool(out, info->is_editable);
	if (info->is_on_hold)
		cbor_put_bool(out, true);
}

enum error store_info_decode(struct bytes encoded, struct store_info *out)
{
	struct store_info info = {0};
	struct cbor in;
	size_t fields = cbor_init_list(&in, encoded, INFO_FIELDS_MAX);

	store_settings_get(&in, &info.settings);
	info.founding_capacity = cbor_uint(&in);
	info.replica_quota = cbor_uint(&in);
	info.generation = cbor_uint(&in);
	info.entries = cbor_uint(&in);
	info.bytes = cbor_uint(&in);
	info.index = cbor_uint(&in);
	info.is_editable = cbor_bool(&in);
	for (size_t i = INFO_FIELDS; i < fields; i++) {
		if (i == INFO_FIELDS && cbor_peek(&in) == CBOR_BOOL)
			info.is_on_hold = cbor_bool(&in);
		else
			cbor_skip(&in);
	}
	if (fields < INFO_FIELDS || cbor_end(&in) != OK)
		return ERROR_MALFORMED;
	*out = info;
	return OK;
}

void settings_edit_encode(const struct store_settings *edit, struct buffer *out)
{
	put_head(out, 2);
	store_settings_put(out, edit);
}

bool settings_is_edit(struct bytes command)
{
	return has_head(command, 2);
}

enum error settings_edit_decode(struct bytes command, struct store_settings *out)
{
	if (!settings_is_edit(command))
		return ERROR_MALFORMED;
	return store_settings_decode(bytes_of(command.data + 3, command.size - 3), out);
}

void settings_result_encode(uint64_t index, struct buffer *out)
{
	put_head(out, 2);
	cbor_put_uint(out, index);
}

enum error settings_result_decode(struct bytes result, uint64_t *index)
{
	struct cbor in;

	cbor_init_array(&in, result, 2);
	uint64_t op = cbor_uint(&in), read = cbor_uint(&in);

	if (cbor_end(&in) != OK || op != SETTINGS_OP)
		return ERROR_MALFORMED;
	if (read == 0)
		return ERROR_NOT_ALLOWED;
	*index = read;
	return OK;
}
