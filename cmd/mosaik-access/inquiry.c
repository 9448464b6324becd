/*
 * inquiry.c - see inquiry.h.
 */
#include "cmd/mosaik-access/inquiry.h"

#include <stdio.h>

#include "core/base/memory.h"
#include "io/keys/key.h"

#define PATIENCE_DEFAULT 5000 /* msec */
#define ROUND_MAX 2000 /* msec until silent nodes are dialled again */
#define PAUSE_MIN 10 /* msec between rounds; it doubles */
#define PAUSE_MAX 500
#define WITNESS_TRIES 3
#define REVOKED_ROUNDS 3
#define REVOKED_ROUND_MAX 500 /* msec */
#define PARTS (REPORT_OF_ACCESS | REPORT_OF_SIGHTINGS | REPORT_OF_GROUPS | REPORT_OF_MEMBERS)

static msec now_of(const struct ca_inquiry *inquiry)
{
	return catalog_client_now(&inquiry->client);
}

static msec round_time(const struct ca_inquiry *inquiry)
{
	return msec_min(inquiry->patience, ROUND_MAX);
}

static void add_sighting(struct census *census, const struct id *peer, const struct report_item *item)
{
	const struct report_sighting *seen = &item->sighting;
	struct census_sighting sighting = {.address = seen->address, .is_client = seen->is_client, .age = seen->age};

	if (item->kind == REPORT_CERTIFIED) {
		if (seen->certificate.serial == HOST_SERIAL_CA || !id_equal(&seen->certificate.ca, &census->known.ca))
			return;
		sighting.serial = seen->certificate.serial;
		sighting.peer = seen->peer;
		(void)snprintf(sighting.name, sizeof sighting.name, "%.*s", (int)seen->certificate.name.size,
			seen->certificate.name.data);
	}
	census_add_sighting(census, peer, &sighting);
}

static void add_report(struct census *census, const struct survey_report *ended)
{
	struct census_node *node = id_table_get(&census->nodes, &ended->peer);
	struct report_item item;

	node->has_refused |= ended->failure == ERROR_NO_CERTIFICATE;
	if (ended->failure != OK)
		return;
	for (struct bytes rest = ended->items; report_take_item(&rest, &item);)
		if (item.kind == REPORT_ACCESS)
			census_add_policy(census, &ended->peer, item.access.policy, item.access.stored_version);
		else if (item.kind == REPORT_CERTIFIED || item.kind == REPORT_UNCERTIFIED)
			add_sighting(census, &ended->peer, &item);
		else if (item.kind == REPORT_MEMBER && item.member.is_voter)
			census_add_voter(census, &ended->peer, &item.member.group, &item.member.peer, item.member.host);
	census_answer(census, &ended->peer, ended->certificate);
}

static void on_listed(void *self, const struct id *member, const struct id *peer)
{
	struct ca_inquiry *inquiry = self;

	inquiry->census.has_overflowed |= catalog_client_catalog(&inquiry->client)->told_full;
	census_add_listing(&inquiry->census, member, peer);
}

/* A silent host must not delay its own revocation, and neither must the nodes that only it lists. */
static msec shorten_timeout(const struct ca_inquiry *inquiry, msec timeout)
{
	const struct census *census = &inquiry->census;
	const struct survey_report *asked;
	msec longest = 0;

	for (size_t n = 0; longest < timeout && (asked = survey_at(inquiry->survey, n)) != NULL; n++) {
		if (asked->phase == SURVEY_IDLE)
			continue;
		enum census_state state = census_state(census, id_table_get(&census->nodes, &asked->peer), &census->known);
		if (state != CENSUS_ABSENT && state != CENSUS_REVOKED)
			return timeout;
		longest = msec_max(longest, state == CENSUS_ABSENT ? ROUND_MAX : REVOKED_ROUND_MAX);
	}
	return msec_min(longest, timeout);
}

