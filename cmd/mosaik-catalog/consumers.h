/*
 * consumers.h - finds the consumers of a stream. The catalog lists only producers, so every node is queried.
 */
#ifndef CATALOG_CONSUMERS_H
#define CATALOG_CONSUMERS_H

#include "program/client/view.h"

struct stream_consumer {
	struct id stream;
	struct id peer;
	bool has_channel;            /* a producer was found; `channel` has its id and the state of the subscription */
	struct report_channel channel;
};

struct consumers {
	struct stream_consumer *consumer;   /* sorted by stream, peer and producer */
	size_t count, capacity;
	struct id stream;                   /* filter; zero: all streams */
	size_t silent;                      /* nodes that did not answer the last query */
	struct network_view view;
};

/* stream: zero for all streams. The client must already have received the catalog. */
void consumers_open(struct consumers *consumers, struct catalog_client *guest, const struct id *stream);
void consumers_query(struct consumers *consumers);                /* replaces the previous result */
size_t consumers_peer_count(const struct consumers *consumers);   /* distinct peers, with or without a producer */
void consumers_close(struct consumers *consumers);

#endif
