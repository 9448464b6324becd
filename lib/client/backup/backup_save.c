/*
 * backup_save.c - see backup_save.h.
 */
#include "client/backup/backup_save.h"

#include <string.h>

#include "stores/collections/export.h"
#include "stores/collections/result.h"

bool backup_save_ask(const struct backup_save *save, struct buffer *query)
{
	export_items(query, save->offset);
	return save->offset == 0;
}

enum backup_save_step backup_save_answer(struct backup_save *save, uint64_t wall, uint64_t version, struct bytes answer)
{
	struct result result;

	if (result_decode(answer, &result) != OK)
		return BACKUP_SAVE_MALFORMED;
	if (result.outcome == OUTCOME_NOTHING || (save->offset > 0 && version != save->store.version)) {
		save->offset = 0;
		return ++save->failures < BACKUP_SAVE_TRIES ? BACKUP_SAVE_MORE : BACKUP_SAVE_UNSTABLE;
	}
	if (result.outcome != OUTCOME_DONE || result.values != 1 || (result.count > 0 && result.value[0].size == 0))
		return BACKUP_SAVE_MALFORMED;
	if (save->offset == 0) {
		save->store.version = version;
		save->store.saved_at = wall;
		backup_write_header(save->writer, &save->store);
	}
	save->offset += result.value[0].size;
	if (backup_write_content(save->writer, result.value[0]) != OK)
		return BACKUP_SAVE_MALFORMED;
	if (result.count > 0)
		return BACKUP_SAVE_MORE;
	return backup_write_section_end(save->writer) == OK ? BACKUP_SAVE_DONE : BACKUP_SAVE_MALFORMED;
}

static bool has_same_name(const struct backup *backup, const struct backup_store *store)
{
	for (size_t i = 0; i < backup->count; i++)
		if (backup->store[i].shape.kind == store->shape.kind && strcmp(backup->store[i].name, store->name) == 0)
			return true;
	return false;
}

enum backup_loss backup_save_loss(const struct backup_store *earlier, const struct backup *next)
{
	const struct backup_store *store = backup_find(next, &earlier->id);

	if (store == NULL)
		return has_same_name(next, earlier) ? BACKUP_LOSS_OTHER_HISTORY : BACKUP_LOSS_MISSING;
	if (!id_is_zero(&earlier->history) && !id_equal(&earlier->history, &store->history))
		return BACKUP_LOSS_OTHER_HISTORY;
	if (store->is_rolled_back) /* its versions repeat, so a later one proves nothing */
		return BACKUP_LOSS_ROLLED_BACK;
	return store->version < earlier->version ? BACKUP_LOSS_EARLIER_VERSION : BACKUP_LOSS_NONE;
}
