/*
 * group_names.c - see group_names.h.
 */
#include "node/group_names.h"

#include <string.h>

struct group_names group_names_in(const struct catalog *catalog, const struct id *group, const char *name)
{
	struct group_names names = {0};

	CATALOG_EACH (peer, catalog) {
		const struct card *card = &peer->entry->card;
		const char *listed;

		if (id_equal(&card->peer, &catalog->self) || !id_set_has(&card->groups, group))
			continue;
		listed = card_name(card, group);
		if (!listed || strcmp(listed, name) == 0) {
			names.has_ours = true;
		} else if (!names.other_peer || card->version.start < names.other_peer->version.start) {
			names.other = listed;
			names.other_peer = card;
		}
	}
	return names;
}
