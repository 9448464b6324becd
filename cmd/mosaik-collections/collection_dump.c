/*
 * collection_dump.c - prints everything in a store, one JSON object per line, as `load` reads it.
 *
 * The pages come from one snapshot. After a failover they can have different versions; then the dump is printed to its end,
 * but fails.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "program/verbs/collection_pages.h"
#include "cmd/mosaik-collections/subcommands.h"
#include "program/values/values_state.h"
#include "program/host/archive_load.h"
#include "program/options/printed.h"
#include "program/stdio/progress.h"

#define PRINT_AT (64u * 1024)    /* bytes of output that are collected before they are written */

struct dumper {
	struct collection_shape shape;
	struct collection_pages pages;
	struct remote *remote;   /* NULL: an archive is read */
	struct buffer output;
	struct progress progress;
	struct progress_now printed;
	int status;        /* of stdout */
};

static void on_entry(void *self, uint64_t index, const struct bytes part[PARTS])
{
	struct dumper *dumper = self;

	(void)index;
	values_entry_open(&dumper->shape, part, &dumper->output);
	values_state_add(&dumper->shape, &dumper->pages.state, &dumper->output);
	buffer_append(&dumper->output, bytes_of_text("}\n"));
	dumper->printed.records++;
	if (dumper->status != EXIT_YES || dumper->output.size < PRINT_AT)
		return;
	dumper->printed.bytes += dumper->output.size;
	dumper->status = dumper->remote ? collection_print_page(dumper->remote, &dumper->output)
					: collection_print(&dumper->output);
	progress_show(&dumper->progress, progress_clock(), &dumper->printed);
}

static void dumper_init(struct dumper *dumper, enum collection_kind kind, const struct collection_settings *settings)
{
	*dumper = (struct dumper){.shape.kind = kind,
		.pages = {.shape = &dumper->shape,
			.last_list = PAGES_DONE,
			.with_states = collection_has(kind, PART_KEY),
			.entry = on_entry,
			.self = dumper,
			.prefix = settings->prefix ? bytes_of_text(settings->prefix) : bytes_of(NULL, 0)},
		.progress = progress_begin(&settings->common, STDOUT_FILENO, progress_clock()),
		.status = EXIT_YES};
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

/* Prints the rest of a dump whose pages were all read. Returns the exit status. */
static int finish(const struct collection_invocation *invocation, struct dumper *dumper)
{
	const struct collection_pages *pages = &dumper->pages;
	const char *kind = collection_kind_name(invocation->kind);
	int status = printed_whole(collection_print(&dumper->output));

	if (status != EXIT_YES)
		return status;
	if (pages->first != pages->last) {
		report("torn", NULL,
			"%s '%s' changed while it was read: the entries are from versions %" PRIu64 " to %" PRIu64
			", because a replica failed or lacks memory; repeat the dump",
			kind, invocation->store, pages->first, pages->last);
		return EXIT_TEMPORARY;
	}
	if (invocation->settings->local)
		return warn_of_unapplied(invocation, dumper->remote, pages->last);
	return EXIT_YES;
}

int collection_dump_run(const struct collection_invocation *invocation)
{
	struct dumper dumper;
	int status;

	dumper_init(&dumper, invocation->kind, invocation->settings);
	dumper.remote = collection_find(invocation, (struct remote_wanted){.waiting = WAITS_FOR_FAILOVER}, &dumper.shape);
	if (!remote_member_has(dumper.remote, SKILL_V0_9))
		dumper.pages.last_list = PAGES_FAILED;
	status = collection_check_prefix(invocation->settings, &dumper.shape);
	while (status == EXIT_YES && dumper.status == EXIT_YES)
		status = collection_read_page(dumper.remote, invocation->settings, &dumper.pages);
	progress_end(&dumper.progress);
	if (status == EXIT_NO)
		status = finish(invocation, &dumper);
	status = remote_free(dumper.remote, dumper.status != EXIT_YES ? dumper.status : status);
	pages_fini(&dumper.pages);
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
	struct buffer query = {0}, answer = {0};
	struct replica replica;
	struct dumper dumper;
	void *view = NULL;

	dumper_init(&dumper, kind, settings);
	archive_load(&(struct archive_request){settings->archive, collection_kind_name(kind), make_state, &dumper.shape},
		&replica);
	dumper.status = collection_check_prefix(settings, &dumper.shape);
	while (dumper.status == EXIT_YES && pages_ask(&dumper.pages, &query)) {
		if (export_read(&replica.state, &view, buffer_bytes(&query), &answer) != OK ||
			pages_answer(&dumper.pages, replica.position, buffer_bytes(&answer)) != OK)
			fail(EXIT_DATA, "damaged", NULL, "the archive '%s' contains an entry that cannot be read",
				settings->archive);
		buffer_clear(&query);
		buffer_clear(&answer);
	}
	progress_end(&dumper.progress);
	if (dumper.status == EXIT_YES)
		dumper.status = printed_whole(collection_print(&dumper.output));
	if (view)
		export_read_end(view);
	replica_fini(&replica);
	pages_fini(&dumper.pages);
	buffer_fini(&query);
	buffer_fini(&answer);
	buffer_fini(&dumper.output);
	return printed_end(dumper.status);
}
