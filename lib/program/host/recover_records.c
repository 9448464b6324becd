/* recover_records.c - see recover_records.h. */
#include "program/host/recover_records.h"

#include <inttypes.h>

#include "program/options/options.h"
#include "disk/journal/journal_walk.h"
#include "streams/ledger/ranges.h"
#include "io/os/directory.h"

static void on_batch(void *missing, const struct journal_head *head, struct bytes records)
{
	(void)records;
	ranges_remove(missing, head->sequence, head->sequence + head->count);
}

static void remove_intact(const char *store, const struct id *group, struct ranges *missing)
{
	char path[PATH_MAX];

	if (directory_join(store, "journal", path) == 0)
		(void)journal_walk(&(struct journal_walk){path, *group, on_batch, .self = missing});
}

void recover_records_check(const char *name, const struct store_recovery *recovery, const struct store_recovery_result *result)
{
	char id[ID_TEXT_SIZE], store[PATH_MAX];
	struct ranges missing = {0};

	if (result->found.first_offset >= result->found.snapshot_offset)
		return;
	ranges_add(&missing, result->found.first_offset, result->found.snapshot_offset);
	id_format(&recovery->group, id);
	if (recovery->is_trial && result->quarantined[0])
		remove_intact(result->quarantined, &recovery->group, &missing);
	else if (directory_join(recovery->directory, id, store) == 0)
		remove_intact(store, &recovery->group, &missing);
	if (missing.count > 0)
		warn("stream '%s' has %" PRIu64 " missing or damaged records in '%s', the first at offset %" PRIu64
		     "; prefer an intact survivor, and keep the data of the others",
			name, ranges_size(&missing), recovery->directory, ranges_lowest(&missing, UINT64_MAX));
	ranges_fini(&missing);
}
