/*
 * async_open.c - see async_open.h.
 */
#include "program/host/async_open.h"

#include <errno.h>

#include "program/host/data_label.h"
#include "program/host/participant_data.h"
#include "mesh/discovery/group_name.h"

/* The store was intact a moment ago, so a chunk that cannot be read is an I/O error and no reason to quarantine it. */
static void check_stream(struct async_open *async_open)
{
	async_open->trouble = store_stream_trouble(async_open->store);
	async_open->reason = errno;
	if (async_open->trouble == STORE_NO_TROUBLE)
		return;
	store_close(async_open->store);
	async_open->store = NULL;
}

static void open_annex(struct async_open *async_open)
{
	const struct store_options *stored = &async_open->stored;

	async_open->trouble = async_open->annex->open(stored->directory, &stored->group, &async_open->annex_files);
	async_open->reason = errno;
	if (async_open->trouble == STORE_NO_TROUBLE)
		return;
	async_open_drop(async_open);
	async_open->group = NULL;
	async_open->store = NULL;
}

void async_open_run(struct async_open *async_open)
{
	struct state *state = &async_open->options.state;
	struct image image = {0};

	if (async_open->stored.directory) {
		async_open->stored.streams_snapshot = true;
		async_open->trouble = store_open(&async_open->stored, &async_open->store, &image, &async_open->found);
		async_open->reason = errno;
	}
	if (async_open->trouble != STORE_NO_TROUBLE) {
		state->ops->free(state->self);
		return;
	}
	if (async_open->stored.directory &&
		store_rekey_find_other(&async_open->stored, async_open->scope, async_open->other_secret))
		async_open->options.join_only |= async_open->on_other_secret == OTHER_SECRET_REFUSES;
	struct image guarded = guarded_load_begin(&async_open->load, &image, state);

	async_open->error = group_new(&async_open->options, &guarded, async_open->now, &async_open->group);
	image_fini(&image);
	if (async_open->error != OK && async_open->store)
		check_stream(async_open);
	if (async_open->error == OK && async_open->annex)
		open_annex(async_open);
}

int async_open_report(const struct async_open *async_open, const struct participant_options *options)
{
	const struct store_found *found = &async_open->found;

	errno = async_open->reason;
	if (found->rival.kind == STORE_OTHER_OPTIONS || found->rival.kind == STORE_OTHER_NAME)
		return data_label_report(options, &found->rival);
	if (async_open->trouble != STORE_NO_TROUBLE)
		return participant_tell_trouble(options, async_open->trouble);
	if (found->rival.kind == STORE_OTHER_NETWORK && !async_open->other_secret[0]) /* it is empty, or in use */
		warn("'%s' holds %s of another network, which is left untouched. In this network the store "
		     "has no data here yet",
			options->data, GROUP_LABEL(options->kind, options->name));
	if (found->is_wal_lost)
		report("damaged", NULL,
			"the write-ahead log of %s is missing or damaged. If no other member has the data, "
			"stop this node and run recover on '%s'",
			GROUP_LABEL(options->kind, options->name), options->data);
	if (found->lacks_recent)
		warn("the file recent.log of %s in '%s' is missing or shortened. If it was removed after a "
		     "crash, this member "
		     "has lost its last writes",
			GROUP_LABEL(options->kind, options->name), options->data);
	return EXIT_YES;
}

void async_open_drop(struct async_open *async_open)
{
	if (async_open->annex_files)
		async_open->annex->drop(async_open->annex_files);
	group_free(async_open->group);
	store_close(async_open->store);
	guarded_load_end(&async_open->load);
}
