/*
 * doctor_peers.c - compares all answers: whose key is used twice?
 */
#include "cmd/mosaik-catalog/doctor.h"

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
