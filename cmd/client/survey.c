/*
 * survey.c - see survey.h.
 *
 *      WANTED ---> OPEN (at most IN_FLIGHT_MAX; an existing link is reused) ---> on_item ... on_end ---> IDLE
 *                                                                           \-> failed or timed out: dropped
 */
#include "cmd/client/survey.h"

#include "base/check.h"
#include "base/memory.h"

#define IN_FLIGHT_MAX 64             /* peers; each costs a handshake */

enum asked_state { ASKED_IDLE, ASKED_WANTED, ASKED_OPEN };

struct asked_peer {
	enum asked_state state;
	link_id link;                /* 0: none */
	const struct host_certificate *certificate;
};

struct survey {
	struct catalog_client *guest;
	uint64_t parts;
	const struct survey_ops *ops;
	void *self;
	struct id_table peers;       /* struct asked_peer */
	size_t wanted, open;
};

struct survey *survey_new(struct catalog_client *guest, uint64_t parts, const struct survey_ops *ops, void *self)
{
	struct survey *survey = memory_new(sizeof *survey);

	*survey = (struct survey){.guest = guest, .parts = parts, .ops = ops, .self = self};
	return survey;
}

void survey_free(struct survey *survey)
{
	for (size_t i = 0; i < survey->peers.count; i++) {
		struct asked_peer *asked = survey->peers.slot[i].value;

		node_report_end(survey->guest->node, asked->link);
		memory_free(asked);
	}
	id_table_fini(&survey->peers);
	memory_free(survey);
}

bool survey_want(struct survey *survey, const struct id *peer)
{
	struct asked_peer *asked = id_table_get(&survey->peers, peer);

	if ((catalog_skills(catalog_client_catalog(survey->guest), peer) & SKILL_REPORTING) == 0)
		return false;
	if (!asked) {
		asked = memory_new(sizeof *asked);
		id_table_put(&survey->peers, peer, asked);
	}
	survey->wanted += asked->state == ASKED_IDLE;
	asked->state = ASKED_WANTED;
	return true;
}

void survey_want_all(struct survey *survey)
{
	const struct catalog_peer *peer;
	size_t at = 0;

	while ((peer = catalog_next(catalog_client_catalog(survey->guest), &at)) != NULL)
		(void)survey_want(survey, &peer->entry->card.peer);
}

static void ask_more(struct survey *survey)
{
	struct node *node = survey->guest->node;

	for (size_t i = 0; i < survey->peers.count && survey->wanted > 0 && survey->open < IN_FLIGHT_MAX; i++) {
		struct asked_peer *asked = survey->peers.slot[i].value;

		if (asked->state != ASKED_WANTED)
			continue;
		asked->link = node_report_ask(node, &survey->peers.slot[i].key, asked->link, survey->parts);
		asked->state = ASKED_OPEN;
		survey->wanted--;
		survey->open++;
	}
}

static void drop_peer(struct survey *survey, const struct id *peer, struct asked_peer *asked)
{
	survey->wanted -= asked->state == ASKED_WANTED;
	survey->open -= asked->state == ASKED_OPEN;
	node_report_end(survey->guest->node, asked->link);
	memory_free(id_table_remove(&survey->peers, peer));
}

static void on_report(struct survey *survey, const struct report_fact *fact)
{
	struct asked_peer *asked = id_table_get(&survey->peers, &fact->peer);
	struct report_message message;
	struct report_item item;

	if (!asked || asked->link != fact->link)
		return;
	if (fact->reason != OK && survey->ops->on_failure)
		survey->ops->on_failure(survey->self, &fact->peer, fact->reason);
	if (fact->reason != OK || report_decode(blob_bytes(fact->message), &message) != OK) {
		drop_peer(survey, &fact->peer, asked);
		return;
	}
	asked->certificate = fact->certificate;
	while (report_next_item(&message, &item))
		survey->ops->on_item(survey->self, &fact->peer, &item);
	if (message.rest == REPORT_MORE || asked->state != ASKED_OPEN)
		return;
	asked->state = ASKED_IDLE;
	survey->open--;
	if (survey->ops->on_end)
		survey->ops->on_end(survey->self, &fact->peer, message.rest == REPORT_COMPLETE);
}

static void drop_pending(struct survey *survey)
{
	for (size_t i = survey->peers.count; i-- > 0;) {
		struct id peer = survey->peers.slot[i].key;
		struct asked_peer *asked = survey->peers.slot[i].value;

		if (asked->state != ASKED_IDLE)
			drop_peer(survey, &peer, asked);
	}
}

static msec wait_deadline(const struct survey *survey, msec until)
{
	msec latest = survey->ops->deadline_for ? 0 : until;

	for (size_t i = 0; i < survey->peers.count && latest < until; i++) {
		const struct asked_peer *asked = survey->peers.slot[i].value;

		if (asked->state != ASKED_IDLE)
			latest = msec_max(latest, survey->ops->deadline_for(survey->self, &survey->peers.slot[i].key));
	}
	return msec_min(latest, until);
}

void survey_ask(struct survey *survey, msec timeout)
{
	msec until = catalog_client_now(survey->guest) + timeout;
	struct node_fact fact;
	enum catalog_client_event news;

	do {
		while ((news = catalog_client_next(survey->guest, &fact)) != CATALOG_CLIENT_NONE) {
			if (news != CATALOG_CLIENT_FACT)
				continue;
			if (fact.kind == NODE_REPORT)
				on_report(survey, &fact.report);
			blob_drop(fact.report.message);
			blob_drop(fact.client_fact.message);     /* from a link that the caller no longer needs */
		}
		ask_more(survey);
		until = wait_deadline(survey, until);
	} while (survey->open > 0 && catalog_client_now(survey->guest) < until &&
		catalog_client_wait(survey->guest, true, until));
	drop_pending(survey);
}

const struct host_certificate *survey_certificate(const struct survey *survey, const struct id *peer)
{
	const struct asked_peer *asked = id_table_get(&survey->peers, peer);

	return asked ? asked->certificate : NULL;
}
