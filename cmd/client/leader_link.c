/*
 * leader_link.c - see leader_link.h.
 */
#include "cmd/client/leader_link.h"
#include "cmd/options/rules.h"

#include "base/memory.h"
#include "client/older_status.h"

#define TIMEOUT 1500 /* msec for one member */

/* Returns the link's result or its end. Facts of other links are dropped. The caller drops out->message. */
static enum error await_result(struct catalog_client *client, const struct client *link, struct client_fact *out)
{
	msec until = catalog_client_now(client) + TIMEOUT;
	enum catalog_client_event event;
	struct node_fact fact;

	do {
		while ((event = catalog_client_next(client, &fact)) != CATALOG_CLIENT_NONE) {
			if (event != CATALOG_CLIENT_FACT)
				continue;
			if (fact.kind == NODE_CLIENT && fact.client == link &&
				(fact.client_fact.kind == CLIENT_RESULT || fact.client_fact.kind == CLIENT_DOWN)) {
				*out = fact.client_fact;
				return out->kind == CLIENT_DOWN && out->reason == OK ? ERROR_NO_ANSWER : out->reason;
			}
			blob_drop(fact.client_fact.message);
			blob_drop(fact.report.message);
		}
	} while (catalog_client_now(client) < until && catalog_client_wait(client, true, until));
	return ERROR_NO_ANSWER;
}

static enum error ask_once(struct leader_search *search, const struct leader_link *link, const struct id *peer,
	struct client_request request, struct client_fact *out)
{
	struct catalog_client *client = search->client;
	struct client_options options = {.group = link->group,
		.key = link->key[link->key_at],
		.target = link->target,
		.policy = ticket_refusal_is_unprotected(&search->refusal) ? NULL : rule_policy(&client->common)};
	struct client *member = node_client(client->node, catalog_client_now(client), &options, &(struct dial){.peer = *peer});
	enum error error;

	memory_wipe(&options, sizeof options);
	*out = (struct client_fact){.message = NULL};
	request.ticket = 1;
	error = node_client_ask(client->node, member, &request);
	if (error == OK)
		error = await_result(client, member, out);
	if (error != OK) /* a write that was never sent fails with another reason than its link */
		search->refusal = *client_refusal(member);
	node_client_free(client->node, member);
	(void)id_table_remove(&search->silent, peer);
	if (error == ERROR_NO_ANSWER)
		id_table_put(&search->silent, peer, search);
	return error;
}

/* Judges the tickets in the peer's catalog entry. Sets search->refusal if they fail. */
static bool is_entry_refused(struct leader_search *search, const struct id *peer)
{
	const struct catalog *catalog = catalog_client_catalog(search->client);
	const struct catalog_peer *listed = catalog_find(catalog, peer);
	const struct ticket_policy *policy = rule_policy(&search->client->common);
	msec wall = catalog_wall(catalog, catalog_client_now(search->client));
	struct admission admission = {0};
	bool is_refused;

	if (listed)
		ticket_set_assign(&admission.tickets, listed->entry->card.ticket, listed->entry->card.ticket_count);
	is_refused = admission_review(&admission, policy, peer, wall) == ADMISSION_REFUSED;
	if (is_refused)
		admission_words(&admission, policy, "the member's", search->refusal.words);
	admission_fini(&admission);
	return is_refused;
}

/* A host also votes in groups without rules, such as the lock group. These requests carry no data, so they may go there. */
static enum error ask(struct leader_search *search, const struct leader_link *link, const struct id *peer,
	struct client_request request, struct client_fact *out)
{
	enum error error;

	search->refusal = (struct client_refusal){.is_of_client = false};
	error = ask_once(search, link, peer, request, out);
	if (!ticket_refusal_is_unprotected(&search->refusal) || is_entry_refused(search, peer))
		return error;
	error = ask_once(search, link, peer, request, out);
	if (error != ERROR_BOND_NOT_ALLOWED)
		search->refusal = (struct client_refusal){.is_of_client = false};
	return error;
}

