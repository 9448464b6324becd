/*
 * survey.c - see survey.h. Items are kept encoded, so a report takes no more memory than its messages did.
 */
#include "client/survey/survey.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"

#define KEPT_SIZE_MAX (REPORT_SIZE_MAX + FRAME_REPORT_MAX) /* bytes; a correct peer truncates its report earlier */

struct surveyed_peer {
	struct survey_report report;
	link_id link;           /* 0: none */
	struct buffer items;    /* of `report` */
	struct buffer arriving; /* the items of an unfinished answer */
};

struct survey {
	struct node *node;
	uint64_t parts;
	struct id_table peers; /* struct surveyed_peer */
	size_t wanted, asked;  /* peers in these phases */
};

/* Replaces the peer's report with the items that have arrived. */
static void end_request(struct survey *survey, struct surveyed_peer *peer, enum survey_answer answer)
{
	ASSERT(peer->report.phase != SURVEY_IDLE);
	survey->wanted -= peer->report.phase == SURVEY_WANTED;
	survey->asked -= peer->report.phase == SURVEY_ASKED;
	buffer_fini(&peer->items);
	*peer = (struct surveyed_peer){.link = peer->link,
		.items = peer->arriving,
		.report = {.peer = peer->report.peer, .answer = answer, .items = buffer_bytes(&peer->arriving)}};
}

static void fail_link(struct survey *survey, struct surveyed_peer *peer, enum error reason)
{
	node_report_end(survey->node, peer->link);
	peer->link = 0;
	buffer_fini(&peer->arriving);
	if (peer->report.phase != SURVEY_IDLE)
		end_request(survey, peer, SURVEY_SILENT);
	peer->report.failure = reason;
}

static enum error receive(struct survey *survey, msec now, struct surveyed_peer *peer, const struct report_fact *fact)
{
	struct report_message message;
	struct report_item item;

	if (peer->report.phase != SURVEY_ASKED || report_decode(blob_bytes(fact->message), &message) != OK)
		return ERROR_MALFORMED;
	while (report_next_item(&message, &item))
		report_put_item(&peer->arriving, &item);
	if (peer->arriving.size > KEPT_SIZE_MAX)
		return ERROR_MALFORMED;
	if (message.rest != REPORT_MORE) {
		end_request(survey, peer, message.rest == REPORT_COMPLETE ? SURVEY_COMPLETE : SURVEY_TRUNCATED);
		peer->report.answered_at = now;
		peer->report.certificate = fact->certificate;
	}
	return OK;
}

struct survey *survey_new(struct node *node, uint64_t parts)
{
	return memory_copy(&(struct survey){.node = node, .parts = parts}, sizeof(struct survey));
}

void survey_free(struct survey *survey)
{
	if (!survey)
		return;
	survey_expire(survey);
	survey_drop_idle(survey);
	id_table_fini(&survey->peers);
	memory_free(survey);
}

bool survey_want(struct survey *survey, const struct id *peer)
{
	struct surveyed_peer *known = id_table_get(&survey->peers, peer);

	if ((catalog_skills(node_catalog(survey->node), peer) & SKILL_REPORTING) == 0)
		return false;
	if (!known) {
		known = memory_new(sizeof *known);
		known->report.peer = *peer;
		id_table_put(&survey->peers, peer, known);
	}
	if (known->report.phase == SURVEY_IDLE) {
		known->report.phase = SURVEY_WANTED;
		survey->wanted++;
	}
	return true;
}

void survey_want_replicas(struct survey *survey, const struct id *group)
{
	CATALOG_EACH (peer, node_catalog(survey->node))
		if (id_set_has(&peer->entry->card.groups, group))
			(void)survey_want(survey, &peer->entry->card.peer);
}

void survey_want_producers(struct survey *survey, const char *host)
{
	CATALOG_EACH (peer, node_catalog(survey->node)) {
		const struct card *card = &peer->entry->card;

		if (card->streams.count > 0 && card->host && strcmp(card->host, host) == 0 &&
			!id_equal(&card->peer, &node_catalog(survey->node)->self))
			(void)survey_want(survey, &card->peer);
	}
}

void survey_dismiss(struct survey *survey, const struct id *peer, const struct report_dismissal *dismissal)
{
	const struct surveyed_peer *known = id_table_get(&survey->peers, peer);

	if (known && known->link != 0 && known->report.answer != SURVEY_SILENT)
		node_report_dismiss(survey->node, known->link, dismissal);
}

void survey_drop_idle(struct survey *survey)
{
	for (size_t i = survey->peers.count; i-- > 0;) {
		struct surveyed_peer *peer = survey->peers.slot[i].value;

		if (peer->report.phase != SURVEY_IDLE)
			continue;
		node_report_end(survey->node, peer->link);
		buffer_fini(&peer->items);
		memory_free(id_table_remove(&survey->peers, &peer->report.peer));
	}
}

size_t survey_send(struct survey *survey, size_t in_flight_max)
{
	for (size_t i = 0; i < survey->peers.count && survey->wanted > 0 && survey->asked < in_flight_max; i++) {
		struct surveyed_peer *peer = survey->peers.slot[i].value;

		if (peer->report.phase != SURVEY_WANTED)
			continue;
		peer->link = node_report_ask(survey->node, &peer->report.peer, peer->link, survey->parts);
		peer->report.phase = SURVEY_ASKED;
		survey->wanted--;
		survey->asked++;
	}
	return survey->asked;
}

const struct survey_report *survey_on_fact(struct survey *survey, msec now, const struct node_fact *fact)
{
	struct surveyed_peer *peer = fact->kind == NODE_REPORT ? id_table_get(&survey->peers, &fact->report.peer) : NULL;
	enum error error;

	if (!peer || peer->link != fact->report.link)
		return NULL;
	error = fact->report.reason != OK ? fact->report.reason : receive(survey, now, peer, &fact->report);
	if (error != OK)
		fail_link(survey, peer, error);
	blob_drop(fact->report.message);
	return &peer->report;
}

void survey_expire(struct survey *survey)
{
	for (size_t i = 0; i < survey->peers.count; i++)
		if (survey_at(survey, i)->phase != SURVEY_IDLE)
			fail_link(survey, survey->peers.slot[i].value, ERROR_NO_ANSWER);
	ASSERT(survey->wanted == 0 && survey->asked == 0);
}

const struct survey_report *survey_find(const struct survey *survey, const struct id *peer)
{
	const struct surveyed_peer *known = id_table_get(&survey->peers, peer);

	return known ? &known->report : NULL;
}

const struct survey_report *survey_at(const struct survey *survey, size_t n)
{
	return n < survey->peers.count ? &((const struct surveyed_peer *)survey->peers.slot[n].value)->report : NULL;
}

bool survey_has_answer(const struct survey *survey, const struct id *peer)
{
	const struct survey_report *report = survey_find(survey, peer);

	return report && report->answer != SURVEY_SILENT;
}

size_t survey_count(const struct survey *survey, enum survey_answer answer)
{
	size_t count = 0;

	for (size_t i = 0; i < survey->peers.count; i++)
		count += survey_at(survey, i)->answer == answer;
	return count;
}

bool survey_next(const struct survey *survey, struct survey_cursor *at)
{
	for (;;) {
		while (report_take_item(&at->rest, &at->item))
			if (at->kind == 0 || at->item.kind == at->kind)
				return true;
		at->from = survey_at(survey, at->next_report++);
		if (!at->from)
			return false;
		at->rest = at->from->items;
	}
}
