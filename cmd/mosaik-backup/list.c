/*
 * list.c - verifies a backup and lists its stores.
 */
#include <errno.h>
#include <time.h>

#include "client/backup/backup_settings.h"
#include "program/options/retention_text.h"
#include "program/stdio/listing.h"
#include "cmd/mosaik-backup/input.h"
#include "cmd/mosaik-backup/subcommands.h"
#include "program/options/exit.h"
#include "program/options/printed.h"

enum { NAME, KIND, TYPE_NAMES, CAPACITY, ENTRIES, VERSION, BYTES, SAVED, STORE_ID, KEEP, STORE };

static const struct column columns[] = {
	{"name", COLUMN_TEXT},
	{"kind", COLUMN_TEXT},
	{"types", COLUMN_TEXT},
	{"capacity", COLUMN_NUMBER},
	{"entries", COLUMN_NUMBER},
	{"version", COLUMN_NUMBER},
	{"bytes", COLUMN_NUMBER},
	{"saved", COLUMN_TEXT},
	{"id", COLUMN_TEXT},
	{"keep", COLUMN_EXTRA_TEXT},
	{"store", COLUMN_DETAIL_TEXT},
	{.name = NULL},
};

static void print_store(struct listing *listing, const struct backup_store *store)
{
	time_t seconds = (time_t)(store->saved_at / 1000);
	struct buffer types = {0};
	struct tm utc;
	char saved[40], id[ID_SHORT_SIZE], keep[RETENTION_TEXT_SIZE];

	backup_types_print(&store->shape, &types);
	listing_text(listing, NAME, bytes_of_text(store->name));
	listing_text(listing, STORE, bytes_of_text(store->name));
	listing_text(listing, KIND, bytes_of_text(backup_kind_name(store->shape.kind)));
	listing_text(listing, TYPE_NAMES, buffer_bytes(&types));
	listing_number(listing, CAPACITY, store->shape.capacity);
	listing_number(listing, ENTRIES, store->entries + store->done_jobs);
	listing_number(listing, VERSION, store->version);
	listing_number(listing, BYTES, store->content.size);
	if (gmtime_r(&seconds, &utc) != NULL)
		listing_text(listing, SAVED, bytes_of(saved, strftime(saved, sizeof saved, "%Y-%m-%dT%H:%M:%SZ", &utc)));
	id_format_short(&store->id, id);
	listing_text(listing, STORE_ID, bytes_of_text(id));
	if (store->shape.kind == BACKUP_STREAM) {
		retention_text_format(backup_settings_founding(store).keep, keep);
		listing_text(listing, KEEP, bytes_of_text(keep));
	}
	listing_end_row(listing);
	buffer_fini(&types);
}

int list_run(const struct backup_settings *settings, const char *path, const struct texts *names)
{
	struct backup_input input;
	struct listing *listing;
	size_t rows;
	int status;

	if (names->count > 0)
		usage_error("unexpected operand '%s'; give only one file", names->text[0]);
	listing_check(&settings->common, columns);
	backup_input_open(path, &input);
	listing = listing_open(&settings->common, columns);
	for (size_t i = 0; i < input.backup.count; i++)
		print_store(listing, &input.backup.store[i]);
	status = listing_finish(listing, &rows) == OK ? EXIT_YES : printed_not(errno);
	listing_free(listing);
	backup_input_close(&input);
	return status;
}
