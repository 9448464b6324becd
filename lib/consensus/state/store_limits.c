/* store_limits.c - see store_limits.h. */
#include "consensus/state/store_limits.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/wire/limits.h"

struct store_settings store_limits_raise(const struct store_info *info, enum setting limit, uint64_t refused)
{
	const uint64_t needed = (limit == SETTING_QUOTA ? info->bytes : info->entries) + refused;
	uint64_t value = store_settings_number(&info->settings, limit);
	struct store_settings edit = {0};

	ASSERT(limit == SETTING_QUOTA || limit == SETTING_CAPACITY);
	if (value == 0 || value > UINT64_MAX / 2)
		return edit;
	do
		value *= 2;
	while (value - value / 4 < needed && value <= UINT64_MAX / 2);
	store_settings_set_number(&edit, limit, value);
	return edit;
}

struct store_settings store_limits_halve_retention(const struct store_info *info, uint64_t needed)
{
	const uint64_t half = u64_min(info->bytes, info->settings.keep.bytes) / 2;
	const uint64_t unit = half >= MIB ? MIB : KIB;

	if (half < needed)
		return (struct store_settings){0};
	struct store_settings edit = {SETTING_BIT(SETTING_KEEP), .keep = info->settings.keep};

	edit.keep.bytes = u64_max(half / unit, 1) * unit;
	return edit;
}
