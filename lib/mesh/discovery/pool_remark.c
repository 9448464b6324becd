/* pool_remark.c - see pool_remark.h. */
#include "mesh/discovery/pool_remark.h"

#include <stdio.h>

#include "core/base/text.h"

struct id pool_remark_id(const struct id *peer, enum pool_remark remark)
{
	char subject[sizeof "pool remark 4294967295"];

	snprintf(subject, sizeof subject, "pool remark %u", (unsigned)remark);
	return pool_note_id(peer, subject);
}

void pool_remark_format(size_t count, const char *kind, const char *name, char out[POOL_NOTE_SIZE])
{
	snprintf(out, POOL_NOTE_SIZE, "%zu %s %s", count, kind, name);
}

bool pool_remark_read(const struct card *card, enum pool_remark remark, struct pool_remark_note *out)
{
	const struct id id = pool_remark_id(&card->peer, remark);
	const char *text = card_name(card, &id);
	struct bytes rest = bytes_of_text(text ? text : ""), number = text_take(&rest, " "), kind = text_take(&rest, " ");
	uint64_t count = 0;

	if (!text_number(number, UINT32_MAX, &count) || count == 0 || kind.size >= sizeof out->kind || rest.size == 0 ||
		rest.size >= sizeof out->name)
		return false;
	*out = (struct pool_remark_note){.count = count};
	(void)bytes_move_to(&kind, (uint8_t *)out->kind);
	(void)bytes_move_to(&rest, (uint8_t *)out->name);
	return true;
}
