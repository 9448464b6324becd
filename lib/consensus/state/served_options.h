/*
 * served_options.h - decides between the options of a served replica and the settings in the store's log.
 *
 * The log always applies. An option that has changed since the last start, and differs from the log, is *disputed*: the
 * operator probably expects it to apply. A dispute survives restarts. It ends with an edit of that setting, or with the next
 * change of the option. Without a stored form, no option counts as changed.
 *
 *      [1, given, disputed, since]      followed by the 32 bytes of its BLAKE3 hash
 */
#ifndef STATE_SERVED_OPTIONS_H
#define STATE_SERVED_OPTIONS_H

#include "consensus/state/logged_settings.h"

#define SERVED_OPTIONS_SIZE_MAX 4096 /* bytes of the stored form */

struct served_options {
	struct store_settings given; /* the options that an edit can override */
	struct store_settings disputed; /* the store's values when their disputes began */
	uint64_t since; /* the applied index when the last dispute began */
	uint32_t changed; /* SETTING_BIT of the changed options that are not judged yet; not stored */
};

/* last: from the previous start; NULL: unknown. line: all options of this start. */
struct served_options served_options_start(const struct served_options *last, const struct store_settings *line);
/* Call it only at a member that has caught up. present: the settings in force at the applied `index`. */
void served_options_judge(struct served_options *options, const struct store_settings *present,
	const struct logged_settings *logged, uint64_t index);
bool served_options_may_dispute(const struct served_options *options, enum setting setting); /* now, or when it is judged */

void served_options_encode(const struct served_options *options, struct buffer *out); /* judged ones; `out` must be empty */
MUST_CHECK enum error served_options_decode(struct bytes stored, struct served_options *out); /* ERROR_MALFORMED */

#endif
