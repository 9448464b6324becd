/* job_table.c - see job_table.h. */
#include "stores/outcomes/job_table.h"

#include "core/base/check.h"
#include "core/wire/cbor.h"

#define TIME_SIZE 8U

static void put_index_key(const struct job_record *record, struct bytes key, struct buffer *out)
{
	bool is_undated = record->ending != JOB_HAS_NOT_ENDED && record->ended_at == 0;
	msec time = job_record_is_plan(record) ? record->next_at : record->ended_at;

	bytes_put_be64(buffer_extend(out, TIME_SIZE), is_undated ? 0 : (uint64_t)time);
	buffer_append(out, key);
}

static struct stored_job job_of(const struct tree_entry *entry)
{
	struct stored_job job;
	bool is_valid = job_table_decode(tree_entry_value(entry), &job);

	ASSERT(is_valid);
	return job;
}

/* entry: one that has left `entries`, or NULL. */
static void unindex(struct job_table *table, const struct tree_entry *entry)
{
	struct buffer index_key = {0};

	if (entry == NULL)
		return;
	const struct stored_job job = job_of(entry);

	put_index_key(&job.record, tree_entry_key(entry), &index_key);
	tree_entry_drop(tree_remove(&table->by_time, buffer_bytes(&index_key)));
	table->failures -= job.record.ending == JOB_ENDED_FAILED;
	buffer_fini(&index_key);
}

bool job_table_decode(struct bytes stored, struct stored_job *out)
{
	struct bytes record;

	if (stored.size == 0 || stored.data[0] != JOB_TABLE_TAG)
		return false;
	stored = bytes_of(stored.data + 1, stored.size - 1);
	if (!cbor_bytes_next(&stored, &record) || !cbor_bytes_next(&stored, &out->priority) ||
		!cbor_bytes_next(&stored, &out->value) || stored.size > 0)
		return false;
	return job_record_read(record, &out->record) && job_record_is_valid(&out->record) &&
		(!job_record_is_plan(&out->record) || (out->record.next_at > 0 && out->priority.size + out->value.size == 0));
}

bool job_table_get(const struct job_table *table, struct bytes key, struct stored_job *out)
{
	const struct tree_entry *entry = table->entries.root != NULL ? tree_get(&table->entries, key) : NULL;

	if (entry != NULL)
		*out = job_of(entry);
	return entry != NULL;
}

void job_table_put(struct job_table *table, struct bytes key, const struct stored_job *job)
{
	struct buffer stored = {0}, record = {0}, index_key = {0};

	*buffer_extend(&stored, 1) = JOB_TABLE_TAG;
	job_record_put(&record, &job->record);
	cbor_put_buffer(&stored, &record);
	cbor_put_bytes(&stored, job->priority);
	cbor_put_bytes(&stored, job->value);
	put_index_key(&job->record, key, &index_key);
	struct tree_entry *old = tree_put(&table->entries, key, buffer_bytes(&stored));

	unindex(table, old);
	tree_entry_drop(old);
	tree_entry_drop(tree_put(&table->by_time, buffer_bytes(&index_key), bytes_of(NULL, 0)));
	table->failures += job->record.ending == JOB_ENDED_FAILED;
	buffer_fini(&stored);
	buffer_fini(&index_key);
}

struct tree_entry *job_table_remove(struct job_table *table, struct bytes key)
{
	struct tree_entry *old = table->entries.root != NULL ? tree_remove(&table->entries, key) : NULL;

	unindex(table, old);
	return old;
}

msec job_table_first_time(const struct job_table *table)
{
	return table->by_time.root != NULL ? (msec)bytes_get_be64(tree_entry_key(tree_at(&table->by_time, 0)).data)
					   : MSEC_NEVER;
}

void job_table_first_key(const struct job_table *table, struct buffer *out)
{
	struct bytes index_key = tree_entry_key(tree_at(&table->by_time, 0));

	buffer_assign(out, bytes_of(index_key.data + TIME_SIZE, index_key.size - TIME_SIZE));
}

struct job_table job_table_snapshot(const struct job_table *table)
{
	return (struct job_table){.entries = tree_snapshot(&table->entries), .failures = table->failures};
}

void job_table_empty(struct job_table *table, void (*empty_tree)(struct tree *tree))
{
	empty_tree(&table->entries);
	empty_tree(&table->by_time);
	table->failures = 0;
}

void job_table_discard(struct job_table *table, struct tree *sweeper)
{
	tree_discard(&table->entries, sweeper);
	tree_discard(&table->by_time, sweeper);
	table->failures = 0;
}

bool job_table_defragment(struct job_table *table)
{
	return tree_defragment(&table->entries) || tree_defragment(&table->by_time);
}

void job_table_repack(struct job_table *table)
{
	tree_repack(&table->entries);
	tree_repack(&table->by_time);
}

uint64_t job_table_waste(const struct job_table *table)
{
	return tree_waste(&table->entries) + tree_waste(&table->by_time);
}

void job_table_check(const struct job_table *table)
{
	struct tree_cursor cursor = tree_seek(&table->entries, 0);
	struct buffer index_key = {0};
	uint64_t failures = 0;

	tree_check(&table->entries);
	tree_check_order(&table->entries);
	for (const struct tree_entry *entry; (entry = tree_next(&cursor)) != NULL; buffer_clear(&index_key)) {
		const struct stored_job job = job_of(entry);

		put_index_key(&job.record, tree_entry_key(entry), &index_key);
		ASSERT(tree_get(&table->by_time, buffer_bytes(&index_key)) != NULL);
		failures += job.record.ending == JOB_ENDED_FAILED;
	}
	ASSERT(tree_count(&table->entries) == tree_count(&table->by_time) && failures == table->failures);
	buffer_fini(&index_key);
}
