/*
 * doctor_paths.c - dials the listed nodes of other hosts as any client would, and explains each one that does not answer.
 */
#include <stdio.h>

#include "core/base/memory.h"
#include "client/survey/diagnosis.h"
#include "program/client/view.h"
#include "cmd/mosaik-catalog/doctor.h"
#include "io/local/local.h"
#include "io/locate/resolve.h"
#include "io/locate/small_probe.h"
#include "io/locate/tunnel.h"
#include "io/os/host.h"

#define PATH_TIMEOUT 5000        /* msec for the catalog, and again for all dials, which may need a relay */
#define ADDRESS_TIMEOUT 2000     /* msec for one direct dial */
#define DIALLED_MAX 64
#define ADVERTISED_MAX 5         /* relays whose first address is tested */

struct paths {
	struct doctor *doctor;
	struct catalog_client client;
	struct dial ours;
	struct id_set silent;    /* dialled, and has not answered yet */
	size_t dialled;
	struct id_set small_only;   /* those of `silent` that answer a small packet */
	struct dial live_relay[ADVERTISED_MAX];
	size_t live_relay_count;
};

static msec limited(const struct doctor *doctor, msec timeout)
{
	const struct common *common = &doctor->common;

	return common->has_timeout && common->timeout > 0 ? msec_min(common->timeout, timeout) : timeout;
}

static struct dial own_addresses(const struct doctor *doctor)
{
	const struct address bound = doctor_bound(doctor);
	struct dial ours = {.count = 0};

	host_list(&bound, &ours);
	return ours;
}

/* ---- peers of -p ---- */

/* Returns NULL, or why the text has no address. */
static const char *resolve(const struct doctor *doctor, const char *text, struct dial *out)
{
	struct resolve_search search = resolve_search(text, limited(doctor, PATH_TIMEOUT));

	*out = (struct dial){.peer = search.peer};
	for (size_t i = 0; i < search.count; i++)
		dial_add(out, &search.address[i]);
	memory_free(search.address);
	return search.count > 0 ? NULL : search.why;
}

bool doctor_report_unresolved(struct doctor *doctor, const char *token)
{
	struct dial peer;
	const char *why = resolve_accepts(token) ? resolve(doctor, token, &peer) : NULL;

	if (why)
		doctor_say(doctor, DOCTOR_FAIL, "name", "%s has no usable address: %s; check the name and its DNS records",
			token, why);
	return why != NULL;
}

const char *doctor_explain_named(struct doctor *doctor, const char *token, bool is_silent)
{
	const struct address bound = doctor_bound(doctor);
	const struct dial ours = own_addresses(doctor);
	enum diagnosis diagnosis;
	struct dial peer;

	if (!resolve_accepts(token) || resolve(doctor, token, &peer))
		return NULL;
	diagnosis = diagnosis_of_named(&ours, &peer,
		is_silent && small_probe(&bound, &peer, limited(doctor, DOCTOR_SMALL_PROBE_TIMEOUT)));
	if (diagnosis == DIAGNOSIS_LARGE_PACKETS && peer.count == 1)
		dial_add(&doctor->small_only, &peer.address[0]);
	return diagnosis == DIAGNOSIS_SILENT ? NULL : diagnosis_text(diagnosis);
}

static void check_names(struct doctor *doctor, const struct dial *ours)
{
	for (size_t i = 0; i < doctor->common.peers.count; i++) {
		const char *text = doctor->common.peers.text[i];
		struct dial peer;

		if (!diagnosis_is_shared_name(text) || resolve(doctor, text, &peer) || !diagnosis_is_this_host(ours, &peer))
			continue;
		/* A relay without named peers waits for the other hosts. Only a node that dials its own name looks for them. */
		if (doctor->has_self_seed)
			doctor_say(doctor, DOCTOR_WARN, "name",
				"%s resolves only to this host, whose node dials only itself: if the name is meant for all "
				"hosts, add them to its DNS records (in Kubernetes, set publishNotReadyAddresses) and check "
				"/etc/hosts; otherwise no other host has joined yet, and this node needs no -p",
				text);
		else
			doctor_say(doctor, DOCTOR_OK, "name",
				"%s is this host, and no other host has joined yet: run doctor on another host to test "
				"the path",
				text);
	}
}

/* ---- nodes of the catalog ---- */

static bool is_relay(const struct card *card)
{
	return (card->skills & SKILL_RELAYING) != 0;
}

/* Relays are dialled first, then nodes that offer a stream or a group, then the rest. */
static int priority_of(const struct card *card)
{
	if (is_relay(card))
		return 0;
	return card->streams.count + card->groups.count > 0 ? 1 : 2;
}

/* Without a relay, a second handshake would only repeat the wait for a peer of -p. */
static bool has_failed_already(const struct doctor *doctor, const struct dial *node)
{
	for (size_t i = 0; !doctor->has_udp && !doctor->tunnel && i < doctor->small_only.count; i++)
		for (size_t j = 0; j < node->count; j++)
			if (address_equal(&doctor->small_only.address[i], &node->address[j]))
				return true;
	return false;
}

