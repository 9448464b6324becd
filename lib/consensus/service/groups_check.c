/*
 * groups_check.c - every invariant of the machine, in executable form. Simulators and fuzzers call it after each step.
 */
#include "consensus/service/groups_internal.h"

#include "core/base/check.h"

static bool is_set(const struct groups_timer *timer)
{
	return timer->node.place != 0;
}

/* A link and the bond or client that uses it point at each other, or neither does. */
static void check_link(const struct groups_link *link, link_id key)
{
	ASSERT(link->link.id == key);
	ASSERT((link->role == LINK_BOND) == (link->bond != NULL));
	ASSERT((link->role == LINK_SERVED) == (link->served != NULL));
	ASSERT((link->role == LINK_GUEST) == is_set(&link->timer));
	ASSERT(link->role != LINK_GUEST || link->linked);
	ASSERT(!link->bond || link->bond->lane[link->lane].link == link);
	ASSERT(!link->served || (link->served->link == link && link->linked));
}

static void check_lane(const struct bond *bond, const struct bond_lane *lane)
{
	ASSERT(!lane->link || lane->link->bond == bond);
	ASSERT(!lane->open || lane->link);
	ASSERT(bond->state == BOND_UP || !lane->open);
	ASSERT(bond->state != BOND_IDLE || (!lane->link && lane->early_count == 0));
	ASSERT(!lane->open || lane->early_count == 0);
	/* A bond that we dialled has all its links from the start. */
	ASSERT(bond->state == BOND_IDLE || !bond->ours || lane->link);
}

static void check_bond(const struct bond *bond, const struct hosted *hosted)
{
	bool wanted = bond->listed || bond->told;
	bool has_deadline = !bond_is_through(bond) || bond->pinged;

	ASSERT(bond->hosted == hosted && !id_equal(&bond->peer, &hosted->groups->options.self));
	ASSERT(bond->state != BOND_IDLE || wanted);   /* otherwise it would be forgotten */
	ASSERT(is_set(&bond->timer) == has_deadline);
	ASSERT((bond->beat.channel != NULL) == bond->lane[LANE_CONTROL].open);
	ASSERT(!bond->pinged || bond->state == BOND_UP);
	ASSERT(bond->state == BOND_IDLE || admit_allows_bond(hosted, &bond->peer) || hosted->groups->must_review);
	ASSERT(bond->retry >= BOND_RETRY && bond->retry <= BOND_RETRY_MAX);
	for (int i = 0; i < LANES; i++)
		check_lane(bond, &bond->lane[i]);
}

static void check_served(const struct served *served, const struct hosted *hosted)
{
	size_t count = 0, bytes = 0, command_bytes = 0, answer_bytes = 0;

	ASSERT(served->hosted == hosted && served->link->served == served);
	ASSERT(!hosted->policy || served->link->presented->admission.state == ADMISSION_GRANTED);
	LIST_EACH_OF(const struct request, request, place, &served->requests) {
		ASSERT(request->served == served && request->hosted == hosted);
		command_bytes += request->command_bytes;
		answer_bytes += request->answer_bytes;
		count++;
	}
	LIST_EACH_OF(const struct request, request, waiting_place, &served->waiting) {
		ASSERT(request->node.ticket == 0 && request->message);
		bytes += request->command.size;
	}
	ASSERT(count == served->request_count && count <= SERVED_REQUESTS_MAX);
	ASSERT(command_bytes == served->command_bytes && command_bytes <= hosted->groups->command_bytes);
	ASSERT(answer_bytes == served->answers.reserved && answer_bytes + served->answers.in_flight <= hosted->groups->answer_bytes);
	ASSERT(bytes == served->waiting_bytes && bytes <= SERVED_WAITING_MAX);
	ASSERT(list_is_linked(&served->feeding_place) == !list_is_empty(&served->waiting));
	ASSERT(!served->drowned || hosted->has_drowned);
	ASSERT(served->follow_count <= FOLLOWS_MAX);
	for (size_t i = 0; i < served->follow_count; i++) {
		ASSERT(served->follow[i].served == served && list_is_linked(&served->follow[i].entry.place));
		ASSERT(!served->follow[i].is_parked || !served->follow[i].lost);
	}
}

static void check_fanout(const struct hosted *hosted)
{
	const struct fanout *fanout = &hosted->fanout;
	uint64_t least = 0;

	ASSERT(fanout->settled == fanout->added && fanout->settled_next == hosted->history.next);
	LIST_EACH_OF(const struct follow, follow, entry.place, &hosted->follows) {
		ASSERT(follow->pumped >= least && fanout->settled - follow->pumped <= FOLLOW_DEFERRED_MAX);
		ASSERT(follow->pumped == fanout->settled || is_set(&hosted->timer));
		least = follow->pumped;
	}
}

static void check_hosted(const struct hosted *hosted)
{
	const struct history *history = &hosted->history;
	size_t clients = 0, pinned = 0;

	for (size_t i = 0; i < hosted->bonds.count; i++) {
		const struct bond *bond = hosted->bonds.slot[i].value;

		ASSERT(id_equal(&bond->peer, &hosted->bonds.slot[i].key));
		check_bond(bond, hosted);
	}
	LIST_EACH(place, &hosted->clients) {
		check_served(LIST_OF(place, struct served, place), hosted);
		pinned += LIST_OF(place, struct served, place)->access > CLIENT_ANY_HISTORY;
		clients++;
	}
	ASSERT(clients == hosted->client_count && pinned == hosted->pinned_count);
	ASSERT(history->first <= history->next && history->next - history->first <= HISTORY_EVENTS_MAX);
	ASSERT(!list_is_linked(&hosted->touched_place));   /* every entry point settles what it touched */
	check_fanout(hosted);
	group_check(hosted->group);
}

void groups_check(const void *self)
{
	const struct groups *groups = self;

	for (size_t i = 0; i < groups->links.count; i++)
		check_link(groups->links.slot[i].value, groups->links.slot[i].key);
	for (size_t i = 0; i < groups->hosted.count; i++)
		check_hosted(groups->hosted.slot[i].value);
	ASSERT(groups->client_count > 0 || (groups->answer_bytes == 0 && list_is_empty(&groups->oversized)));
	ASSERT(groups->next_ticket - GROUPS_TICKET >= groups->requests.count);
}
