/*
 * group_name.c - see group_name.h.
 */
#include "program/options/group_name.h"

#include <string.h>

#include "program/options/options.h"

#define NAME_MAX_BYTES 128

bool group_name_says(const char *listed, const char *text)
{
	size_t size = strlen(text);

	if (size == 0)
		return false;
	return (strncmp(listed, text, size) == 0 && (listed[size] == '\0' || listed[size] == ' ')) ||
		bytes_equal(group_name_read(listed).name, bytes_of_text(text));
}

const char *group_name_in(const struct card *card, const char *text)
{
	struct id id;
	bool is_id = id_from_text(text, &id) == OK;

	for (size_t i = 0; i < card->groups.count; i++) {
		const char *listed = card_name(card, &card->groups.id[i]);

		if ((is_id && id_equal(&card->groups.id[i], &id)) || (listed && group_name_says(listed, text)))
			return listed ? listed : "";
	}
	return NULL;
}

void group_name_check(const char *kind, const char *name)
{
	size_t size = strlen(name);

	if (size == 0 || size > NAME_MAX_BYTES)
		usage_error("the name of a %s must have 1 to %d bytes", kind, NAME_MAX_BYTES);
	if (!bytes_are_utf8(bytes_of_text(name)))
		usage_error("the name of a %s is not UTF-8", kind);
	if (strchr(name, ' ') || !card_is_name(bytes_of_text(name)))
		usage_error("the name of a %s must not contain spaces or control characters", kind);
}
