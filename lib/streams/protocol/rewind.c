/* rewind.c - see rewind.h. */
#include "streams/protocol/rewind.h"

#include "core/base/minmax.h"
#include "streams/protocol/streams_internal.h"

static struct rewind_effect effect_of(const struct ledger *ledger, uint64_t end, const struct group_change *change)
{
	const struct account *group = ledger_find_group(ledger, &change->name);
	uint64_t offset = u64_max(u64_min(change->offset, ledger->next), ledger->first);
	struct rewind_effect effect = {.is_unknown = group == NULL};

	if (group == NULL || change->deletes)
		return effect;
	if (change->offset > end && change->offset != UINT64_MAX)
		return (struct rewind_effect){.is_past_end = true};
	LIST_EACH (node, &group->open)
		effect.skipped += open_record_of(node)->offset < offset;
	effect.skipped += offset - u64_min(offset, u64_max(group->cursor, ledger->first));
	return effect;
}

struct rewind_effect rewind_check(const struct producer *producer, uint64_t end, const struct group_change *change)
{
	return effect_of(&producer->ledger, end, change);
}

struct rewind_effect rewind_check_stored(struct bytes offsets, struct range retained, const struct group_change *change,
	size_t count)
{
	struct rewind_effect effect = {.skipped = 0};
	struct ledger ledger;

	ledger_init(&ledger, retained.first, retained.end);
	(void)ledger_decode(&ledger, offsets);
	for (; count > 0; count--, change++) {
		struct account *group = ledger_find_group(&ledger, &change->name);

		effect = effect_of(&ledger, retained.end, change);
		if (group != NULL && change->deletes)
			ledger_close_account(&ledger, group);
		else if (group != NULL && !effect.is_past_end)
			ledger_rewind(&ledger, group, u64_max(u64_min(change->offset, ledger.next), ledger.first));
	}
	ledger_fini(&ledger);
	return effect;
}
