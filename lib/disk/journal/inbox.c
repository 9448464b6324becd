/*
 * inbox.c - the producer's side of inbox.h.
 *
 *     records:   waiting -> current (claimed, being appended) -> appended -> deleted once the journal has synced them
 *     commands:  commands -> applied -> deleted once the journal has synced the consumer offsets
 *
 * A crash can leave claims on offsets that the journal never reached. Such a file is claimed again before its import. Claimed
 * files are imported first and in order, so the journal never advances past a stale claim.
 */
#include "disk/journal/inbox.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/memory.h"
#include "disk/journal/inbox_name.h"
#include "disk/journal/journal_aux.h"
#include "disk/journal/journal_scan.h"

#define IMPORT_BYTES ((size_t)1024 * 1024) /* per call of inbox_import */

struct inbox_file {
	struct inbox_name name;
	uint64_t done;           /* its records before this index are appended or damaged */
	uint64_t removable_at;   /* the journal offset (records) or offsets version (commands) that must be synced first */
};

/* A thread uses each of these two while it is pending, together with inbox.directory. */
struct inbox_claim {
	struct inbox_name name, wanted; /* of the current file */
	int error;
};

struct inbox_removal {
	struct queue names; /* struct inbox_name; empty: none is pending */
	size_t commands; /* among them; they stay in inbox.applied meanwhile, so that a scan skips them */
	int error;
};

struct inbox {
	char path[STORE_PATH_MAX];
	struct id stream;
	struct journal *journal;
	int directory;          /* -1: it does not exist yet */
	int error;
	struct queue resumed;   /* struct inbox_file, as are the next four: claimed by an earlier run */
	struct queue waiting;
	struct queue appended;
	struct queue commands;
	struct queue applied;
	struct queue notices;   /* struct inbox_loss */
	bool has_current;
	/* SYNCED: the name of the current file maps its next record to the journal's next offset */
	enum { INBOX_CLAIM_NONE, INBOX_CLAIM_PENDING, INBOX_CLAIM_SYNCED } claim_state;
	struct inbox_claim claim;
	struct inbox_removal removal;
	bool is_blocked;        /* the disk was too full for a claim; the next scan retries */
	struct inbox_file current;
	int open_error;         /* errno if the current file is unreadable; 0 otherwise */
	struct journal_scan scan;
};

struct inbox_loss {
	struct inbox_name name;
	uint64_t count;
	int error;
};

static void put_file(struct queue *files, struct inbox_file file)
{
	*(struct inbox_file *)queue_put(files, sizeof file) = file;
}

static void note_error(struct inbox *inbox, int error)
{
	if (error == ENOSPC || error == EDQUOT)
		inbox->is_blocked = true;
	else if (inbox->error == 0)
		inbox->error = error;
}

/* Returns how many records of a file were imported or skipped, given that the journal ends at `next`. */
static uint64_t imported(const struct inbox_name *name, uint64_t next)
{
	uint64_t done = name->index;

	if (name->kind == INBOX_FILE_CLAIMED && next > name->offset)
		done += next - name->offset;
	return done < name->count ? done : name->count;
}

/* ---- scanning ---- */

static bool was_applied(const struct inbox *inbox, const struct inbox_name *name)
{
	const struct inbox_file *file = inbox->applied.item;

	for (size_t i = inbox->applied.first; i < inbox->applied.count; i++)
		if (file[i].name.order == name->order && file[i].name.random == name->random)
			return true;
	return false;
}

/* The directory may have been created or replaced. Returns 0 or errno. */
static int reopen(struct inbox *inbox)
{
	if (inbox->claim_state == INBOX_CLAIM_PENDING || !queue_is_empty(&inbox->removal.names))
		return 0;
	int fd = open(inbox->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0)
		return errno;
	if (inbox->directory >= 0)
		close(inbox->directory);
	inbox->directory = fd;
	return 0;
}

