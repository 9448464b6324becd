/*
 * backup_restore.c - see backup_restore.h.
 */
#include "client/backup/backup_restore.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/wire/cbor.h"
#include "stores/outcomes/job_table.h"

#define RETRY_INTERVAL 200 /* msec */
#define SPACE_RESERVE (1u << 20) /* bytes */

static void next_command(struct backup_restore *restore)
{
	size_t size = (size_t)u64_min(restore->unsent.size, STAGING_PART_MAX);

	buffer_clear(&restore->command);
	restore->give_up_at = MSEC_NEVER;
	if (restore->effect == RESTORE_REPLACED) {
		restore->step = RESTORE_STEP_END;
		staging_end(&restore->command, &restore->upload);
	} else if (size > 0) {
		restore->step = RESTORE_STEP_PART;
		staging_part(&restore->command, &restore->upload, bytes_of(restore->unsent.data, size));
		restore->unsent = bytes_of(restore->unsent.data + size, restore->unsent.size - size);
		backup_pager_count(restore->pager, size);
	} else {
		restore->step = RESTORE_STEP_COMMIT;
		staging_commit(&restore->command, &restore->upload);
	}
}

static void on_result(struct backup_restore *restore, const struct result *result, uint64_t position)
{
	restore->verdict = staging_judge(restore->kind, result, restore->effect == RESTORE_UNKNOWN);
	restore->count = result->count;
	if (restore->verdict != STAGING_ACCEPTED) {
		restore->effect = restore->verdict == STAGING_UNKNOWN ? RESTORE_UNKNOWN : RESTORE_UNCHANGED;
		restore->step = RESTORE_STEP_FINISHED;
		return;
	}
	if (restore->step == RESTORE_STEP_COMMIT) {
		restore->effect = RESTORE_REPLACED;
		restore->version = position;
	}
	next_command(restore);
}

static bool is_permanent(enum error reason)
{
	return reason == ERROR_CANCELLED || reason == ERROR_OLDER_MEMBER || reason == ERROR_MALFORMED ||
		reason == ERROR_NOT_ALLOWED;
}

static bool may_have_applied(enum error reason)
{
	return reason == ERROR_INDETERMINATE || reason == ERROR_TIMEOUT || reason == ERROR_CANCELLED;
}

/* At worst the upload is in the log and in two successive snapshots, and the newer one has another copy of the old content. */
uint64_t backup_restore_space(uint64_t size, uint64_t used)
{
	uint64_t upload = 3 * size + SPACE_RESERVE;

	return upload + u64_min(used, UINT64_MAX - upload);
}

bool backup_restore_has_records(const struct backup_store *store)
{
	struct bytes rest = store->content, item;
	struct stored_job job;
	struct cbor in;

	while (store->shape.kind == COLLECTION_PQUEUE && cbor_bytes_next(&rest, &item)) {
		cbor_init_list(&in, item, SIZE_MAX);
		backup_pager_count(store->pager, item.size);
		if (cbor_peek(&in) != CBOR_NULL)
			continue;
		cbor_null(&in);
		cbor_skip(&in);
		return job_table_decode(cbor_bytes(&in), &job); /* records directly follow the entries */
	}
	return false;
}

void backup_restore_init(struct backup_restore *restore, const struct backup_store *store, const struct id *id)
{
	*restore = (struct backup_restore){.kind = store->shape.kind,
		.unsent = store->content,
		.pager = store->pager,
		.upload = {.id = *id, .has_records = backup_restore_has_records(store)},
		.give_up_at = MSEC_NEVER};
	staging_begin(&restore->command, &restore->upload);
}

void backup_restore_keep_entries(struct backup_restore *restore)
{
	restore->upload.only_fills = true;
}

void backup_restore_fini(struct backup_restore *restore)
{
	buffer_fini(&restore->command);
}

msec backup_restore_reply(struct backup_restore *restore, msec now, const struct restore_reply *reply)
{
	enum error error = reply->reason;
	struct result result;
	bool is_garbled = error == OK && result_decode(reply->result, &result) != OK;

	ASSERT(restore->step != RESTORE_STEP_FINISHED);
	if (restore->step == RESTORE_STEP_END) { /* if END is lost, the leader discards the staging area later */
		restore->step = RESTORE_STEP_FINISHED;
		return now;
	}
	if (restore->step == RESTORE_STEP_COMMIT && (reply->was_repeated || is_garbled || may_have_applied(error)))
		restore->effect = RESTORE_UNKNOWN;
	if (is_garbled) {
		error = ERROR_MALFORMED;
	} else if (error == OK) {
		on_result(restore, &result, reply->position);
		return now;
	}
	if (error == ERROR_OLDER_MEMBER && restore->step == RESTORE_STEP_COMMIT && restore->upload.only_fills) {
		restore->upload.only_fills = false; /* until end-upgrade, only the caller's own check protects the content */
		next_command(restore);
		return now;
	}
	if (error == ERROR_NO_CAPACITY) {
		restore->error = error;
		backup_restore_cancel(restore);
		return now;
	}
	restore->give_up_at = msec_min(restore->give_up_at, now + BACKUP_RESTORE_PATIENCE);
	if (!is_permanent(error) && now < restore->give_up_at)
		return now + RETRY_INTERVAL;
	restore->error = error;
	restore->step = RESTORE_STEP_FINISHED;
	return now;
}

/* The upload would block other writes until its timeout. */
void backup_restore_cancel(struct backup_restore *restore)
{
	restore->step = RESTORE_STEP_END;
	buffer_clear(&restore->command);
	staging_end(&restore->command, &restore->upload);
}
