/* store_limits.h - the values that messages advise when a store is at one of its limits. */
#ifndef STATE_STORE_LIMITS_H
#define STATE_STORE_LIMITS_H

#include "consensus/state/settings_wire.h"

/*
 * Returns an edit that doubles the quota or the capacity until the content and `refused`, in bytes or entries, fill at most
 * three quarters. The edit names nothing if the store lacks that limit.
 */
struct store_settings store_limits_raise(const struct store_info *info, enum setting limit, uint64_t refused);
/*
 * Returns an edit that retains half of a stream's bytes, in whole KiB or MiB, and keeps the limit on their age. The edit names
 * nothing if that half is less than `needed` bytes, because the deletion would not help.
 */
struct store_settings store_limits_halve_retention(const struct store_info *info, uint64_t needed);

#endif
