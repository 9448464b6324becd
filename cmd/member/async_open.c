/*
 * async_open.c - see async_open.h.
 */
#include "cmd/member/async_open.h"

#include <errno.h>

#include "cmd/member/data_label.h"
#include "cmd/member/participant_data.h"

void opening_run(struct opening *opening)
{
	struct state *state = &opening->options.state;
	struct image image = {0};

	if (opening->stored.directory) {
		opening->trouble = store_open(&opening->stored, &opening->store, &image, &opening->found);
		opening->reason = errno;
	}
	if (opening->trouble != STORE_NO_TROUBLE) {
		state->ops->free(state->self);
		return;
	}
	opening->error = group_new(&opening->options, &image, opening->now, &opening->group);
	image_fini(&image);
}

int opening_report(const struct opening *opening, const struct participant_options *options)
{
	const struct store_found *found = &opening->found;

	errno = opening->reason;
	if (found->rival.kind == STORE_OTHER_OPTIONS || found->rival.kind == STORE_OTHER_NAME)
		return data_label_report(options, &found->rival);
	if (opening->trouble != STORE_NO_TROUBLE)
		return participant_tell_trouble(options, opening->trouble);
	if (found->rival.kind == STORE_OTHER_NETWORK)
		warn("'%s' holds %s '%s' of another network, which is left untouched. In this network the store has no data here yet",
			options->data, options->kind, options->name);
	if (found->is_wal_lost)
		report("damaged", NULL,
			"the write-ahead log of %s '%s' is missing or damaged. If no other member has the data, stop this node before "
			"clients write, and run recover on '%s'",
			options->kind, options->name, options->data);
	if (found->lacks_recent)
		warn("the file recent.log of %s '%s' in '%s' is missing or shortened. If it was removed after a crash, this member "
		     "has lost its last writes",
			options->kind, options->name, options->data);
	return EXIT_YES;
}

void opening_drop(struct opening *opening)
{
	group_free(opening->group);
	store_close(opening->store);
}
