/*
 * filter.c - see filter.h.
 */
#include "cmd/mosaik-catalog/filter.h"

#include "program/options/group_name.h"

static bool set_matches(const struct id_set *set, const char *wanted)
{
	struct id id;

	return !wanted || (id_from_text(wanted, &id) == OK && id_set_has(set, &id));
}

bool filter_matches(const struct catalog_settings *settings, const struct card *card)
{
	for (size_t i = 0; i < settings->tags.count; i++)
		if (!set_matches(&card->tags, settings->tags.text[i]))
			return false;
	return set_matches(&card->streams, settings->stream) && (!settings->group || group_name_in(card, settings->group));
}