/* One pass may see a new file and miss its predecessor. A second pass sees all files up to the newest one of the first. */
static int list(struct inbox *inbox, struct queue *names)
{
	int error = reopen(inbox), fd = inbox->directory;
	uint64_t newest;

	if (error != 0)
		return error == ENOENT ? 0 : error;
	error = inbox_name_list(fd, names);
	if (error != 0 || names->count == 0)
		return error;
	newest = ((struct inbox_name *)names->item)[names->count - 1].order;
	names->count = 0;
	error = inbox_name_list(fd, names);
	while (names->count > 0 && ((struct inbox_name *)names->item)[names->count - 1].order > newest)
		names->count--;
	return error;
}

static bool is_current(const struct inbox *inbox, const struct inbox_name *name)
{
	return inbox->has_current && inbox->current.name.order == name->order && inbox->current.name.random == name->random;
}

static void scan(struct inbox *inbox, bool adopts_claims)
{
	struct queue names = {0};
	struct inbox_name name;
	int error = list(inbox, &names);

	inbox->is_blocked = false;
	note_error(inbox, error);
	if (error == 0) {
		queue_fini(&inbox->waiting);
		queue_fini(&inbox->commands);
	}
	while (error == 0 && queue_take(&names, &name, sizeof name)) {
		struct inbox_file file = {.name = name};

		if (name.kind == INBOX_FILE_RECORDS && !is_current(inbox, &name))
			put_file(&inbox->waiting, file);
		else if (name.kind == INBOX_FILE_COMMAND && !was_applied(inbox, &name))
			put_file(&inbox->commands, file);
		else if (name.kind == INBOX_FILE_CLAIMED && adopts_claims)
			put_file(&inbox->resumed, file);
	}
	queue_fini(&names);
}

static int compare_claims(const void *a, const void *b)
{
	const struct inbox_file *one = a, *other = b;

	return one->name.offset < other->name.offset ? -1 : one->name.offset > other->name.offset;
}

/* Determines how far the files that earlier runs claimed were imported. */
static void resume(struct inbox *inbox)
{
	struct queue claimed = inbox->resumed;
	struct inbox_file file;

	inbox->resumed = (struct queue){0};
	if (claimed.count > 0)
		qsort(claimed.item, claimed.count, sizeof file, compare_claims);
	while (queue_take(&claimed, &file, sizeof file)) {
		file.done = imported(&file.name, journal_written(inbox->journal));
		put_file(file.done == file.name.count ? &inbox->appended : &inbox->resumed, file);
	}
	queue_fini(&claimed);
}

/* ---- importing ---- */

static bool open_next(struct inbox *inbox)
{
	struct inbox_file *file = &inbox->current;
	char text[INBOX_NAME_SIZE];
	int error;

	if (!queue_take(&inbox->resumed, file, sizeof *file) && !queue_take(&inbox->waiting, file, sizeof *file))
		return false;
	inbox_name_format(&file->name, text);
	error = journal_scan_open(&inbox->scan, inbox->directory, text, &inbox->stream, 0);
	if (error == ENOENT)
		return true;                 /* it was deleted externally */
	inbox->has_current = true;
	inbox->claim_state = INBOX_CLAIM_NONE;
	inbox->scan.end = file->name.count;
	inbox->open_error = error == EACCES || error == EPERM || error == EIO || error == ELOOP || error == ENXIO ? error : 0;
	if (error == EINVAL || inbox->open_error != 0)
		inbox->scan.file.size = 0;   /* it is unreadable or of another stream: all of its records count as damaged */
	else if (error != 0 && inbox->error == 0)
		inbox->error = error;
	return true;
}

static void run_claim(void *self)
{
	struct inbox *inbox = self;
	struct inbox_claim *claim = &inbox->claim;
	char from[INBOX_NAME_SIZE], to[INBOX_NAME_SIZE];

	inbox_name_format(&claim->name, from);
	inbox_name_format(&claim->wanted, to);
	if (renameat(inbox->directory, from, inbox->directory, to) != 0) {
		claim->error = errno;
		return;
	}
	claim->name = claim->wanted;
	claim->error = fsync(inbox->directory) == 0 ? 0 : errno;
}

