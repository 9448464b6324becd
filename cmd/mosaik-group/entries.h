/*
 * entries.h - prints the committed log on stdout: one record per entry, or with -j {"index", "term", "data"}.
 */
#ifndef GROUP_ENTRIES_H
#define GROUP_ENTRIES_H

#include "core/base/error.h"
#include "program/formats/framing.h"
#include "consensus/state/log_origins.h"

struct log_place {
	uint64_t index;                /* counts users' commands, from 1 on */
	uint64_t term;
	const struct log_origin *origin; /* printed before the data; NULL: not wanted */
};

/* Appends an entry's JSON line. name: of the member that holds the data. */
void entries_json(const struct log_place *place, const char *name, struct bytes data, struct buffer *out);
/* ERROR_BAD_TEXT: this framing cannot hold the data (a NUL inside, framing null). */
MUST_CHECK enum error entries_put(struct output *output, enum framing framing, const struct log_place *place, struct bytes data);

#endif
