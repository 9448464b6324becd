/*
 * lease_expiry.c - see lease_expiry.h.
 */
#include "stores/collections/lease_expiry.h"

#include "core/base/memory.h"

#define SCAN_EVERY 250       /* msec; an expiry may be this late */
#define MARGIN 500           /* msec */
#define DRIFT 500            /* clocks may differ by one part in this many */

struct seen {
	struct id holder;
	uint64_t renewals;
	msec since;
	uint64_t scan;               /* the last scan that saw it */
};

uint32_t lease_span(msec length)
{
	return (uint32_t)(length + length / DRIFT + MARGIN);
}

bool lease_expiry_scan(struct lease_expiry *lease_expiry, msec now)
{
	if (lease_expiry->is_scanning || now < lease_expiry->scan_at)
		return lease_expiry->is_scanning;
	lease_expiry->at = 0;
	lease_expiry->scan++;
	lease_expiry->is_scanning = true;
	lease_expiry->scan_at = now + SCAN_EVERY;
	return true;
}

bool lease_expiry_check(struct lease_expiry *lease_expiry, msec now, const struct lease_expiry_holder *holder)
{
	struct id hash = id_hash(holder->name);
	struct seen *seen = id_table_get(&lease_expiry->seen, &hash);

	if (seen == NULL) {
		seen = memory_new(sizeof *seen);
		id_table_put(&lease_expiry->seen, &hash, seen);
	}
	if (seen->scan == 0 || !id_equal(&seen->holder, &holder->holder) || seen->renewals != holder->renewals)
		*seen = (struct seen){holder->holder, holder->renewals, .since = now};
	seen->scan = lease_expiry->scan;
	if (now >= seen->since + holder->span)
		return true;
	lease_expiry->scan_at = msec_min(lease_expiry->scan_at, seen->since + holder->span);
	return false;
}

/* Forgets the holders that were last seen before this scan. */
static void keep_since(struct lease_expiry *lease_expiry, uint64_t scan)
{
	struct id_table *table = &lease_expiry->seen;
	size_t kept = 0;

	for (size_t i = 0; i < table->count; i++) {
		struct seen *seen = table->slot[i].value;

		if (seen->scan >= scan)
			table->slot[kept++] = table->slot[i];
		else
			memory_free(seen);
	}
	table->count = kept;
}

void lease_expiry_end_scan(struct lease_expiry *lease_expiry)
{
	if (lease_expiry->is_scanning)
		keep_since(lease_expiry, lease_expiry->scan);
	lease_expiry->is_scanning = false;
}

void lease_expiry_reset(struct lease_expiry *lease_expiry)
{
	keep_since(lease_expiry, UINT64_MAX);
	id_table_fini(&lease_expiry->seen);
}