/* Returns whether the catalog lists a node of another host. */
static bool dial_nodes(struct paths *paths)
{
	const struct catalog *catalog = catalog_client_catalog(&paths->client);
	struct network_view view = view_open(&paths->client, REPORT_OF_NODE);
	const struct catalog_peer *peer;
	bool has_other_host = false;

	for (int priority = 0; priority <= 2; priority++) {
		for (size_t at = 0; paths->silent.count < DIALLED_MAX && (peer = catalog_next(catalog, &at)) != NULL;) {
			const struct card *card = &peer->entry->card;
			const struct dial theirs = diagnosis_addresses(card);

			if (priority_of(card) != priority || diagnosis_is_this_host(&paths->ours, &theirs))
				continue;
			has_other_host = true;
			if (has_failed_already(paths->doctor, &theirs) || survey_want(view.survey, &card->peer))
				id_set_add(&paths->silent, &card->peer);
		}
	}
	paths->dialled = paths->silent.count;
	view_ask(&view, limited(paths->doctor, PATH_TIMEOUT));
	/* A node that is connected has a path, even if it sent no report. */
	TABLE_EACH (const struct overview_node, node, &view.overview.nodes)
		if (node->answer != SURVEY_SILENT || runtime_way(paths->client.runtime, &node->peer) != WAY_NONE)
			id_set_remove(&paths->silent, &node->peer);
	view_close(&view);
	return has_other_host;
}

static bool has_silent_relay(const struct paths *paths)
{
	const struct catalog *catalog = catalog_client_catalog(&paths->client);

	for (size_t i = 0; i < paths->silent.count; i++)
		if ((catalog_skills(catalog, &paths->silent.id[i]) & SKILL_RELAYING) != 0)
			return true;
	return false;
}

static void probe_silent(struct paths *paths)
{
	const struct catalog *catalog = catalog_client_catalog(&paths->client);
	const struct address bound = doctor_bound(paths->doctor);
	struct dial targets[DIALLED_MAX];
	bool is_answered[DIALLED_MAX];
	size_t count = 0;

	for (size_t i = 0; i < paths->silent.count; i++) {
		const struct catalog_peer *peer = catalog_find(catalog, &paths->silent.id[i]);
		struct dial theirs;

		if (!peer)
			continue;
		theirs = diagnosis_addresses(&peer->entry->card);
		targets[count++] = diagnosis_small_probe_targets(&paths->ours, &theirs);
	}
	if (count == 0)
		return;
	small_probe_all(&bound, targets, count, limited(paths->doctor, DOCTOR_SMALL_PROBE_TIMEOUT), is_answered);
	for (size_t i = 0; i < count; i++)
		if (is_answered[i])
			id_set_add(&paths->small_only, &targets[i].peer);
}

static void explain_silent(struct paths *paths, const struct card *card)
{
	const struct catalog *catalog = catalog_client_catalog(&paths->client);
	enum diagnosis guess = diagnosis_in_catalog(catalog, &paths->ours, card, &paths->silent);
	char id[ID_SHORT_SIZE], address[ADDRESS_TEXT_SIZE];

	paths->doctor->has_silent_node = true;
	id_format_short(&card->peer, id);
	address_format(&card->address[0], address);
	doctor_say(paths->doctor, DOCTOR_FAIL, "path", "%s %s (%s%s%s) is listed but does not answer; %s",
		is_relay(card) ? "relay" : "node", id, card->host ? card->host : "", card->host ? ", " : "", address,
		diagnosis_text(diagnosis_refine(guess, id_set_has(&paths->small_only, &card->peer))));
}

static void judge_nodes(struct paths *paths)
{
	const struct catalog *catalog = catalog_client_catalog(&paths->client);
	size_t relays = 0, silent_relays = 0;

	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;
		bool is_silent = id_set_has(&paths->silent, &card->peer);

		relays += is_relay(card);
		silent_relays += is_relay(card) && is_silent;
		if (is_silent && card->address_count > 0)
			explain_silent(paths, card);
	}
	paths->doctor->are_relays_down = relays > 0 && silent_relays == relays;
	paths->doctor->is_cut_off = paths->doctor->has_silent_node && paths->silent.count == paths->dialled &&
		!paths->doctor->has_udp && !paths->doctor->tunnel;
}

/* ---- advertised addresses ---- */

static void choose_live_relays(struct paths *paths, enum way way)
{
	const struct catalog *catalog = catalog_client_catalog(&paths->client);
	const struct catalog_peer *peer;

	for (size_t at = 0; paths->live_relay_count < ADVERTISED_MAX && (peer = catalog_next(catalog, &at)) != NULL;) {
		const struct card *card = &peer->entry->card;
		const struct dial theirs = diagnosis_addresses(card);

		if (is_relay(card) && runtime_way(paths->client.runtime, &card->peer) == way &&
			diagnosis_can_test_advertised(&paths->ours, &theirs))
			paths->live_relay[paths->live_relay_count++] = theirs;
	}
}

