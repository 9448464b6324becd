/* pool_bulletin.c - see pool_bulletin.h. */
#include "cmd/mosaik-bootstrap/pool_bulletin.h"

#include "core/base/memory.h"
#include "node/node_card.h"

struct parsed_card {
	struct version version;
	struct pool_reports reports;
	const struct pool_reports *result; /* NULL: the card has none */
};

static void forget(struct pool_bulletin *bulletin, struct id peer)
{
	struct parsed_card *parsed = id_table_remove(&bulletin->daemons, &peer);

	if (parsed)
		pool_reports_fini(&parsed->reports);
	memory_free(parsed);
}

static void publish_reports(struct pool_bulletin *bulletin, msec now, struct node *node, const struct pool_agent *agent)
{
	char text[POOL_NOTE_SIZE];
	size_t pages = 0;

	for (size_t at = 0; pool_reports_format(&agent->reports, &at, text); pages++) {
		const struct id id = pool_reports_note_id(&agent->self.peer, pages);

		node_note_set(node, now, &id, text);
	}
	for (size_t page = pages; page < bulletin->pages; page++) {
		const struct id id = pool_reports_note_id(&agent->self.peer, page);

		node_note_set(node, now, &id, NULL);
	}
	bulletin->pages = pages;
}

void pool_bulletin_publish(struct pool_bulletin *bulletin, msec now, struct node *node, const struct pool_agent *agent)
{
	char text[POOL_NOTE_SIZE];

	publish_reports(bulletin, now, node, agent);
	for (enum pool_remark remark = 0; remark < POOL_REMARKS; remark++) {
		const struct pool_fault_tally *tally = &agent->remark[remark];
		const struct id id = pool_remark_id(&agent->self.peer, remark);

		pool_remark_format(tally->count, tally->first.kind, tally->first.name, text);
		node_note_set(node, now, &id, tally->count > 0 ? text : NULL);
	}
	for (size_t i = bulletin->daemons.count; i-- > 0;)
		if (!catalog_find(node_catalog(node), &bulletin->daemons.slot[i].key))
			forget(bulletin, bulletin->daemons.slot[i].key);
}

const struct pool_reports *pool_bulletin_read(struct pool_bulletin *bulletin, const struct card *card)
{
	struct parsed_card *parsed = id_table_get(&bulletin->daemons, &card->peer);

	if (parsed && version_compare(&parsed->version, &card->version) == 0)
		return parsed->result;
	forget(bulletin, card->peer);
	parsed = memory_new(sizeof *parsed);
	parsed->version = card->version;
	parsed->result = pool_reports_read(card, &parsed->reports) ? &parsed->reports : NULL;
	id_table_put(&bulletin->daemons, &card->peer, parsed);
	return parsed->result;
}

void pool_bulletin_fini(struct pool_bulletin *bulletin)
{
	while (bulletin->daemons.count > 0)
		forget(bulletin, bulletin->daemons.slot[0].key);
	id_table_fini(&bulletin->daemons);
}
