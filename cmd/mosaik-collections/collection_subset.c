/*
 * collection_subset.c - `subset`: exits with status 0 if a second set contains every key of the first, otherwise with 1. It
 * reads the whole first set, and then queries the second in batches. The reads are not one snapshot.
 */
#include "program/verbs/collection_pages.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "stores/collections/result.h"
#include "stores/collections/sequence.h"
#include "stores/collections/set_wire.h"

#define BATCH_BYTES (256u * 1024)

/* Removes the keys of one query from a sequence that is not empty, and returns them. */
static struct bytes take_batch(struct bytes *keys)
{
	struct bytes batch = bytes_of(keys->data, 0), rest = *keys, key;

	while (sequence_next(&rest, &key) && (batch.size == 0 || batch.size + sequence_size(key) <= BATCH_BYTES)) {
		batch.size += sequence_size(key);
		*keys = rest;
	}
	return batch;
}

static int read_first(const struct collection_invocation *invocation, struct buffer *keys, enum type *type)
{
	struct collection_shape shape;
	struct remote *remote = collection_find(invocation, (struct remote_wanted){.waiting = WAITS_FOR_FAILOVER}, &shape);
	struct collection_pages pages = {.shape = &shape, .entry = pages_add_key, .self = keys};
	int status;

	while ((status = collection_read_page(remote, invocation->settings, &pages)) == EXIT_YES)
		;
	*type = shape.type[PART_KEY];
	pages_fini(&pages);
	return remote_free(remote, status == EXIT_NO ? EXIT_YES : status);
}

static int has_all(struct remote *remote, const struct collection_settings *settings, struct bytes keys)
{
	struct buffer text = {0};
	struct client_fact answer;
	struct result result;
	enum error error;

	set_has_all(&text, keys);
	error = collection_fetch(remote, settings, &text, &answer);
	if (error != OK)
		return remote_outcome(remote, error);
	if (result_decode(answer.bytes, &result) != OK || outcome_is_refusal(result.outcome))
		return remote_malformed();
	return result.outcome == OUTCOME_DONE ? EXIT_YES : EXIT_NO;
}

static int check_second(const struct collection_invocation *invocation, struct bytes keys, enum type type)
{
	struct collection_shape shape;
	struct remote *remote = collection_find(invocation,
		(struct remote_wanted){.name = invocation->operand[0], .waiting = WAITS_FOR_FAILOVER}, &shape);
	int status = EXIT_YES;

	if (shape.type[PART_KEY] != type) {
		report("types", NULL, "the types differ: set '%s' is of type %s, but set '%s' is of type %s", invocation->store,
			type_name(type), invocation->operand[0], type_name(shape.type[PART_KEY]));
		return remote_free(remote, EXIT_UNAVAILABLE);
	}
	while (status == EXIT_YES && keys.size > 0)
		status = has_all(remote, invocation->settings, take_batch(&keys));
	return remote_free(remote, status);
}

int collection_subset_run(const struct collection_invocation *invocation)
{
	struct buffer keys = {0};
	enum type type;
	int status;

	if (invocation->count != 1)
		usage_error("subset takes STORE OTHER");
	status = read_first(invocation, &keys, &type);
	if (status == EXIT_YES)
		status = check_second(invocation, buffer_bytes(&keys), type);
	buffer_fini(&keys);
	return status;
}