static bool answers_at(const struct doctor *doctor, const struct dial *dial)
{
	struct catalog_client client = {.common = doctor->common, .is_silent = true};
	char text[LOCAL_TOKEN_SIZE], *token = text;

	if (dial->count == 0)
		return false;
	local_format_token(dial, text);
	catalog_client_pin(&client, &token);
	client.common.has_wait = false;
	client.common.timeout = limited(doctor, ADDRESS_TIMEOUT);
	catalog_client_open(&client);
	(void)catalog_client_fetch(&client);
	return catalog_client_close(&client, EXIT_YES) == EXIT_YES;
}

static void check_advertised(struct doctor *doctor, const struct dial *relay)
{
	const struct dial first = {.peer = relay->peer, .count = 1, .address = {relay->address[0]}};
	struct dial others = {.peer = relay->peer};
	char id[ID_SHORT_SIZE], address[ADDRESS_TEXT_SIZE];

	/* No dial is needed if even complete silence would prove nothing. */
	if (!diagnosis_is_misadvertised(relay, false) || answers_at(doctor, &first))
		return;
	for (size_t i = 1; i < relay->count; i++)
		if (!address_is_loopback(&relay->address[i]))
			dial_add(&others, &relay->address[i]);
	if (!diagnosis_is_misadvertised(relay, answers_at(doctor, &others)))
		return;
	id_format_short(&relay->peer, id);
	address_format(&relay->address[0], address);
	doctor_say(doctor, DOCTOR_WARN, "advertise",
		"relay %s is up, but does not answer at %s, the first address that it lists: if the address of its "
		"--advertise name has just changed, wait: the relay resolves the name again within 30 s; "
		"otherwise correct its --advertise or the DNS record, or forward and open that UDP port",
		id, address);
}

void doctor_check_named(struct doctor *doctor, const char *token, const struct dial *listed, bool is_relay)
{
	const struct dial ours = own_addresses(doctor);
	struct dial named, direct = {.peer = listed->peer};
	char id[ID_SHORT_SIZE], address[ADDRESS_TEXT_SIZE];

	if (diagnosis_shares_host(&ours, listed))
		return;
	doctor->has_udp = true;
	if (!is_relay || !resolve_accepts(token) || resolve(doctor, token, &named) ||
		!diagnosis_lacks_advertise(&named, listed))
		return;
	for (size_t i = 0; i < listed->count; i++)
		if (!address_is_loopback(&listed->address[i]) && !address_is_through(&listed->address[i]))
			dial_add(&direct, &listed->address[i]);
	if (answers_at(doctor, &direct))
		return;
	id_format_short(&listed->peer, id);
	address_format(&listed->address[0], address);
	doctor_say(doctor, DOCTOR_WARN, "advertise",
		"relay %s answers at %s, but not at the addresses that it lists, such as %s: it is behind a 1:1 NAT or a "
		"forwarded port; give it its public address with --advertise (a name must not resolve to loopback there)",
		id, token, address);
}

bool doctor_open_source(struct doctor *doctor, struct catalog_client *client)
{
	*client = (struct catalog_client){.common = doctor->common, .traffic = TRAFFIC_REPEATED, .is_silent = true};
	/* A node that has just started may answer first, with an incomplete catalog. */
	catalog_client_pin(client, &doctor->source);
	client->common.has_wait = false;
	client->common.timeout = 2 * limited(doctor, PATH_TIMEOUT);
	catalog_client_open(client);
	if (!catalog_client_fetch(client))
		return false;
	/* The node of an exec: command has always just started. */
	if (tunnel_is_command(doctor->source))
		catalog_client_merge_all(client);
	return true;
}

void doctor_paths(struct doctor *doctor)
{
	struct paths paths = {.doctor = doctor, .ours = own_addresses(doctor)};
	bool is_alone = false;

	if (doctor_open_source(doctor, &paths.client)) {
		is_alone = !dial_nodes(&paths);
		/* A node that has left in the meantime is no fault, unless it was cut off with its relay. */
		if (paths.silent.count > 0 && !has_silent_relay(&paths))
			(void)catalog_client_fetch(&paths.client);
		probe_silent(&paths);
		judge_nodes(&paths);
		/* A relay that answers only through another relay is the likeliest to advertise a wrong address. */
		if (!tunnel_is_command(doctor->source))
			choose_live_relays(&paths, WAY_RELAYED);
		choose_live_relays(&paths, WAY_DIRECT);
	}
	(void)catalog_client_close(&paths.client, EXIT_YES); /* doctor_probe has reported the members that do not answer */
	id_set_fini(&paths.silent);
	id_set_fini(&paths.small_only);
	if (is_alone)
		check_names(doctor, &paths.ours);
	for (size_t i = 0; i < paths.live_relay_count; i++)
		check_advertised(doctor, &paths.live_relay[i]);
}