/* Returns OK only if this member is the leader. ERROR_NO_ANSWER: it sent no status, for example because it has crashed. */
static enum error ask_status(struct leader_search *search, struct leader_link *link, struct id peer)
{
	const struct catalog *catalog = catalog_client_catalog(search->client);
	const struct client_request request = {
		.kind = catalog_skills(catalog, &peer) & SKILL_HEALTH ? REQUEST_HEALTH : REQUEST_STATUS};
	struct client_fact answer = {.message = NULL};
	struct client_status status;
	enum error error = ERROR_BOND_PROOF;

	for (size_t i = 0; i < link->key_count && error == ERROR_BOND_PROOF; i++) {
		error = ask(search, link, &peer, request, &answer);
		if (error == ERROR_BOND_PROOF)
			link->key_at = (link->key_at + 1) % link->key_count;
	}
	if (error == OK)
		error = client_status_decode(answer.bytes, &status);
	blob_drop(answer.message);
	if (error == ERROR_BOND_PROOF || error == ERROR_BOND_NOT_ALLOWED || error == ERROR_NO_PERMISSION)
		return error;
	if (error != OK)
		return ERROR_NO_ANSWER;
	older_status_correct(catalog, &status);
	client_status_fini(&link->status);
	link->status = status;
	return status.status.role == RAFT_IS_LEADER && status.status.online ? OK : ERROR_NOT_LEADER;
}

/* Picks the last known leader, or else any listed member. A silent peer is picked only if no other member is listed. */
static bool pick(const struct leader_search *search, const struct leader_link *link, const struct id_table *tried,
	struct id *out)
{
	const struct catalog *catalog = catalog_client_catalog(search->client);
	const struct catalog_peer *peer;
	unsigned best = 0;

	for (size_t at = 0; (peer = catalog_next(catalog, &at)) != NULL;) {
		const struct card *card = &peer->entry->card;
		bool leads = id_equal(&card->peer, &link->status.status.leader);
		unsigned rank = id_table_get(&search->silent, &card->peer) ? 1 : leads ? 3 : 2;

		if (rank == 1 && !leads && link->status.member_count > 0)
			continue;
		if (rank > best && id_set_has(&card->groups, &link->group) && !id_table_get(tried, &card->peer)) {
			best = rank;
			*out = card->peer;
		}
	}
	return best > 0;
}

enum error leader_link_status(struct leader_search *search, struct leader_link *link)
{
	struct id_table tried = {0};
	enum error error = ERROR_NOT_LEADER;
	bool is_refused = false, is_other = false, is_denied = false;
	struct id peer;

	link->refusal = (struct client_refusal){.is_of_client = false};
	while (error == ERROR_NOT_LEADER && search->client->over == 0 && pick(search, link, &tried, &peer)) {
		id_table_put(&tried, &peer, link);
		error = ask_status(search, link, peer);
		is_other |= error == ERROR_NOT_LEADER;
		if (error == ERROR_BOND_NOT_ALLOWED && (search->refusal.is_of_client || !is_refused)) {
			link->refusal = search->refusal;
			is_refused = true;
		}
		if (error == ERROR_NO_PERMISSION && !is_refused)
			link->refusal.is_of_client |= search->refusal.is_of_client;
		is_denied |= error == ERROR_NO_PERMISSION;
		if (error == ERROR_BOND_NOT_ALLOWED || error == ERROR_NO_ANSWER || error == ERROR_NO_PERMISSION)
			error = ERROR_NOT_LEADER;
	}
	id_table_fini(&tried);
	if (error == ERROR_NOT_LEADER && is_denied && !is_refused && !is_other)
		return ERROR_NO_PERMISSION;
	return error == ERROR_NOT_LEADER && is_refused && !is_other ? ERROR_BOND_NOT_ALLOWED : error;
}

enum error leader_link_send(struct leader_search *search, const struct leader_link *link, struct client_request request)
{
	struct client_fact answer;
	enum error error = ask(search, link, &link->status.peer, request, &answer);

	blob_drop(answer.message);
	return error;
}

bool leader_link_is_barred(struct leader_search *search, const struct leader_link *link, const struct id *peer)
{
	struct client_fact answer;
	enum error error = ask(search, link, peer, (struct client_request){.kind = REQUEST_STATUS}, &answer);

	blob_drop(answer.message);
	return error == ERROR_NO_PERMISSION && !search->refusal.is_of_client;
}

void leader_link_fini(struct leader_link *link)
{
	client_status_fini(&link->status);
}