static void finish_claim(void *self)
{
	struct inbox *inbox = self;

	inbox->current.name = inbox->claim.name;
	inbox->claim_state = inbox->claim.error == 0 ? INBOX_CLAIM_SYNCED : INBOX_CLAIM_NONE;
	note_error(inbox, inbox->claim.error);
}

/* Starts to rename the current file so that its record `index` maps to the journal's next offset, if that is possible now. */
static void start_claim(struct inbox *inbox, uint64_t index)
{
	static const struct journal_aux_ops ops = {AUX_UNORDERED, .run = run_claim, .finish = finish_claim};
	struct inbox_name *name = &inbox->current.name, next = *name;
	uint64_t offset = journal_written(inbox->journal);

	inbox->claim_state = INBOX_CLAIM_NONE;
	if (name->kind != INBOX_FILE_CLAIMED || offset < name->offset || name->index + (offset - name->offset) != index) {
		/* The old claim is needed until the records that were appended under it are synced. */
		if (name->kind == INBOX_FILE_CLAIMED && offset > name->offset && journal_synced(inbox->journal) < offset)
			return;
		next.kind = INBOX_FILE_CLAIMED;
		next.index = index;
		next.offset = offset;
	}
	inbox->claim = (struct inbox_claim){.name = *name, .wanted = next};
	inbox->claim_state = INBOX_CLAIM_PENDING;
	journal_aux_request(inbox->journal, &ops, inbox);
}

/* Claims the record `index`, and reports the skipped records as damaged. Returns false if that is not possible now. */
static bool advance_to(struct inbox *inbox, uint64_t index)
{
	struct inbox_file *file = &inbox->current;

	if (inbox->claim_state == INBOX_CLAIM_SYNCED && index == file->done)
		return true;
	start_claim(inbox, index);
	/* No later run would report the damage that this claim skips, so a stop must not come between the two. */
	if (inbox->claim_state == INBOX_CLAIM_PENDING && index != file->done)
		journal_aux_flush(inbox->journal);
	if (inbox->claim_state != INBOX_CLAIM_SYNCED)
		return false;
	if (index > file->done)
		*(struct inbox_loss *)queue_put(&inbox->notices, sizeof(struct inbox_loss)) = (struct inbox_loss){file->name,
			index - file->done, inbox->open_error};
	file->done = index;
	return true;
}

static void finish_current(struct inbox *inbox)
{
	inbox->current.removable_at = journal_written(inbox->journal);
	put_file(&inbox->appended, inbox->current);
	journal_scan_close(&inbox->scan);
	inbox->has_current = false;
}

/* Returns the next intact batch that is not imported yet, with the cursor at its header. NULL: there is none. */
static struct blob *next_batch(struct inbox *inbox, struct journal_head *head)
{
	for (; journal_scan_find(&inbox->scan, head); journal_scan_skip(&inbox->scan, head)) {
		struct blob *records;

		if (head->sequence + head->count <= inbox->current.done)
			continue;
		records = blob_new(JOURNAL_HEADROOM, head->size);
		if (journal_scan_load(&inbox->scan, head, records->data + records->end)) {
			records->end += head->size;
			return records;
		}
		blob_drop(records);
	}
	return NULL;
}

