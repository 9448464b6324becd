/*
 * provenance.h - the metadata of a batch that -j prints and that a command gets in its environment.
 */
#ifndef CONSUME_PROVENANCE_H
#define CONSUME_PROVENANCE_H

#include "program/formats/framing.h"
#include "program/session/session.h"

/* A record_origin with the memory that it points to, so that it outlives the fact and the catalog entry. */
struct provenance {
	struct record_origin record; /* `picked` points into the batch's message */
	struct id origin;
	char host[ENTRY_HOST_MAX + 1];
	char origin_host[ENTRY_HOST_MAX + 1];
	char certified_host[ENTRY_HOST_MAX + 1];
	char certified_source[ENTRY_HOST_MAX + 1];
};

/* stream: borrowed. Release the result with memory_free. */
struct provenance *provenance_new(const struct session *session, const struct streams_fact *batch, const char *stream);

/* Sets the MOSAIK_* variables for the record at this offset, and unsets those that have no value. */
void provenance_export(const struct provenance *provenance, uint64_t offset);
/* The records of a --batch differ, so its command gets only MOSAIK_AGAIN. */
void provenance_export_batch(bool has_redelivery);

#endif