static void ask(struct ca_inquiry *inquiry, const struct census_node *node)
{
	/* A version without reports has no access control either. A node that has left the catalog stays as it was. */
	if (!survey_want(inquiry->survey, &node->peer) && catalog_find(catalog_client_catalog(&inquiry->client), &node->peer))
		census_answer(&inquiry->census, &node->peer, NULL);
}

static void collect_answers(struct ca_inquiry *inquiry, msec timeout)
{
	const struct survey_report *ended;
	msec asked_at = now_of(inquiry);

	do {
		while ((ended = view_poll(&inquiry->client, inquiry->survey)) != NULL)
			add_report(&inquiry->census, ended);
		timeout = shorten_timeout(inquiry, timeout);
	} while (view_wait(&inquiry->client, inquiry->survey, asked_at + timeout));
	/* A hello may have brought a policy from a node that did not report. */
	census_add_policy(&inquiry->census, &(struct id){{0}}, access_encoded_policy(inquiry->access, 0), 0);
}

static void list_nodes(struct ca_inquiry *inquiry)
{
	const struct catalog *catalog = catalog_client_catalog(&inquiry->client);

	inquiry->census.has_overflowed |= catalog->told_full;
	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;
		struct census_node *node = census_list(&inquiry->census, &card->peer,
			bytes_of_text(card->host ? card->host : ""));

		node->has_replicas = card->groups.count > 0;
	}
}

/* Their certificates show whose catalog can be believed. */
static void ask_listers(struct ca_inquiry *inquiry)
{
	const struct census *census = &inquiry->census;

	TABLE_EACH (const struct census_node, node, &census->nodes)
		if (node->has_sent_catalog)
			ask(inquiry, node);
	collect_answers(inquiry, msec_min(inquiry->patience, REVOKED_ROUND_MAX));
}

static void ask_new_nodes(struct ca_inquiry *inquiry, bool includes_absent, msec timeout)
{
	const struct census *census = &inquiry->census;

	TABLE_EACH (struct census_node, node, &census->nodes) {
		if (!node->is_listed || node->has_answered || id_table_get(&inquiry->asked, &node->peer) ||
			(!includes_absent && census_state(census, node, &census->known) == CENSUS_ABSENT))
			continue;
		id_table_put(&inquiry->asked, &node->peer, node);
		ask(inquiry, node);
	}
	collect_answers(inquiry, timeout);
}

/* The first catalog may be that of the revoked host, so this adds that of a trusted node. It also refreshes addresses. */
static void consult_witness(struct ca_inquiry *inquiry, msec timeout)
{
	struct census *census = &inquiry->census;

	for (size_t i = 0, tries = 0; i < census->nodes.count && tries < WITNESS_TRIES; i++) {
		struct census_node *node = census->nodes.slot[i].value;

		if (!census_trusts(census, node))
			continue;
		tries++;
		if (catalog_client_merge_from(&inquiry->client, &node->peer, now_of(inquiry) + round_time(inquiry))) {
			list_nodes(inquiry);
			census_add_witness(census, node);
			ask_new_nodes(inquiry, false, timeout);
			return;
		}
	}
}

/* Only some nodes are asked at a time, so those that a trusted node lists come before those that may be invented. */
static void ask_all_nodes(struct ca_inquiry *inquiry, msec timeout)
{
	list_nodes(inquiry);
	ask_listers(inquiry);
	consult_witness(inquiry, timeout);
	ask_new_nodes(inquiry, true, timeout);
	if (!inquiry->census.witness)
		consult_witness(inquiry, round_time(inquiry));
}

static void prepare_access(struct ca_inquiry *inquiry, const struct census_goal *goal)
{
	struct buffer blank = {0};
	struct ca_directory ca;

	ca_directory_open(&ca, inquiry->path, inquiry->common);
	struct access_signer signer = {&crypto_ed25519, &ca.key};
	access_policy_sign(&(struct access_policy){.network = ca.policy.network}, &signer, &blank);
	key_random(&inquiry->key);
	inquiry->access = access_new_for_ca(&signer, &inquiry->key, buffer_bytes(&blank));
	access_observe(inquiry->access);
	census_init(&inquiry->census, &crypto_ed25519, &ca.policy, goal);
	buffer_fini(&blank);
	ca_directory_close(&ca);
}