/* Appends one batch of the current file. Returns its cost in bytes; 0: no progress is possible now. */
static size_t import_batch(struct inbox *inbox, msec wall, struct journal_forms *forms)
{
	struct journal_head head;
	struct blob *records = next_batch(inbox, &head);
	uint64_t index = records ? head.sequence : inbox->current.name.count;
	size_t cost = JOURNAL_BATCH_HEAD;

	if (inbox->scan.error != EIO)
		note_error(inbox, inbox->scan.error);
	if (inbox->error != 0 || !advance_to(inbox, index)) {
		blob_drop(records);
		return 0;
	}
	if (records) {
		uint64_t next = journal_written(inbox->journal), start = next - index;

		cost += head.size;
		journal_forms_note(forms,
			(struct form_span){head.wall < RECORD_FORM_MIXED ? (enum record_form)head.wall : RECORD_FORM_UNKNOWN,
				next, .start = start, .done = start + inbox->current.name.count});
		journal_append(inbox->journal, records, head.count, wall, &(struct stamp){.produced = head.produced});
		journal_scan_skip(&inbox->scan, &head);
		inbox->current.done += head.count;
	}
	if (inbox->current.done == inbox->current.name.count)
		finish_current(inbox);
	return cost;
}

/* ---- deleting ---- */

static void quarantined_name(struct inbox_name name, char out[INBOX_NAME_SIZE])
{
	name.kind = INBOX_FILE_DAMAGED;
	inbox_name_format(&name, out);
}

/* Appends the names of the files that are removable at `reached`, and returns their number. */
static size_t list_removable(const struct queue *files, uint64_t reached, struct queue *names)
{
	const struct inbox_file *file = files->item;
	size_t i = files->first;

	for (; i < files->count && file[i].removable_at <= reached; i++)
		*(struct inbox_name *)queue_put(names, sizeof file->name) = file[i].name;
	return i - files->first;
}

static void drop_files(struct queue *files, size_t count)
{
	struct inbox_file file;

	while (count > 0 && queue_take(files, &file, sizeof file))
		count--;
}

static void plan_removal(struct inbox *inbox, uint64_t synced, uint64_t offsets_version)
{
	drop_files(&inbox->appended, list_removable(&inbox->appended, synced, &inbox->removal.names));
	inbox->removal.commands = list_removable(&inbox->applied, offsets_version, &inbox->removal.names);
}

/* If this fails for records, the next start sees that they were imported. */
static void run_removal(void *self)
{
	struct inbox *inbox = self;
	const struct inbox_name *name = inbox->removal.names.item;

	for (size_t i = 0; i < inbox->removal.names.count; i++) {
		char text[INBOX_NAME_SIZE], quarantined[INBOX_NAME_SIZE];

		inbox_name_format(&name[i], text);
		quarantined_name(name[i], quarantined);
		if (name[i].index > 0)
			(void)renameat(inbox->directory, text, inbox->directory, quarantined);
		else if (unlinkat(inbox->directory, text, 0) != 0 && errno != ENOENT)
			inbox->removal.error = errno;
		if (name[i].kind == INBOX_FILE_COMMAND)
			(void)fsync(inbox->directory);
	}
}

static void finish_removal(void *self)
{
	struct inbox *inbox = self;

	note_error(inbox, inbox->removal.error);
	drop_files(&inbox->applied, inbox->removal.commands);
	queue_fini(&inbox->removal.names);
	inbox->removal = (struct inbox_removal){0};
}

/* ---- the interface ---- */

struct inbox *inbox_open(const char *directory, const struct id *stream, struct journal *journal)
{
	struct inbox *inbox = memory_new(sizeof *inbox);

	inbox->stream = *stream;
	inbox->journal = journal;
	inbox->directory = inbox->scan.file.fd = -1;
	inbox->error = inbox_name_directory(directory, stream, inbox->path);
	if (inbox->error != 0)
		return inbox;
	/* Created now, so that a command can be written later on a full disk. */
	(void)mkdir(inbox->path, 0700);
	scan(inbox, true);
	resume(inbox);
	return inbox;
}

void inbox_scan(struct inbox *inbox)
{
	if (inbox->error == 0)
		scan(inbox, false);
}

