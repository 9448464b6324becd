/*
 * peer_name.c - see peer_name.h.
 */
#include "client/survey/peer_name.h"

#include <string.h>
#include <strings.h>

static bool is_host(const struct peer_name *name, const char *host)
{
	return host && *host != '\0' && strcmp(host, name->text) == 0;
}

void peer_name_offer(struct peer_name *name, const char *host)
{
	name->is_host |= is_host(name, host);
}

bool peer_name_matches(const struct peer_name *name, const struct id *peer, const char *host)
{
	char id[ID_TEXT_SIZE];

	if (name->is_host)
		return is_host(name, host);
	id_format(peer, id);
	return strncasecmp(id, name->text, strlen(name->text)) == 0;
}

struct peer_name peer_name_in(const struct catalog *catalog, const char *text)
{
	struct peer_name name = {.text = text};

	CATALOG_EACH (peer, catalog)
		peer_name_offer(&name, peer->entry->card.host);
	return name;
}