static bool is_signalled(const struct ca_inquiry *inquiry)
{
	return inquiry->client.over > 128;
}

void inquiry_open(struct ca_inquiry *inquiry, const char *path, const struct common *common, const struct census_goal *goal)
{
	struct catalog_client *client = &inquiry->client;

	options_require_network(common);
	*inquiry = (struct ca_inquiry){.path = path, .common = common};
	inquiry->patience = common->has_timeout && common->timeout > 0 ? common->timeout : PATIENCE_DEFAULT;
	prepare_access(inquiry, goal);
	/* TRAFFIC_BULK selects QUIC even on this host. -W must not cancel the client before the policy is recorded. */
	*client = (struct catalog_client){.common = *common, .traffic = TRAFFIC_BULK, .is_silent = true};
	client->common.timeout = MSEC_NEVER;
	client->common.has_timeout = false;
	client->common.ignores_host_file = true;
	client->common.access = inquiry->access;
	catalog_client_open(client);
	node_watch_lists(client->node, (struct exchange_watcher){on_listed, inquiry});
	inquiry->survey = survey_new(client->node, PARTS);
	if (catalog_client_fetch_until(client,
		    msec_max(msec_after(now_of(inquiry), inquiry->patience), client->fetch.retry_until))) {
		catalog_client_merge_all(client);
		ask_all_nodes(inquiry, common->has_timeout ? inquiry->patience : ROUND_MAX);
	}
	if (is_signalled(inquiry))
		(void)inquiry_close(inquiry, EXIT_UNAVAILABLE);
}

int inquiry_close(struct ca_inquiry *inquiry, int status)
{
	survey_free(inquiry->survey);
	(void)catalog_client_close(&inquiry->client, status);
	census_fini(&inquiry->census);
	id_table_fini(&inquiry->asked);
	access_free(inquiry->access);
	buffer_fini(&inquiry->encoded_policy);
	memory_wipe(&inquiry->key, sizeof inquiry->key);
	return status;
}

void inquiry_decide(struct ca_inquiry *inquiry)
{
	struct census_decision decision;
	struct ca_directory ca;

	ca_directory_open(&ca, inquiry->path, inquiry->common);
	if (!id_equal(&ca.policy.ca, &inquiry->census.known.ca))
		fail(EXIT_CONFIG, "ca-directory", NULL, "'%s' was replaced by another CA while the command ran", ca.path);
	if (census_decide(&inquiry->census, &(struct access_signer){&crypto_ed25519, &ca.key}, &ca.records, &ca.policy,
		    &decision) != OK)
		fail(EXIT_CONFIG, "ca-directory", NULL,
			"a policy of '%s' has the highest possible version, so the CA key was misused; see 'Replace the CA' in "
			"mosaik-security(7)",
			ca.path);
	if (decision.has_new_records)
		ca_directory_save_records(&ca);
	if (decision.has_new_policy)
		ca_directory_save_policy(&ca);
	decision.has_conflict |= inquiry->decision.has_conflict;
	decision.has_taken_mode |= inquiry->decision.has_taken_mode;
	inquiry->decision = decision;
	inquiry->policy = ca.policy;
	buffer_assign(&inquiry->encoded_policy, buffer_bytes(&ca.encoded_policy));
	ca_directory_close(&ca);
}