bool inbox_is_importing(const struct inbox *inbox)
{
	/* After an error, an interrupted import may have gone undetected, so nothing else may be appended. */
	return inbox->error != 0 || inbox->has_current || !queue_is_empty(&inbox->resumed) || !queue_is_empty(&inbox->waiting);
}

uint64_t inbox_import(struct inbox *inbox, msec wall, struct journal_forms *forms)
{
	uint64_t before = journal_written(inbox->journal);
	size_t spent = 0, cost = 1;

	while (cost > 0 && spent < IMPORT_BYTES && inbox->error == 0 && !inbox->is_blocked &&
		inbox->claim_state != INBOX_CLAIM_PENDING && journal_has_room(inbox->journal)) {
		cost = inbox->has_current ? import_batch(inbox, wall, forms) : open_next(inbox);
		spent += cost;
	}
	return journal_written(inbox->journal) - before;
}

void inbox_remove_synced(struct inbox *inbox)
{
	static const struct journal_aux_ops ops = {AUX_UNORDERED, .run = run_removal, .finish = finish_removal};

	if (!queue_is_empty(&inbox->removal.names))
		return;
	plan_removal(inbox, journal_synced(inbox->journal), journal_offsets_synced(inbox->journal));
	if (!queue_is_empty(&inbox->removal.names))
		journal_aux_request(inbox->journal, &ops, inbox);
}

uint64_t inbox_backlog(struct inbox *inbox)
{
	const struct queue *const files[] = {&inbox->resumed, &inbox->waiting};
	uint64_t count = inbox->has_current ? inbox->current.name.count - inbox->current.done : 0;

	inbox_scan(inbox);
	for (size_t n = 0; n < sizeof files / sizeof files[0]; n++) {
		const struct inbox_file *file = files[n]->item;

		for (size_t i = files[n]->first; i < files[n]->count; i++)
			count += file[i].name.count - file[i].done;
	}
	return count;
}

bool inbox_next_command(struct inbox *inbox, struct inbox_command *out)
{
	struct inbox_file file;

	if (!queue_take(&inbox->commands, &file, sizeof file))
		return false;
	file.removable_at = journal_offsets_version(inbox->journal) + 1;
	put_file(&inbox->applied, file);
	*out = file.name.command;
	return true;
}

bool inbox_next_notice(struct inbox *inbox, struct journal_notice *out)
{
	char name[INBOX_NAME_SIZE];
	struct inbox_loss loss;

	if (!queue_take(&inbox->notices, &loss, sizeof loss))
		return false;
	*out = (struct journal_notice){.kind = JOURNAL_DAMAGED, .first = UINT64_MAX, .count = loss.count, .error = loss.error};
	quarantined_name(loss.name, name);
	snprintf(out->file, sizeof out->file, "%.*s/%s", STORE_PATH_MAX - INBOX_NAME_SIZE - 1, inbox->path, name);
	return true;
}

int inbox_error(const struct inbox *inbox)
{
	return inbox->error;
}

uint64_t inbox_close(struct inbox *inbox, const struct journal_closed *closed)
{
	struct queue names = {0};
	struct inbox_name name;
	uint64_t count = 0;

	if (!inbox)
		return 0;
	plan_removal(inbox, closed->next, closed->has_offsets ? UINT64_MAX : 0);
	run_removal(inbox);
	finish_removal(inbox);
	(void)list(inbox, &names);
	while (queue_take(&names, &name, sizeof name))
		if (name.kind == INBOX_FILE_RECORDS || name.kind == INBOX_FILE_CLAIMED)
			count += name.count - imported(&name, closed->next);
	queue_fini(&names);
	queue_fini(&inbox->resumed);
	queue_fini(&inbox->waiting);
	queue_fini(&inbox->appended);
	queue_fini(&inbox->commands);
	queue_fini(&inbox->applied);
	queue_fini(&inbox->notices);
	journal_scan_close(&inbox->scan);
	if (inbox->directory >= 0)
		close(inbox->directory);
	memory_free(inbox);
	return count;
}
