/*
 * collection_subset.c - `subset`: exits with status 0 if a second set contains every key of the first, otherwise with 1. It
 * reads the whole first set, and then queries the second in batches. The reads are not one snapshot.
 */
#include "base/list.h"
#include "base/memory.h"
#include "cmd/collections/collection_command.h"
#include "cmd/collections/collection_pages.h"
#include "collections/result.h"
#include "collections/sequence.h"
#include "collections/set_wire.h"

#define BATCH_BYTES (256u * 1024)

/* The keys of one query. */
struct keys_batch {
	struct list link;
	struct buffer keys;              /* a sequence */
};

static void on_entry(void *self, uint64_t index, const struct bytes part[PARTS])
{
	struct list *batches = self;
	struct keys_batch *batch = LIST_OF(batches->prev, struct keys_batch, link);
	size_t size = sequence_size(part[PART_KEY]);

	(void)index;
	if (list_is_empty(batches) || batch->keys.size + size > BATCH_BYTES) {
		batch = memory_new(sizeof *batch);
		*batch = (struct keys_batch){0};
		list_append(batches, &batch->link);
	}
	sequence_put(&batch->keys, part[PART_KEY]);
}

static void drop_all(struct list *batches)
{
	LIST_EACH_SAFE (link, after, batches) {
		struct keys_batch *batch = LIST_OF(link, struct keys_batch, link);

		list_remove(link);
		buffer_fini(&batch->keys);
		memory_free(batch);
	}
}

static int read_first(const struct collection_invocation *invocation, struct list *batches, enum type *type)
{
	struct collection_shape shape;
	struct remote *remote = collection_find(invocation, (struct remote_wanted){.is_persistent = true}, &shape);
	struct collection_pages pages = {.shape = &shape, .entry = on_entry, .self = batches};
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

static int check_second(const struct collection_invocation *invocation, const struct list *batches, enum type type)
{
	struct collection_shape shape;
	struct remote *remote = collection_find(invocation,
		(struct remote_wanted){.name = invocation->operand[0], .is_persistent = true}, &shape);
	int status = EXIT_YES;

	if (shape.type[PART_KEY] != type) {
		report("types", NULL, "the types differ: set '%s' is of type %s, but set '%s' is of type %s", invocation->store,
			type_name(type), invocation->operand[0], type_name(shape.type[PART_KEY]));
		return remote_free(remote, EXIT_UNAVAILABLE);
	}
	LIST_EACH (link, batches) {
		status = has_all(remote, invocation->settings, buffer_bytes(&LIST_OF(link, struct keys_batch, link)->keys));
		if (status != EXIT_YES)
			break;
	}
	return remote_free(remote, status);
}

int collection_subset_run(const struct collection_invocation *invocation)
{
	struct list batches;
	enum type type;
	int status;

	if (invocation->count != 1)
		usage_error("subset takes STORE OTHER");
	list_init(&batches);
	status = read_first(invocation, &batches, &type);
	if (status == EXIT_YES)
		status = check_second(invocation, &batches, type);
	drop_all(&batches);
	return status;
}
