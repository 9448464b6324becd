/* journal_spool.h - implements the journal interface of a spool (publish/spool_journal.h) with local files. */
#ifndef JOURNAL_JOURNAL_SPOOL_H
#define JOURNAL_JOURNAL_SPOOL_H

#include "disk/journal/inbox.h"
#include "disk/journal/journal_filters.h"
#include "client/publish/spool_journal.h"
#include "client/publish/spool_losses.h"

/* The first argument of journal_spool_ops. Its `close` closes the journal and the inbox. */
struct journal_spool {
	const char *directory; /* borrowed */
	struct journal *journal;
	struct inbox *inbox;
	struct journal_label label;
	struct spool_losses losses; /* points to `label` */
	struct losses_update update; /* internal */
	struct journal_forms forms;
	struct journal_filters filters;
	struct form_span input; /* of the records that `append` gets; the owner sets the form */
	bool has_lost_offsets; /* see journal_found */
	void (*on_notice)(const struct journal_notice *notice);
	struct journal_part part; /* internal, initially zero: holds the stamps of the last read */
};

extern const struct spool_journal_ops journal_spool_ops;

/* Between these calls, the journal's thread writes the losses. The second one blocks until that has finished. */
void journal_spool_defer_losses(struct journal_spool *files);
void journal_spool_flush_losses(struct journal_spool *files);

#endif
