/*
 * consumers.h - finds the consumers of a stream. The catalog lists only producers, so every node is queried.
 */
#ifndef CATALOG_READERS_H
#define CATALOG_READERS_H

#include "cmd/client/survey.h"

struct stream_reader {
	struct id stream;
	struct id peer;
	bool has_channel;            /* a producer was found; `channel` has its id and the state of the subscription */
	struct report_item channel;
};

struct readers {
	struct stream_reader *reader;       /* sorted by stream, peer and producer */
	size_t count, capacity;
	struct id stream;            /* filter; zero: all streams */
	struct survey *survey;
};

/* stream: NULL for all streams. The client must already have received the catalog. */
void readers_open(struct readers *readers, struct guest *guest, const struct id *stream);
void readers_ask(struct readers *readers);                 /* replaces the previous result */
size_t readers_peers(const struct readers *readers); /* distinct peers, with or without a producer */
void readers_close(struct readers *readers);

#endif
