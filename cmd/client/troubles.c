/*
 * troubles.c - see troubles.h.
 */
#include "cmd/client/troubles.h"

#include <stdio.h>
#include <string.h>

#include "base/memory.h"
#include "cmd/client/survey.h"

#define TIMEOUT 500        /* msec; a suspended node never responds */
#define SMALL_NETWORK 64   /* up to this many nodes, all are queried; above it, only bootstrap nodes */

struct collecting {
	struct troubles *troubles;
	const struct catalog *catalog;
	char prefix[ENTRY_NAME_MAX + 16];    /* of the faults of this store: "map 'conf' " */
};

void troubles_add(struct troubles *troubles, const struct catalog *catalog, const struct id *peer, struct bytes text)
{
	const struct catalog_peer *known = catalog_find(catalog, peer);
	char node[ID_SHORT_SIZE], line[ENTRY_HOST_MAX + ENTRY_NAME_MAX + 4];

	id_format_short(peer, node);
	snprintf(line, sizeof line, "%s: %.*s", known && known->entry->card.host ? known->entry->card.host : node,
		(int)text.size, (const char *)text.data);
	troubles->line = memory_grow(troubles->line, &troubles->capacity, troubles->count + 1, sizeof *troubles->line);
	troubles->line[troubles->count++] = memory_copy_text(line);
}

void troubles_clear(struct troubles *troubles)
{
	for (size_t i = 0; i < troubles->count; i++)
		memory_free(troubles->line[i]);
	memory_free(troubles->line);
	*troubles = (struct troubles){.count = 0};
}

static void on_item(void *self, const struct id *peer, const struct report_item *item)
{
	const struct collecting *collecting = self;
	size_t size = strlen(collecting->prefix);

	if (item->kind == REPORT_TROUBLE && item->text.size > size && memcmp(item->text.data, collecting->prefix, size) == 0)
		troubles_add(collecting->troubles, collecting->catalog, peer, item->text);
}

static bool is_queried(const struct catalog *catalog, const struct card *card, const struct troubles_about *about)
{
	struct id tag = id_hash(bytes_of_text("bootstrap"));

	if (about->peer)
		return id_set_has(&card->groups, about->group);
	return catalog->live <= SMALL_NETWORK || id_set_has(&card->tags, &tag);
}

void troubles_ask(struct troubles *troubles, struct catalog_client *guest, const struct troubles_about *about)
{
	static const struct survey_ops ops = {.on_item = on_item};
	struct collecting collecting = {.troubles = troubles, .catalog = catalog_client_catalog(guest)};
	struct survey *survey = survey_new(guest, REPORT_OF_NODE, &ops, &collecting);
	const struct catalog_peer *peer;

	snprintf(collecting.prefix, sizeof collecting.prefix, "%s '%s' ", about->kind, about->name);
	for (size_t i = 0; about->peer && i < about->count; i++)
		(void)survey_want(survey, &about->peer[i]);
	for (size_t at = 0; (peer = catalog_next(collecting.catalog, &at)) != NULL;)
		if (is_queried(collecting.catalog, &peer->entry->card, about))
			(void)survey_want(survey, &peer->entry->card.peer);
	survey_ask(survey, TIMEOUT);
	survey_free(survey);
}
