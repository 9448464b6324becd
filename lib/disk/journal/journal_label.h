/*
 * journal_label.h - the empty file DIR/ID/stream.STREAM, which shows the journals of one stream whatever their network is.
 * It also reads and writes the counter files in that directory (client/publish/spool_counter.h).
 *
 * All functions block. Most ignore errors, because a missing label only disables a check.
 */
#ifndef JOURNAL_JOURNAL_LABEL_H
#define JOURNAL_JOURNAL_LABEL_H

#include "core/base/id.h"
#include "client/publish/network_match.h"
#include "client/publish/spool_counter.h"

struct journal_label {
	const char *directory; /* borrowed */
	struct id journal;     /* depends on the network */
	struct id stream;      /* does not */
};

void journal_label_write(const struct journal_label *label); /* DIR/ID must exist */
struct journal_uses journal_label_find_uses(const struct journal_label *label);

/* See struct spool_counter_ops. Writing returns 0 or errno. */
struct spool_counter journal_label_read_counter(const struct journal_label *label, enum counter_file file);
int journal_label_write_counter(const struct journal_label *label, enum counter_file file, struct spool_counter counter);
void journal_label_remove_counter(const struct journal_label *label, enum counter_file file);
extern const struct spool_counter_ops journal_label_counter_ops; /* their first argument is a struct journal_label */

#endif
