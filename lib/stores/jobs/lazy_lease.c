/* lazy_lease.c - see lazy_lease.h. */
#include "stores/jobs/lazy_lease.h"

msec lazy_lease_update(struct lazy_lease *lease, msec now, msec wanted)
{
	lease->is_behind = wanted > lease->until && lease->until > now + LAZY_LEASE_MARGIN &&
		now < lease->changed_at + LAZY_LEASE_DELAY;
	if (!lease->is_behind && wanted != lease->until)
		*lease = (struct lazy_lease){.until = wanted, .changed_at = now};
	return lease->until;
}

msec lazy_lease_deadline(const struct lazy_lease *lease)
{
	return lease->is_behind ? lease->changed_at + LAZY_LEASE_DELAY : MSEC_NEVER;
}