/* Asks the nodes that may yet confirm the policy, and returns their number. */
static size_t ask_pending(struct ca_inquiry *inquiry)
{
	const struct census *census = &inquiry->census;
	size_t count = 0;

	TABLE_EACH (const struct census_node, node, &census->nodes) {
		enum census_state state = census_state(census, node, &inquiry->policy);

		if (node->is_listed && state != CENSUS_UNCERTIFIED && census_is_missing(census, state, &inquiry->policy)) {
			ask(inquiry, node);
			count++;
		}
	}
	return count;
}

static void pause_until(struct ca_inquiry *inquiry, msec until)
{
	do {
		catalog_client_drop_events(&inquiry->client);
	} while (now_of(inquiry) < until && catalog_client_wait(&inquiry->client, true, until));
}

static void deliver_to_admitted(struct ca_inquiry *inquiry)
{
	msec until = msec_after(now_of(inquiry), inquiry->patience);

	for (msec pause = PAUSE_MIN; inquiry->client.over == 0; pause = msec_min(2 * pause, PAUSE_MAX)) {
		(void)access_adopt(inquiry->access, buffer_bytes(&inquiry->encoded_policy));
		runtime_again(inquiry->client.runtime);
		pause_until(inquiry, now_of(inquiry) + pause);
		if (now_of(inquiry) >= until || ask_pending(inquiry) == 0)
			return;
		collect_answers(inquiry, msec_min(until - now_of(inquiry), ROUND_MAX));
		if (!census_is_complete(&inquiry->census, &inquiry->policy) && now_of(inquiry) < until)
			consult_witness(inquiry, round_time(inquiry));
		inquiry_decide(inquiry);
		if (census_is_complete(&inquiry->census, &inquiry->policy))
			return;
	}
}

/* An honest revoked node applies the policy too, and forwards it to nodes that we cannot reach. Its answer decides nothing. */
static size_t ask_revoked(struct ca_inquiry *inquiry)
{
	const struct census *census = &inquiry->census;
	size_t count = 0;

	TABLE_EACH (const struct census_node, node, &census->nodes)
		if (node->policy && node->policy->version < inquiry->policy.version &&
			census_state(census, node, &inquiry->policy) == CENSUS_REVOKED)
			count += survey_want(inquiry->survey, &node->peer);
	return count;
}

void inquiry_deliver(struct ca_inquiry *inquiry)
{
	deliver_to_admitted(inquiry);
	for (int round = 0; round < REVOKED_ROUNDS && inquiry->client.over == 0 && ask_revoked(inquiry) > 0; round++)
		collect_answers(inquiry, REVOKED_ROUND_MAX);
}

const char *inquiry_failure(const struct ca_inquiry *inquiry)
{
	const struct catalog_client *client = &inquiry->client;

	if (client->fetch.answers > 0)
		return NULL;
	static char text[160];
	snprintf(text, sizeof text, "the contacted node %s", error_text(client->fetch.failure));
	return client->found_no_peer ? "none was found; use -p HOST:PORT" : text;
}

void inquiry_label(const struct ca_inquiry *inquiry, const struct census_node *node, char out[INQUIRY_LABEL_SIZE])
{
	const struct census_sighting *seen = census_last_seen(&inquiry->census, node);
	const char *name = node->certificate ? node->certificate->name : seen && !node->has_answered ? seen->name : node->host;
	char peer[ID_SHORT_SIZE];

	id_format_short(&node->peer, peer);
	if (name)
		(void)snprintf(out, INQUIRY_LABEL_SIZE, "node %s of host '%s'", peer, name);
	else
		(void)snprintf(out, INQUIRY_LABEL_SIZE, "node %s", peer);
}

void inquiry_address(const struct census_sighting *sighting, char out[ADDRESS_TEXT_SIZE])
{
	char text[ADDRESS_TEXT_SIZE];

	address_format(&sighting->address, text);
	const char *start = text + (text[0] == '['), *end = strrchr(text, text[0] == '[' ? ']' : ':');
	(void)snprintf(out, ADDRESS_TEXT_SIZE, "%.*s", address_is_wildcard(&sighting->address) ? 0 : (int)(end - start), start);
}
