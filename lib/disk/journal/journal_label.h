/*
 * journal_label.h - the empty file DIR/ID/stream.STREAM, which shows the journals of one stream whatever their network is.
 * The spool of a replicated stream also has DIR/ID/first-run: the number of that stream's oldest run (8 bytes, big-endian).
 * DIR/ID/gaps has, in the same form, the number of gaps in followed files that were not dismissed.
 * `spool-epoch` and `gaps-epoch` count the dismissals (node/holders.h), and `created` has the spool's first start with -i.
 * `lost-records` counts the lost records that no consumer group counts, until they are dismissed.
 * Its further three numbers are the `span` and `records` of spool.counted (client/publish/spool.h).
 * `group-losses` has the sum of the groups' lost and failed records, in case their offsets are lost.
 * `enqueued` identifies the inbox in reports; see inbox_census.h.
 * `follower` identifies the follower of files in reports. It is written after the first positions.
 *
 * All functions block. Most ignore errors, because a missing label only disables a check.
 */
#ifndef JOURNAL_JOURNAL_LABEL_H
#define JOURNAL_JOURNAL_LABEL_H

#include "core/base/id.h"
#include "client/publish/network_match.h"

#define JOURNAL_LABEL_NUMBERS_MAX 6 /* in one file */

struct journal_label {
	const char *directory; /* borrowed */
	struct id journal;     /* depends on the network */
	struct id stream;      /* does not */
};

void journal_label_write(const struct journal_label *label); /* DIR/ID must exist */
struct journal_uses journal_label_find_uses(const struct journal_label *label);

/* name: of the file. Writing returns 0 or errno. A file that cannot be read has the value 0. */
int journal_label_write_number(const struct journal_label *label, const char *name, uint64_t value);
uint64_t journal_label_read_number(const struct journal_label *label, const char *name);
int journal_label_write_numbers(const struct journal_label *label, const char *name, const uint64_t *value, size_t count);
void journal_label_read_numbers(const struct journal_label *label, const char *name, uint64_t *value, size_t count);
void journal_label_remove(const struct journal_label *label, const char *name);

#endif
