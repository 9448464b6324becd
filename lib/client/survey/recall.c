/* recall.c - see recall.h. */
#include "client/survey/recall.h"

#include <stdio.h>

#include "mesh/discovery/group_name.h"
#include "mesh/discovery/pool_note.h"
#include "node/known_stores.h"

void recall_want(struct survey *survey, const struct catalog *catalog)
{
	CATALOG_EACH (peer, catalog)
		if (known_is_permanent(&peer->entry->card))
			(void)survey_want(survey, &peer->entry->card.peer);
}

bool recall_has_store(const struct survey *survey, const struct catalog *catalog, const char *kind, const char *name)
{
	char listed[ENTRY_NAME_MAX + 1];
	const char *types;

	for (struct survey_cursor at = {.kind = REPORT_KNOWN_STORE}; survey_next(survey, &at);) {
		const struct report_known_store *known = &at.item.known;

		snprintf(listed, sizeof listed, "%.*s", (int)known->listed.size, (const char *)known->listed.data);
		if (group_name_matches(listed, kind, name, &types) && !pool_note_is_destroyed(catalog, &known->group))
			return true;
	}
	return false;
}
