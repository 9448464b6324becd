/*
 * group_client_direct.c - connects to TARGET_LEADER or TARGET_PEER; see group_client.h.
 */
#include "client/group/group_client_internal.h"

/* Picks the last known leader, or else any listed member. A silent peer is picked only if no other member is listed. */
static bool pick(struct group_client *client)
{
	const struct group_client_options *options = &client->options;
	unsigned best = 0;

	CATALOG_EACH (peer, node_catalog(client->node)) {
		const struct card *card = &peer->entry->card;
		bool leads = id_equal(&card->peer, &options->status->status.leader);
		unsigned rank = options->silent && id_table_get(options->silent, &card->peer) ? 1 : leads ? 3 : 2;

		if (rank == 1 && !leads && options->status->member_count > 0)
			continue;
		if (rank > best && id_set_has(&card->groups, &options->group) && !id_table_get(&client->tried, &card->peer)) {
			best = rank;
			client->member = card->peer;
		}
	}
	return best > 0;
}

static void dial(struct group_client *client, msec now, const struct ticket_policy *policy)
{
	const struct client_request health = {.kind = REQUEST_HEALTH};

	group_client_disconnect(client);
	client->policy = policy;
	client->link = group_client_open(client, now, &client->options.group, &client->member);
	client->state = MEMBER_DIALLING;
	client->check_at = msec_after(now, client->options.wait);
	if (client->options.target == TARGET_LEADER)
		group_client_ask(client, client->link, health);
}

static void fail(struct group_client *client, enum error reason)
{
	group_client_disconnect(client);
	client->state = MEMBER_FAILED;
	client->action = client->ending = GROUP_CLIENT_NO_MEMBER;
	client->failure = reason;
}

void group_client_direct_search(struct group_client *client, msec now)
{
	if (client->options.target == TARGET_PEER || pick(client))
		dial(client, now, client->options.policy);
	else if (client->leader == LEADER_MISSING || (!client->is_refused && client->denial == OK))
		fail(client, ERROR_NOT_LEADER);
	else
		fail(client, client->is_refused ? ERROR_BOND_NOT_ALLOWED : client->denial);
}

/* Judges the tickets in the member's catalog entry. Sets the words of *refusal if they fail. */
static bool is_entry_refused(const struct group_client *client, msec now, struct client_refusal *refusal)
{
	const struct catalog *catalog = node_catalog(client->node);
	const struct catalog_peer *listed = catalog_find(catalog, &client->member);
	struct admission admission = {0};
	bool is_refused;

	if (listed)
		ticket_set_assign(&admission.tickets, listed->entry->card.ticket, listed->entry->card.ticket_count);
	is_refused = admission_review(&admission, client->policy, &client->member, catalog_wall(catalog, now)) ==
		ADMISSION_REFUSED;
	if (is_refused)
		admission_words(&admission, client->policy, "the member's", refusal->words);
	admission_fini(&admission);
	return is_refused;
}

void group_client_direct_on_failure(struct group_client *client, msec now, enum error reason)
{
	struct client_refusal refusal = *client_refusal(client->link);
	bool is_final = client->options.target == TARGET_PEER || client->state == MEMBER_CONNECTED ||
		reason == ERROR_BOND_PROOF;

	/* A host also votes in groups without rules, such as the lock group. */
	if (client->policy && ticket_refusal_is_unprotected(&refusal) && !is_entry_refused(client, now, &refusal)) {
		dial(client, now, NULL);
		return;
	}
	if (reason == ERROR_NO_ANSWER && client->options.silent)
		id_table_put(client->options.silent, &client->member, client->options.silent);
	if (reason == ERROR_BOND_NOT_ALLOWED && (refusal.is_of_client || !client->is_refused)) {
		client->refusal = refusal;
		client->is_refused = true;
	} else if (reason == ERROR_NO_PERMISSION) {
		client->refusal.is_of_client |= refusal.is_of_client && !client->is_refused;
		client->denial = reason;
	}
	id_table_put(&client->tried, &client->member, client);
	if (is_final)
		fail(client, reason);
	else
		group_client_direct_search(client, now);
}

/* Returns OK only if the member is the wanted leader. */
static enum error on_status(struct group_client *client, struct bytes bytes)
{
	const struct group_client_options *options = &client->options;
	struct client_status answer;

	if (client_status_decode(bytes, &answer) != OK)
		return ERROR_MALFORMED;
	client_status_fini(options->status);
	*options->status = answer;
	if (answer.status.role == RAFT_IS_LEADER && answer.status.online &&
		(!options->history || id_equal(&answer.status.lineage, options->history)))
		return OK;
	client->leader = LEADER_MISSING;
	return ERROR_NOT_LEADER;
}

bool group_client_direct_on_fact(struct group_client *client, msec now, struct client_fact *fact)
{
	enum error error = fact->reason;

	if (client->options.silent)
		(void)id_table_remove(client->options.silent, &client->member);
	if (client->state == MEMBER_CONNECTED && fact->kind != CLIENT_DOWN) {
		client->in_flight -= fact->kind == CLIENT_RESULT;
		return true;
	}
	if (client->options.target == TARGET_LEADER && error == OK) {
		if (fact->kind != CLIENT_RESULT)
			return false;
		error = on_status(client, fact->bytes);
	}
	if (error != OK) {
		group_client_direct_on_failure(client, now, error);
		return false;
	}
	client->state = MEMBER_CONNECTED;
	client->check_at = MSEC_NEVER;
	fact->kind = CLIENT_UP;
	return true;
}
