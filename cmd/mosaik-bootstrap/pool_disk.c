/* pool_disk.c - see pool_disk.h. */
#include "cmd/mosaik-bootstrap/pool_disk.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "program/client/placement_group.h"
#include "program/host/data_drop.h"
#include "core/base/memory.h"
#include "core/base/text.h"
#include "core/wire/placed_id.h"
#include "disk/raftlog/store_directory.h"
#include "disk/raftlog/store_survey.h"
#include "io/os/directory.h"
#include "io/os/directory_move.h"
#include "io/os/file.h"
#include "io/os/thread_pool.h"
#include "node/known_stores.h"

#define MEMORY_FILE "pool"
#define PLACEMENT_FILE "placement"
#define DROPPED_PREFIX "dropped-"

/* A job may outlive its pool_disk, so the thread uses only its own copies. */
struct pool_disk_job {
	struct thread_pool_task task;
	struct list place;
	struct pool_disk *disk; /* NULL: abandoned */
	char *data;
	uint64_t generation;
	struct id group;
	struct id history; /* that is not set aside; zero: none */
	struct buffer content;
	char kept[STORE_PATH_MAX]; /* where it has set a directory aside; empty: it has not */
	int error;
};

/* ---- at the start ---- */

static int read_file(const char *directory, const char *name, struct buffer *out)
{
	char path[PATH_MAX];
	int error = directory_join(directory, name, path);

	return error != 0 ? error : file_read_path(path, POOL_FILE_MAX, out);
}

static void warn_unreadable(const char *directory, const char *name, int error)
{
	if (error != ENOENT && error != ENOTDIR)
		warn("cannot read '%s/%s': %s; it is restored from the pool's registry", directory, name,
			error != 0 ? strerror(error) : "it is damaged");
}

void pool_disk_read_memory(const struct pool_disk *disk, struct pool_memory *out)
{
	struct buffer content = {0};
	int error = read_file(disk->data, MEMORY_FILE, &content);

	*out = (struct pool_memory){0};
	if (error != 0 || pool_memory_decode(buffer_bytes(&content), out) != OK)
		warn_unreadable(disk->data, MEMORY_FILE, error);
	buffer_fini(&content);
}

static void read_copy(const struct pool_disk *disk, const char *path, const struct id *group, struct pool_agent *agent)
{
	struct pool_placement placement;
	struct buffer content = {0};
	int error = read_file(path, PLACEMENT_FILE, &content);

	if (error != 0 || pool_placement_decode(buffer_bytes(&content), &placement) != OK) {
		warn_unreadable(path, PLACEMENT_FILE, error);
	} else {
		struct id expected = placement_group(&placement.record, disk->session->common);

		if (id_equal(&expected, group))
			pool_agent_add_copy(agent, &placement, store_survey_written_at(path));
		else
			warn("'%s' holds %s '%s' of another network secret, which is not served. Restore that secret, or move "
			     "the data with 'mosaik node rekey'",
				path, placement.record.spec.kind, placement.record.spec.name);
	}
	buffer_fini(&content);
}

void pool_disk_read_copies(const struct pool_disk *disk, struct pool_agent *agent)
{
	DIR *listing = opendir(disk->data);
	const struct dirent *entry;
	char path[PATH_MAX];
	struct id group;

	while (listing && (entry = readdir(listing)) != NULL) {
		if (directory_join(disk->data, entry->d_name, path) != 0)
			continue;
		if (id_from_hex(entry->d_name, &group) == OK)
			read_copy(disk, path, &group, agent);
		else if (text_starts_with(bytes_of_text(entry->d_name), DROPPED_PREFIX))
			directory_remove(path);
	}
	if (listing)
		closedir(listing);
}

void pool_disk_report_unserved(struct session *session, const char *data, bool is_own)
{
	struct node *node = runtime_node(session->runtime);
	char path[PATH_MAX], text[ENTRY_NAME_MAX + 1];
	DIR *listing = opendir(data);
	const struct dirent *entry;
	size_t count = 0;
	struct id group;

	while (listing && (entry = readdir(listing)) != NULL) {
		if (id_from_hex(entry->d_name, &group) != OK ||
			snprintf(path, sizeof path, "%s/%s/" PLACEMENT_FILE, data, entry->d_name) >= (int)sizeof path ||
			access(path, F_OK) != 0)
			continue;
		struct seen_store *seen = id_table_get(&node_known_stores(node)->stores, &group);

		count++;
		if (seen)
			seen->is_placed = true;
	}
	if (listing)
		closedir(listing);
	if (count == 0 || !is_own)
		return;
	snprintf(text, sizeof text,
		"the data directory has %zu placed store%s, but the daemon has no pool. Restart it with --pool", count,
		count == 1 ? "" : "s");
	warn("%s", text);
	node_set_trouble(node, "no pool", text);
}

/* ---- in a thread ---- */

static int replace_file(const char *directory, const char *name, struct bytes content)
{
	struct buffer present = {0};
	char temporary[sizeof PLACEMENT_FILE ".new"];
	bool is_equal = read_file(directory, name, &present) == 0 && bytes_equal(buffer_bytes(&present), content);

	buffer_fini(&present);
	snprintf(temporary, sizeof temporary, "%s.new", name);
	const struct file_replacement file = {name, temporary, 0600, .is_synced = true, .content = content};

	return is_equal ? 0 : file_replace(directory, &file);
}

