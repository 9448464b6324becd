/*
 * consumers.h - who reads a stream. The catalog lists only producers, so every node is asked what it consumes.
 */
#ifndef CATALOG_READERS_H
#define CATALOG_READERS_H

#include "cmd/client/survey.h"

struct stream_reader {
	struct id stream;
	struct id peer;
	bool has_channel;            /* a producer is there: the item says of which, and how it goes */
	struct report_item channel;
};

struct readers {
	struct stream_reader *reader;       /* by stream, peer and producer */
	size_t count, capacity;
	struct id stream;            /* only this one; zero: all */
	struct survey *survey;
};

/* stream: NULL: all. The guest has an answer already. */
void readers_open(struct readers *readers, struct guest *guest, const struct id *stream);
void readers_ask(struct readers *readers);                 /* anew; what was known before is forgotten */
size_t readers_peers(const struct readers *readers); /* how many peers read something of it, with a producer or without */
void readers_close(struct readers *readers);

#endif
