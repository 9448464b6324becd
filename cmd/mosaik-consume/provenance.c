/* provenance.c - see provenance.h. */
#include "cmd/mosaik-consume/provenance.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "mesh/access/host_certificate.h"
#include "core/base/memory.h"

/*
 * A source counts only if the collector that reports it has a certificate. A replicated stream stores no certified name,
 * and its leader's name would be mistaken for the publisher's.
 */
static void add_certified_names(struct provenance *provenance, const struct streams_fact *batch)
{
	struct bytes source = stamp_origin_source(batch->stamp.origin ? blob_bytes(batch->stamp.origin) : bytes_of(NULL, 0));

	if (batch->certificate == NULL || !id_is_zero(&batch->replica))
		return;
	memcpy(provenance->certified_host, batch->certificate->name, strlen(batch->certificate->name));
	memcpy(provenance->certified_source, source.data, source.size);
	provenance->record.certified_host = provenance->certified_host;
	provenance->record.certified_source = source.size > 0 ? provenance->certified_source : NULL;
}

struct provenance *provenance_new(const struct session *session, const struct streams_fact *batch, const char *stream)
{
	struct provenance *provenance = memory_new(sizeof *provenance);
	const char *host = session_host_of(session, id_is_zero(&batch->replica) ? &batch->peer : &batch->replica);

	snprintf(provenance->host, sizeof provenance->host, "%s", host != NULL ? host : "");
	if (batch->stamp.origin != NULL) {
		stamp_origin_read(batch->stamp.origin, &provenance->origin, provenance->origin_host);
	} else {
		provenance->origin = batch->peer;
		memcpy(provenance->origin_host, provenance->host, sizeof provenance->host);
	}
	provenance->record = (struct record_origin){.stream = stream,
		.from = batch->peer,
		.host = host != NULL ? provenance->host : NULL,
		.sequence = batch->sequence,
		.run = batch->run,
		.has_cursor = true,
		.picked = batch->picked,
		.wall = runtime_wall(session->runtime),
		.again = batch->again,
		.origin = &provenance->origin,
		.origin_host = provenance->origin_host[0] != '\0' ? provenance->origin_host : NULL,
		.produced = batch->stamp.produced};
	add_certified_names(provenance, batch);
	return provenance;
}

/* value: NULL unsets the variable. */
static void set_variable(const char *name, const char *value)
{
	if (value != NULL)
		setenv(name, value, 1);
	else
		unsetenv(name);
}

void provenance_export(const struct provenance *provenance, uint64_t offset)
{
	const struct record_origin *record = &provenance->record;
	char producer[ID_TEXT_SIZE], origin[ID_TEXT_SIZE], sequence[24], produced[24];

	id_format(&record->from, producer);
	id_format(&provenance->origin, origin);
	snprintf(sequence, sizeof sequence, "%" PRIu64, offset);
	snprintf(produced, sizeof produced, "%lld", (long long)record->produced);
	set_variable("MOSAIK_STREAM", record->stream);
	set_variable("MOSAIK_PRODUCER", producer);
	set_variable("MOSAIK_SEQUENCE", sequence);
	set_variable("MOSAIK_AGAIN", offset < record->again ? "1" : NULL);
	set_variable("MOSAIK_ORIGIN", origin);
	set_variable("MOSAIK_ORIGIN_HOST", record->origin_host);
	set_variable("MOSAIK_CERTIFIED_HOST", record->certified_host);
	set_variable("MOSAIK_CERTIFIED_SOURCE", record->certified_source);
	set_variable("MOSAIK_PRODUCED", record->produced > 0 ? produced : NULL);
}

void provenance_export_batch(bool has_redelivery)
{
	set_variable("MOSAIK_AGAIN", has_redelivery ? "1" : NULL);
}