static void run_store(void *self)
{
	struct pool_disk_job *job = self;
	char path[STORE_PATH_MAX], name[ID_TEXT_SIZE];

	id_format(&job->group, name);
	if (snprintf(path, sizeof path, "%s/%s", job->data, name) >= (int)sizeof path || access(path, F_OK) != 0)
		job->error = store_directory_create(job->data, &job->group, path);
	if (job->error == 0)
		job->error = replace_file(path, PLACEMENT_FILE, buffer_bytes(&job->content));
}

static void erase_remnants(const char *data, const struct tombstones *destroyed)
{
	DIR *listing = opendir(data);
	const struct dirent *entry;
	char path[PATH_MAX];

	while (listing && (entry = readdir(listing)) != NULL)
		if (pool_file_is_remnant(entry->d_name, destroyed) && directory_join(data, entry->d_name, path) == 0 &&
			unlink(path) != 0)
			directory_remove(path);
	if (listing)
		closedir(listing);
}

/* A former host of a store learns of its end only by the tombstone. */
static void run_remember(void *self)
{
	struct pool_disk_job *job = self;
	struct pool_memory memory;

	if (pool_memory_decode(buffer_bytes(&job->content), &memory) == OK) {
		erase_remnants(job->data, &memory.tombstones);
		pool_memory_fini(&memory);
	}
	job->error = replace_file(job->data, MEMORY_FILE, buffer_bytes(&job->content));
}

static void run_erase_store(void *self)
{
	struct pool_disk_job *job = self;

	job->error = data_drop_files(job->data, &job->group);
	if (job->error == ENOENT)
		job->error = 0;
}

static void run_erase_all(void *self)
{
	struct pool_disk_job *job = self;
	struct tombstones own = {0};

	(void)tombstones_add(&own, (struct tombstone){.generation = placed_id_generation(&job->group)});
	erase_remnants(job->data, &own);
	tombstones_fini(&own);
	run_erase_store(job);
}

static void run_set_aside(void *self)
{
	struct pool_disk_job *job = self;

	if (!store_survey_may_have_history(job->data, &job->group)) {
		run_erase_store(job);
		return;
	}
	job->error = store_survey_keep_aside(job->data, &job->group, job->kept);
	if (job->error != 0)
		job->kept[0] = '\0';
}

static bool has_own_history(const struct pool_disk_job *job)
{
	struct store_summary summary;

	return !id_is_zero(&job->history) && store_survey_summary(job->data, &job->group, &summary) &&
		id_equal(&summary.lineage, &job->history);
}

/* The agent has a copy for every placement that can be read, so one that is found here is only damaged. */
static void run_store_empty(void *self)
{
	struct pool_disk_job *job = self;
	char path[PATH_MAX], name[ID_TEXT_SIZE];

	id_format(&job->group, name);
	if (snprintf(path, sizeof path, "%s/%s/" PLACEMENT_FILE, job->data, name) < (int)sizeof path &&
		access(path, F_OK) != 0 && !has_own_history(job))
		run_set_aside(job);
	if (job->error == 0)
		run_store(job);
}

/* ---- on the loop ---- */

static void end_job(void *self)
{
	struct pool_disk_job *job = self;

	if (job->kept[0])
		warn("a directory may have data that no store of the pool owns, so it was renamed to '%s'; "
		     "see 'Kept copies' in mosaik-pool(7)",
			job->kept);
	if (job->disk) {
		list_remove(&job->place);
		job->disk->done(job->disk->self, job->generation, job->error);
	}
	buffer_fini(&job->content);
	memory_free(job->data);
	memory_free(job);
}

static struct pool_disk_job *new_job(struct pool_disk *disk, const struct pool_record *record)
{
	struct pool_disk_job *job = memory_new(sizeof *job);

	job->disk = disk;
	job->data = memory_copy_text(disk->data);
	list_append(&disk->jobs, &job->place);
	if (record) {
		job->generation = record->generation;
		job->group = placement_group(record, disk->session->common);
	}
	return job;
}

static void submit(struct pool_disk_job *job, thread_pool_step *run)
{
	thread_pool_submit(runtime_loop(job->disk->session->runtime), &job->task, run, end_job, job);
}

void pool_disk_store(struct pool_disk *disk, const struct pool_placement *placement)
{
	struct pool_disk_job *job = new_job(disk, &placement->record);

	pool_placement_encode(placement, &job->content);
	submit(job, run_store);
}

void pool_disk_store_empty(struct pool_disk *disk, const struct pool_placement *placement)
{
	struct pool_disk_job *job = new_job(disk, &placement->record);

	pool_placement_encode(placement, &job->content);
	job->history = pool_trust_own_history(&placement->record, &disk->session->identity.public_key);
	submit(job, run_store_empty);
}

void pool_disk_erase(struct pool_disk *disk, const struct pool_record *record, enum pool_erasure erasure)
{
	static thread_pool_step *const run[] =
		{[ERASE_DESTROYED] = run_erase_all, [ERASE_MOVED] = run_erase_store, [ERASE_SET_ASIDE] = run_set_aside};

	submit(new_job(disk, record), run[erasure]);
}

void pool_disk_remember(struct pool_disk *disk, const struct pool_memory *memory)
{
	struct pool_disk_job *job = new_job(disk, NULL);

	pool_memory_encode(memory, &job->content);
	submit(job, run_remember);
}

void pool_disk_close(struct pool_disk *disk)
{
	LIST_EACH_OF (struct pool_disk_job, job, place, &disk->jobs)
		job->disk = NULL;
}
