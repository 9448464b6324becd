/* member_roster.c - see member_roster.h. */
#include "streams/ledger/member_roster.h"

#include "core/base/memory.h"
#include "streams/ledger/group_mode.h"

uint64_t member_roster_key_of(const struct id *peer)
{
	return bytes_get_be64(peer->byte);
}

void member_roster_fini(struct member_roster *roster)
{
	number_table_free_all(&roster->entries);
}

static struct roster_entry *add(struct member_roster *roster, struct roster_entry entry)
{
	struct roster_entry *added = memory_copy(&entry, sizeof entry);

	number_table_put(&roster->entries, entry.key, added);
	return added;
}

void member_roster_add_lost(struct member_roster *roster, uint64_t key)
{
	if (number_table_get(&roster->entries, key) == NULL)
		(void)add(roster, (struct roster_entry){.key = key, .state = ROSTER_LOST});
}

struct roster_entry *member_roster_join(struct member_roster *roster, uint64_t key, uint64_t serial)
{
	struct roster_entry *entry = number_table_get(&roster->entries, key);

	if (entry == NULL)
		return add(roster, (struct roster_entry){.key = key, .serial = serial, .state = ROSTER_PRESENT});
	if (entry->state != ROSTER_LOST)
		return NULL;
	entry->state = ROSTER_RETURNED;
	return entry;
}

void member_roster_report(struct roster_entry *entry, uint64_t carried_links)
{
	entry->state = ROSTER_PRESENT;
	entry->carried_links = carried_links;
}

/* A crash loop must not grow the list, so beyond half of the stored limit, one entry that never returns replaces new losses. */
void member_roster_leave(struct member_roster *roster, struct roster_entry *entry, enum roster_departure how)
{
	bool may_run = how != ROSTER_PARTS &&
		(how == ROSTER_DROPS_WITH_RECORDS || entry->state != ROSTER_PRESENT || entry->carried_links > 0);
	uint64_t key = entry->key;

	if (may_run && (entry->state == ROSTER_RETURNED || member_roster_count_unknown(roster) < GROUP_LESSEES_MAX / 2)) {
		entry->state = ROSTER_LOST;
		entry->carried_links = 0;
		return;
	}
	memory_free(number_table_remove(&roster->entries, key));
	if (may_run)
		member_roster_add_lost(roster, bytes_get_be64(group_lessees_unknown().data));
}

void member_roster_forget_lost(struct member_roster *roster)
{
	for (size_t i = roster->entries.count; i-- > 0;) {
		const struct roster_entry *entry = roster->entries.slot[i].value;

		if (entry->state == ROSTER_LOST)
			memory_free(number_table_remove(&roster->entries, entry->key));
	}
}

uint64_t member_roster_count_unknown(const struct member_roster *roster)
{
	uint64_t count = 0;

	TABLE_EACH (const struct roster_entry, entry, &roster->entries)
		count += entry->state != ROSTER_PRESENT;
	return count;
}

bool member_roster_has_carried(const struct member_roster *roster)
{
	TABLE_EACH (const struct roster_entry, entry, &roster->entries)
		if (entry->carried_links > 0)
			return true;
	return false;
}
