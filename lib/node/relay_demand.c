/*
 * relay_demand.c - see relay_demand.h.
 */
#include "node/relay_demand.h"

#include "core/base/memory.h"
#include "core/wire/skill.h"

struct demanded {
	struct id peer;
	bool has_failed;
	msec until;   /* the entry expires then */
};

/* Takes a token from the requester's bucket. Returns false if it is empty. */
static bool spend(struct relay_demand *demand, msec now, uint64_t requester)
{
	msec *full_at = number_table_get(&demand->requesters, requester);

	if (!full_at) {
		if (demand->requesters.count == RELAY_DEMAND_REQUESTERS_MAX)
			return false;
		full_at = memory_new(sizeof *full_at);
		number_table_put(&demand->requesters, requester, full_at);
	}
	if (*full_at < now)
		*full_at = now;
	if (*full_at + RELAY_DEMAND_PACE > now + (msec)RELAY_DEMAND_BURST * RELAY_DEMAND_PACE)
		return false;
	*full_at += RELAY_DEMAND_PACE;
	return true;
}

/* A connection is held with a report link, so the member must support reports. */
static const struct card *find_member(const struct catalog *catalog, uint64_t prefix)
{
	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;

		if (bytes_get_be64(card->peer.byte) == prefix && !id_equal(&card->peer, &catalog->self))
			return card;
	}
	return NULL;
}

static struct demanded *find_held(const struct relay_demand *demand, const struct id *member)
{
	struct demanded *demanded = number_table_get(&demand->members, bytes_get_be64(member->byte));

	return demanded && !demanded->has_failed && id_equal(&demanded->peer, member) ? demanded : NULL;
}

void relay_demand_fini(struct relay_demand *demand)
{
	number_table_free_all(&demand->members);
	number_table_free_all(&demand->requesters);
}

enum relay_verdict relay_demand_request(struct relay_demand *demand, msec now, const struct catalog *catalog,
	struct relay_request request, struct id *member)
{
	struct demanded *demanded = number_table_get(&demand->members, request.peer);
	const struct card *card;

	if (demanded && !demanded->has_failed)
		return RELAY_DEMAND_WAIT;
	if (demanded ? now < demanded->until : demand->members.count == RELAY_DEMAND_MEMBERS_MAX)
		return RELAY_DEMAND_REFUSE;
	/* An unknown peer costs a token too, which limits the searches of the catalog. */
	card = spend(demand, now, request.requester) ? find_member(catalog, request.peer) : NULL;
	if (!card)
		return RELAY_DEMAND_REFUSE;
	if (!demanded) {
		demanded = memory_new(sizeof *demanded);
		number_table_put(&demand->members, request.peer, demanded);
	}
	*demanded = (struct demanded){.peer = card->peer, .until = now + RELAY_DEMAND_IDLE};
	*member = card->peer;
	return RELAY_DEMAND_DIAL;
}

void relay_demand_failed(struct relay_demand *demand, msec now, const struct id *member)
{
	struct demanded *demanded = find_held(demand, member);

	if (!demanded)
		return;
	demanded->has_failed = true;
	demanded->until = now + RELAY_DEMAND_RETRY;
}

bool relay_demand_holds(const struct relay_demand *demand, const struct id *member)
{
	return find_held(demand, member) != NULL;
}

void relay_demand_review(struct relay_demand *demand, msec now, const struct relay_demand_ops *ops, void *self)
{
	for (size_t i = demand->members.count; i-- > 0;) {
		struct demanded *demanded = demand->members.slot[i].value;

		if (!demanded->has_failed && ops->was_used(self, &demanded->peer))
			demanded->until = now + RELAY_DEMAND_IDLE;
		if (now < demanded->until)
			continue;
		number_table_remove(&demand->members, demand->members.slot[i].key);
		if (!demanded->has_failed)
			ops->release(self, &demanded->peer);
		memory_free(demanded);
	}
	for (size_t i = demand->requesters.count; i-- > 0;)
		if (*(const msec *)demand->requesters.slot[i].value <= now)
			memory_free(number_table_remove(&demand->requesters, demand->requesters.slot[i].key));
}
