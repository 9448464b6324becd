/*
 * doctor_peers.c - compares all answers: whose clock is wrong, and whose key is used twice?
 */
#include "cmd/mosaik-catalog/doctor.h"

#include <stdlib.h>

#define SKEW_MAX 10000       /* msec that an announcement may differ from a clock (ANNOUNCE_DRIFT_MAX) */
#define SIGNED_EARLIER 30000 /* msec: a member's own entry counts as just heard, but may be as old as its last announcement */

static msec skew_of(const struct doctor_claim *claim)
{
	if (claim->is_own && claim->skew < 0)
		return claim->skew < -SIGNED_EARLIER - SKEW_MAX ? claim->skew : 0;
	return claim->skew > SKEW_MAX || claim->skew < -SKEW_MAX ? claim->skew : 0;
}

static bool is_repeated(const struct doctor *doctor, size_t at)
{
	for (size_t i = 0; i < at; i++)
		if (id_equal(&doctor->claim[i].peer, &doctor->claim[at].peer) && skew_of(&doctor->claim[i]) != 0)
			return true;
	return false;
}

void doctor_peers_clocks(struct doctor *doctor)
{
	size_t ahead = 0, behind = 0;

	for (size_t i = 0; i < doctor->claim_count; i++) {
		ahead += skew_of(&doctor->claim[i]) > 0;
		behind += skew_of(&doctor->claim[i]) < 0;
	}
	/* If all others are wrong in the same way, our own clock is wrong. */
	if (doctor->claim_count > 1 && (ahead == doctor->claim_count || behind == doctor->claim_count)) {
		doctor_say(doctor, DOCTOR_FAIL, "clock", "the clock of this host is %lld s %s the clocks of all other nodes",
			llabs(doctor->claim[0].skew) / 1000, ahead > 0 ? "behind" : "ahead of");
		return;
	}
	for (size_t i = 0; i < doctor->claim_count; i++) {
		const struct doctor_claim *claim = &doctor->claim[i];
		char text[ID_TEXT_SIZE];

		if (skew_of(claim) == 0 || is_repeated(doctor, i))
			continue;
		id_format(&claim->peer, text);
		doctor_say(doctor, DOCTOR_FAIL, "clock", "the clock of %s is %lld s %s", text, llabs(claim->skew) / 1000,
			claim->skew > 0 ? "ahead" : "behind");
	}
	if (ahead + behind == 0)
		doctor_say(doctor, DOCTOR_OK, "clock", "all clocks are within %d s of this host's clock", SKEW_MAX / 1000);
}

/* Two processes use one key if two members know that peer with different start times. */
static bool is_double(const struct doctor *doctor, size_t at)
{
	bool twice = false;

	for (size_t i = 0; i < doctor->claim_count; i++) {
		if (!id_equal(&doctor->claim[i].peer, &doctor->claim[at].peer))
			continue;
		if (i < at)
			return false;   /* the first claim about this peer covers all of them */
		twice = twice || doctor->claim[i].start != doctor->claim[at].start;
	}
	return twice;
}

void doctor_peers_identities(struct doctor *doctor)
{
	bool all_well = true, in_use = false;
	char text[ID_TEXT_SIZE];

	for (size_t i = 0; i < doctor->claim_count; i++) {
		in_use = in_use || id_equal(&doctor->claim[i].peer, &doctor->key);
		if (!is_double(doctor, i))
			continue;
		all_well = false;
		id_format(&doctor->claim[i].peer, text);
		doctor_say(doctor, DOCTOR_FAIL, "identity", "%s runs twice: two processes that started at different times sign with one key",
			text);
	}
	if (in_use)
		doctor_say(doctor, DOCTOR_WARN, "identity", "the key of -i is in use by a live node: a second node with this key would be a duplicate");
	else if (all_well)
		doctor_say(doctor, DOCTOR_OK, "identity", "no key is used twice");
}
