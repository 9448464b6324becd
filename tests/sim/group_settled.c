/*
 * group_settled.c - whether a group has settled after the heal; see group_sim.h.
 */
#include "tests/sim/group_sim.h"

#include <inttypes.h>

static const char *disagreement(struct world *world, size_t *culprit)
{
	struct group_status first = {0}, status;
	bool any = false;

	*culprit = clients_unprobed(world->clients);
	if (*culprit < world->options.places)
		return "cannot write";
	for (size_t i = 0; i < world->options.places; i++) {
		if (!world->place[i].group)
			continue;
		*culprit = i;
		group_status(world->place[i].group, &status);
		if (!any)
			first = status;
		any = true;
		if (!status.online)
			return "is not online";
		if (status.joint)
			return "keeps a joint configuration";
		if (!id_equal(&status.lineage, &first.lineage) || status.position != first.position ||
			!id_equal(&status.leader, &first.leader))
			return "differs";
		if (!id_equal(&status.state_hash, &first.state_hash))
			return "has another state";
	}
	return NULL;
}

/* NULL if there are as many live voters as the cap allows. */
static const char *wrong_voters(struct world *world)
{
	struct configuration configuration;
	size_t able = 0, live = 0, cap = world->options.terms.voters_cap;

	if (!oracle_configuration(world->oracle, &configuration))
		return "was not born";
	for (size_t i = 0; i < world->options.places; i++)
		able += world->place[i].group && world->options.preference[i] != PREFER_OBSERVER;
	for (size_t i = 0; i < configuration.incoming.count; i++) {
		size_t place = world_place_of(world, &configuration.incoming.member[i].peer);

		live += world->place[place].group &&
			world->place[place].incarnation == configuration.incoming.member[i].incarnation;
	}
	able = able < cap ? able : cap;
	if (able % 2 == 0 && !(world->options.terms.copies_min == 2 && able == 2))
		able--;
	return live < able ? "has too few voters" : NULL;
}

const char *world_unsettled(struct world *world, size_t *culprit)
{
	const char *why = disagreement(world, culprit);

	return why != NULL ? why : wrong_voters(world);
}

void world_describe(struct world *world)
{
	struct group_status status;

	for (size_t i = 0; i < world->options.places && world->options.log; i++) {
		const struct place *member = &world->place[i];
		char bonds[GROUP_PLACES_MAX + 1] = "";

		for (size_t other = 0; other < world->options.places; other++)
			bonds[other] = !member->side[other].up ? '-'
				: member->side[other].epoch == world->pair[i < other ? i : other][i < other ? other : i].epoch
				? '+'
				: 'x';
		if (!member->group) {
			world_say(world, "%zu: %s", i, member->dead ? "dead" : member->gone ? "gone" : "down");
			continue;
		}
		group_status(member->group, &status);
		world_say(world,
			"%zu: %s role %d term %" PRIu64 " commit %" PRIu64 " log %" PRIu64 "-%" PRIu64 " position %" PRIu64
			" leader %zu lineage %02x%02x bonds %s%s%s",
			i, status.online ? "online" : "offline", status.role, status.term, status.commit, status.log_first,
			status.log_last, status.position, world_place_of(world, &status.leader), status.lineage.byte[0],
			status.lineage.byte[1], bonds, status.joint ? " joint" : "", status.frozen ? " frozen" : "");
	}
}
