/*
 * collection_dump.c - prints everything in a store, one JSON object per line, as `load` reads it.
 *
 * The store is read page by page, not as a snapshot. If it changes meanwhile, the pages have different versions, and a warning
 * is printed.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cmd/collections/collection_command.h"
#include "cmd/collections/collection_pages.h"
#include "cmd/values/values.h"
#include "cmd/member/archive_load.h"
#include "cmd/options/printed.h"
#include "collections/lease.h"

#define PRINT_AT (64u * 1024)    /* bytes of output that are collected before they are written */

struct dumper {
	struct collection_shape shape;
	struct buffer output;
	int status;        /* of stdout */
};

static void on_entry(void *self, uint64_t index, const struct bytes part[PARTS])
{
	struct dumper *dumper = self;

	(void)index;
	values_entry(&dumper->shape, part, &dumper->output);
	buffer_append(&dumper->output, bytes_of_text("\n"));
	if (dumper->status == EXIT_YES && dumper->output.size >= PRINT_AT)
		dumper->status = collection_print(&dumper->output);
}

/* Without a leader, a member cannot determine whether the end of its log was committed. Returns the exit status. */
static int warn_of_unapplied(const struct collection_invocation *invocation, struct remote *remote, uint64_t version)
{
	struct client_histories histories;
	const struct profile *own = &histories.history[0];
	int status = remote_histories(remote, &histories);

	if (status == EXIT_YES && !own->has_leader && own->position > version)
		warn("this dump of %s '%s' lacks the last %" PRIu64 " of the member's %" PRIu64 " commands: it has no leader, "
		     "and cannot tell whether they were committed; recover keeps them",
			collection_kind_name(invocation->kind), invocation->store, own->position - version, own->position);
	return status;
}

int collection_dump_run(const struct collection_invocation *invocation)
{
	const char *prefix = invocation->settings->prefix;
	struct dumper dumper = {.status = EXIT_YES};
	struct collection_pages pages = {.shape = &dumper.shape,
		.last_list = PAGES_FAILED,
		.entry = on_entry,
		.self = &dumper,
		.prefix = prefix ? bytes_of_text(prefix) : bytes_of(NULL, 0)};
	struct remote *remote;
	int status;

	remote = collection_find(invocation, (struct remote_wanted){.is_persistent = true}, &dumper.shape);
	if (invocation->kind == COLLECTION_PQUEUE && !remote_has_capabilities(remote, SKILL_HOLDING))
		pages.last_list = PAGES_READY;
	do
		status = collection_read_page(remote, invocation->settings, &pages);
	while (status == EXIT_YES && dumper.status == EXIT_YES);
	if (status == EXIT_NO && pages.first != pages.last)
		warn("%s '%s' changed while it was read: the entries are from versions %" PRIu64 " to %" PRIu64,
			collection_kind_name(invocation->kind), invocation->store, pages.first, pages.last);
	if (status == EXIT_NO)
		dumper.status = printed_whole(collection_print(&dumper.output));
	if (status == EXIT_NO && dumper.status == EXIT_YES && invocation->settings->local &&
		remote_member_has(remote, SKILL_HISTORIES))
		dumper.status = warn_of_unapplied(invocation, remote, pages.last);
	status = remote_free(remote, status == EXIT_NO || status == EXIT_YES ? dumper.status : status);
	pages_fini(&pages);
	buffer_fini(&dumper.output);
	return status;
}

/* ---- dump --archive ---- */

/* A signature is the kind, the types and an optional capacity, separated by spaces. self: a shape with only its kind set. */
static bool make_state(void *self, struct bytes signature, struct state *out)
{
	struct collection_shape *shape = self;
	const char *kind = collection_kind_name(shape->kind);
	size_t size = strlen(kind);
	char types[128];

	if (signature.size <= size || signature.size >= sizeof types || memcmp(signature.data, kind, size) != 0)
		return false;
	snprintf(types, sizeof types, "%.*s", (int)(signature.size - size - 1), (const char *)signature.data + size + 1);
	for (char *space = strchr(types, ' '); space != NULL; space = strchr(space, ' ')) {
		bool is_capacity = shape->kind == COLLECTION_PQUEUE && space[1] >= '0' && space[1] <= '9';

		shape->capacity = is_capacity ? strtoull(space + 1, NULL, 10) : 0;
		*space = is_capacity ? '\0' : ':';
	}
	if (collection_types_from_text(bytes_of_text(types), shape) != OK)
		return false;
	*out = collection_new(shape);
	return true;
}

int collection_dump_archive(enum collection_kind kind, const struct collection_settings *settings)
{
	struct dumper dumper = {.shape.kind = kind, .status = EXIT_YES};
	struct collection_pages pages = {.shape = &dumper.shape,
		.last_list = PAGES_FAILED,
		.entry = on_entry,
		.self = &dumper,
		.prefix = settings->prefix ? bytes_of_text(settings->prefix) : bytes_of(NULL, 0)};
	struct buffer query = {0}, answer = {0};
	struct replica replica;

	archive_load(&(struct archive_request){settings->archive, collection_kind_name(kind), make_state, &dumper.shape},
		&replica);
	while (dumper.status == EXIT_YES && pages_ask(&pages, &query)) {
		if (replica.state.ops->query(replica.state.self, buffer_bytes(&query), &answer) != OK ||
			pages_answer(&pages, replica.position, buffer_bytes(&answer)) != OK)
			fail(EXIT_DATA, "damaged", NULL, "the archive '%s' contains an entry that cannot be read",
				settings->archive);
		buffer_clear(&query);
		buffer_clear(&answer);
	}
	if (dumper.status == EXIT_YES)
		dumper.status = printed_whole(collection_print(&dumper.output));
	replica_fini(&replica);
	pages_fini(&pages);
	buffer_fini(&query);
	buffer_fini(&answer);
	buffer_fini(&dumper.output);
	return printed_end(dumper.status);
}
