/*
 * doctor_alone.c - explains why a member has joined no other host, from its own report of its peers (-p).
 */
#include <stdio.h>

#include "client/survey/diagnosis.h"
#include "program/client/view.h"
#include "cmd/mosaik-catalog/doctor.h"
#include "io/locate/small_probe.h"
#include "io/locate/tunnel.h"
#include "io/os/host.h"

#define SEEDS_MAX 16
#define REPORT_TIMEOUT 1000   /* msec */
#define JOIN_POLL 200         /* msec between looks at the catalog of a node that has just started */

struct lone_member {
	struct dial addresses;
	size_t listed;   /* nodes in its catalog, including itself */
	struct diagnosis_seed seed[SEEDS_MAX];
	size_t seed_count;
};

/* Returns false if the member lists a node of another host. */
static bool examine(struct catalog_client *client, struct lone_member *member)
{
	const struct catalog *catalog = catalog_client_catalog(client);
	const struct catalog_peer *peer = catalog_find(catalog, &client->fetch.member);
	struct lone_member fresh = {.listed = 0};

	if (!peer)
		return false;
	fresh.addresses = diagnosis_addresses(&peer->entry->card);
	if (diagnosis_lists_other_host(catalog, &fresh.addresses))
		return false;
	struct network_view view = view_open(client, REPORT_OF_SEEDS);
	if (survey_want(view.survey, &fresh.addresses.peer))
		view_ask(&view, REPORT_TIMEOUT);
	const struct overview_node *node = id_table_get(&view.overview.nodes, &fresh.addresses.peer);
	for (size_t i = 0; node && i < node->seeds && i < SEEDS_MAX; i++)
		fresh.seed[fresh.seed_count++] = node->seed[i];
	fresh.listed = view.overview.nodes.count;
	view_close(&view);
	/* The client's timeout may have cut the report short. */
	if (fresh.seed_count > 0 || fresh.listed != member->listed)
		*member = fresh;
	return true;
}

static bool misses_seed(const struct lone_member *member)
{
	for (size_t i = 0; i < member->seed_count; i++)
		if (diagnosis_of_seed(&member->addresses, member->listed, &member->seed[i]) == DIAGNOSIS_SEED_MISSED)
			return true;
	return false;
}

/* Returns false once the client's timeout has expired. */
static bool fetch_again(struct catalog_client *client)
{
	catalog_client_fetch_at(client, catalog_client_now(client) + JOIN_POLL);
	return catalog_client_fetch(client);
}

/* A small packet tests the member's path only if the member is on this host. */
static void probe_seeds(const struct doctor *doctor, const struct lone_member *member, bool *is_answered)
{
	const struct address bound = doctor_bound(doctor);
	struct dial ours = {.count = 0}, targets[SEEDS_MAX] = {{.count = 0}};

	host_list(&bound, &ours);
	if (!diagnosis_shares_host(&ours, &member->addresses))
		return;
	for (size_t i = 0; i < member->seed_count; i++) {
		const struct diagnosis_seed *seed = &member->seed[i];

		/* Until a dial has timed out, an answer may also mean that the handshake is still in progress. */
		if (seed->is_missed && seed->address.port != 0 &&
			(seed->failure == ERROR_NO_ANSWER || seed->failure == ERROR_IDLE))
			dial_add(&targets[i], &seed->address);
	}
	small_probe_all(&bound, targets, member->seed_count, DOCTOR_SMALL_PROBE_TIMEOUT, is_answered);
}

static void report_seeds(struct doctor *doctor, const struct lone_member *member, bool is_remote_end)
{
	bool is_answered[SEEDS_MAX] = {false};
	char id[ID_SHORT_SIZE];

	id_format_short(&member->addresses.peer, id);
	if (!is_remote_end)
		probe_seeds(doctor, member, is_answered);
	for (size_t i = 0; i < member->seed_count; i++) {
		const struct diagnosis_seed *seed = &member->seed[i];
		enum diagnosis_seed_state state = diagnosis_of_seed(&member->addresses, member->listed, seed);
		char address[ADDRESS_TEXT_SIZE] = "in -p";

		doctor->has_self_seed |= state == DIAGNOSIS_SEED_SELF;
		if (state != DIAGNOSIS_SEED_MISSED)
			continue;
		if (seed->address.port != 0)
			address_format(&seed->address, address);
		doctor_say(doctor, DOCTOR_FAIL, "alone",
			"node %s%s has joined no other host, and has not reached its peer %s; %s", id,
			is_remote_end ? ", the remote end of the exec: command," : "", address,
			diagnosis_seed_text(&member->addresses, seed, is_answered[i]));
	}
}

void doctor_check_alone(struct doctor *doctor, struct catalog_client *client, const char *token)
{
	struct lone_member member = {.listed = 0};
	bool is_remote_end = tunnel_is_command(token);

	/* A member that is named with -p may also be found on this host or on the LAN. */
	if (id_set_has(&doctor->examined, &client->fetch.member))
		return;
	id_set_add(&doctor->examined, &client->fetch.member);
	/* The node of an exec: command has just started, and may still be joining. */
	do {
		if (!examine(client, &member))
			return;
	} while (is_remote_end && (member.listed == 1 || misses_seed(&member)) && fetch_again(client));
	report_seeds(doctor, &member, is_remote_end);
	if (is_remote_end && member.listed == 1 && !misses_seed(&member))
		doctor_say(doctor, DOCTOR_FAIL, "alone",
			"the exec: command works, but its remote end has found no other node: start a daemon on that host "
			"as the same user, or add -p HOST:PORT to the remote mosaik-bootstrap");
}
