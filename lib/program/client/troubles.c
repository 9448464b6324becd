/*
 * troubles.c - see troubles.h.
 */
#include "program/client/troubles.h"

#include <stdio.h>

#include "core/base/memory.h"
#include "program/client/view.h"

#define TIMEOUT 500        /* msec; a suspended node never responds */
#define SMALL_NETWORK 64   /* up to this many nodes, all are queried; above it, only bootstrap nodes */

void troubles_add(struct troubles *troubles, const struct network_view *view, const struct troubles_about *about)
{
	char id[ID_SHORT_SIZE], line[ENTRY_HOST_MAX + ENTRY_NAME_MAX + 4];

	for (struct survey_cursor at = {.kind = REPORT_TROUBLE}; survey_next(view->survey, &at);) {
		const struct overview_node *node = id_table_get(&view->overview.nodes, &at.from->peer);
		struct fault fault = fault_read(&at.item);
		struct bytes text = fault.text;

		if (about && !fault_is_about(&fault, bytes_of_text(about->kind), bytes_of_text(about->name)))
			continue;
		id_format_short(&at.from->peer, id);
		snprintf(line, sizeof line, "%s: %.*s", node && node->host[0] ? node->host : id, (int)text.size,
			(const char *)text.data);
		troubles->line = memory_grow(troubles->line, &troubles->capacity, troubles->count + 1, sizeof *troubles->line);
		troubles->line[troubles->count++] = memory_copy_text(line);
	}
}

void troubles_clear(struct troubles *troubles)
{
	for (size_t i = 0; i < troubles->count; i++)
		memory_free(troubles->line[i]);
	memory_free(troubles->line);
	*troubles = (struct troubles){.count = 0};
}

static bool is_queried(const struct catalog *catalog, const struct card *card, const struct troubles_about *about)
{
	struct id tag = id_hash(bytes_of_text("bootstrap"));

	if (about->group)
		return id_set_has(&card->groups, about->group);
	return catalog->live <= SMALL_NETWORK || id_set_has(&card->tags, &tag);
}

void troubles_ask(struct troubles *troubles, struct catalog_client *guest, const struct troubles_about *about)
{
	const struct catalog *catalog = catalog_client_catalog(guest);
	struct network_view view = view_open(guest, REPORT_OF_NODE);

	for (size_t i = 0; about->peer && i < about->count; i++)
		(void)survey_want(view.survey, &about->peer[i]);
	CATALOG_EACH (peer, catalog)
		if (is_queried(catalog, &peer->entry->card, about))
			(void)survey_want(view.survey, &peer->entry->card.peer);
	view_ask(&view, TIMEOUT);
	troubles_add(troubles, &view, about);
	view_close(&view);
}
