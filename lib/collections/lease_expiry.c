/*
 * lease_expiry.c - see lease_expiry.h.
 */
#include "collections/lease_expiry.h"

#include "base/memory.h"

#define LOOK_EVERY 250       /* msec; an expiry may be this late */

struct seen {
	struct id holder;
	uint64_t renewals;
	msec since;
	uint64_t look;               /* the last scan that saw it */
};

bool silence_looks(struct silence *silence, msec now)
{
	if (silence->looks || now < silence->look_at)
		return silence->looks;
	silence->at = 0;
	silence->look++;
	silence->looks = true;
	silence->look_at = now + LOOK_EVERY;
	return true;
}

bool silence_is_over(struct silence *silence, msec now, const struct silence_holder *holder)
{
	struct id hash = id_hash(holder->name);
	struct seen *seen = id_table_get(&silence->seen, &hash);

	if (seen == NULL) {
		seen = memory_new(sizeof *seen);
		id_table_put(&silence->seen, &hash, seen);
	}
	if (seen->look == 0 || !id_equal(&seen->holder, &holder->holder) || seen->renewals != holder->renewals)
		*seen = (struct seen){holder->holder, holder->renewals, .since = now};
	seen->look = silence->look;
	if (now >= seen->since + holder->span)
		return true;
	silence->look_at = msec_min(silence->look_at, seen->since + holder->span);
	return false;
}

/* Forgets the holders that were last seen before this scan. */
static void keep_since(struct silence *silence, uint64_t look)
{
	struct id_table *table = &silence->seen;
	size_t kept = 0;

	for (size_t i = 0; i < table->count; i++) {
		struct seen *seen = table->slot[i].value;

		if (seen->look >= look)
			table->slot[kept++] = table->slot[i];
		else
			memory_free(seen);
	}
	table->count = kept;
}

void silence_end(struct silence *silence)
{
	if (silence->looks)
		keep_since(silence, silence->look);
	silence->looks = false;
}

void silence_forget(struct silence *silence)
{
	keep_since(silence, UINT64_MAX);
	id_table_fini(&silence->seen);
}
