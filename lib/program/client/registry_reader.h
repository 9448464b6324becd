/*
 * registry_reader.h - blocking queries to the pool's registry, for a command that can continue without their answers.
 *
 * It prints nothing. The catalog client must have a whole catalog, and its other facts are dropped during a query.
 */
#ifndef CMD_REGISTRY_READER_H
#define CMD_REGISTRY_READER_H

#include "client/group/group_client.h"
#include "program/client/catalog_client.h"
#include "stores/pool/pool_request.h"

struct registry_reader {
	struct catalog_client *catalog;
	enum query_level level;
	struct catalog_fetch fetch; /* its requests are not sent */
	struct group_client client;
};

/* catalog: borrowed. The reader must not be moved until it is closed. */
void registry_reader_open(struct registry_reader *reader, struct catalog_client *catalog, enum query_level level);
void registry_reader_close(struct registry_reader *reader);
/* Returns false if no member has answered within a second, or within a quarter of what is left of -W. */
bool registry_reader_ask(struct registry_reader *reader, const struct pool_request *request, struct pool_answer *out);

#endif
