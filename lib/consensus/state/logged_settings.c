/* logged_settings.c - see logged_settings.h. */
#include "consensus/state/logged_settings.h"

#include "consensus/state/settings_wire.h"
#include "core/wire/cbor.h"

/* STREAM_KEEP changes the retention too, so a second copy of it could be outdated. */
static uint32_t logged_set(void)
{
	return store_settings_with(SETTING_IS_EDITABLE) & ~SETTING_BIT(SETTING_KEEP);
}

static bool change(struct logged_settings *logged, const struct state *state, uint64_t index, const struct store_settings *edit)
{
	if ((edit->named & ~store_settings_with(SETTING_IS_EDITABLE)) != 0 || !state->ops->configure(state->self, edit))
		return false;
	struct store_settings kept = store_settings_select(edit, logged_set());

	store_settings_apply(&logged->values, &kept);
	logged->index = index;
	SETTING_EACH (setting)
		if (store_settings_has(edit, setting))
			logged->named_at[setting] = index;
	return true;
}

bool logged_settings_is_edit(const struct state *state, struct bytes command)
{
	return state->ops->configure && settings_is_edit(command);
}

void logged_settings_edit(struct logged_settings *logged, const struct state *state, uint64_t index, struct bytes command,
	struct buffer *result)
{
	struct store_settings edit;
	bool is_done = settings_edit_decode(command, &edit) == OK && change(logged, state, index, &edit);

	logged->edits++;
	settings_result_encode(is_done ? index : 0, result);
}

void logged_settings_add(struct logged_settings *logged, const struct state *state, uint64_t index, struct bytes payload)
{
	struct store_settings offered;

	if (!state->ops->configure || store_settings_decode(payload, &offered) != OK)
		return;
	struct store_settings missing = store_settings_select(&offered, logged_set() & ~logged->values.named);

	if (missing.named != 0)
		(void)change(logged, state, index, &missing);
}

bool logged_settings_are_empty(const struct logged_settings *logged)
{
	return logged->index == 0 && logged->edits == 0;
}

void logged_settings_put(struct buffer *out, const struct logged_settings *logged)
{
	cbor_put_array(out, 3);
	store_settings_put(out, &logged->values);
	cbor_put_uint(out, logged->index);
	cbor_put_uint(out, logged->edits);
}

void logged_settings_get(struct cbor *in, const struct state *state, struct logged_settings *out)
{
	cbor_array_of(in, 3);
	store_settings_get(in, &out->values);
	out->index = cbor_uint(in);
	out->edits = cbor_uint(in);
	if (in->failed || logged_settings_are_empty(out) || (out->values.named & ~logged_set()) != 0 ||
		!state->ops->configure || !state->ops->configure(state->self, &out->values))
		cbor_fail(in);
}
