/* sim_files.c - see sim_files.h. */
#include "sim_files.h"

#include <errno.h>

#include "client/logfiles/rotated_name.h"

void sim_files_fini(struct sim_files *files)
{
	for (size_t i = 0; i < SIM_FILES_MAX; i++) {
		ASSERT(files->file[i].handles == 0);
		buffer_fini(&files->file[i].content);
	}
}

struct sim_file *sim_files_find(struct sim_files *files, const char *path)
{
	for (size_t i = 0; i < SIM_FILES_MAX; i++)
		if (strcmp(files->file[i].path, path) == 0)
			return &files->file[i];
	return NULL;
}

struct sim_file *sim_files_create(struct sim_files *files, const char *path)
{
	struct sim_file *file = files->file;

	for (; file->path[0] || file->handles > 0; file++)
		ASSERT(file + 1 < files->file + SIM_FILES_MAX);
	buffer_fini(&file->content);
	files->clock++;
	*file = (struct sim_file){.born = files->clock, .modified = files->clock};
	sim_files_rename(files, file, path);
	return file;
}

void sim_files_rename(struct sim_files *files, struct sim_file *file, const char *path)
{
	ASSERT(file && strlen(path) < SIM_PATH_SIZE && (!*path || !sim_files_find(files, path)));
	memcpy(file->path, path, strlen(path) + 1);
	file->renamed = files->clock;
	files->was_renamed = true;
}

void sim_files_append(struct sim_files *files, struct sim_file *file, struct bytes data)
{
	buffer_append(&file->content, data);
	file->modified = ++files->clock;
	file->was_written = true;
}

void sim_files_resize(struct sim_files *files, struct sim_file *file, size_t size)
{
	size_t before = file->content.size;

	if (size > before)
		memset(buffer_extend(&file->content, size - before), 0, size - before);
	file->content.size = size;
	sim_files_append(files, file, bytes_of(NULL, 0));
}

void sim_files_send_events(struct sim_files *files, struct follower *follower)
{
	if (files->was_renamed)
		follower_on_rename(follower);
	files->was_renamed = false;
	for (int i = 0; i < SIM_FILES_MAX; i++) {
		if (files->file[i].was_written && files->file[i].handles > 0)
			follower_on_write(follower, i);
		files->file[i].was_written = false;
	}
}

/* ---- the follower's view ---- */

static struct sim_files *begin_call(struct sim_files *files)
{
	files->calls++;
	if (files->interrupt)
		files->interrupt(files->context);
	return files;
}

static struct file_facts facts_of(const struct sim_files *files, const struct sim_file *file)
{
	return (struct file_facts){files->device + 1, (uint64_t)(file - files->file) + 1,
		files->lacks_birth_times ? 0 : file->born, file->modified, file->content.size, !file->path[0], file->writers,
		file->renamed > file->modified ? file->renamed : file->modified, 0, false};
}

static bool is_reached(const char *const *pattern, size_t count, const char *path)
{
	for (size_t i = 0; i < count; i++)
		if (rotated_name_shares_directory(pattern[i], path))
			return true;
	return false;
}

/* As with readdir(3) and stat(2), the names are older than the facts. Directories have no wildcards. */
static void list(void *self, const char *const *pattern, size_t count, struct queue *out)
{
	struct sim_files *files = begin_call(self);

	for (size_t i = 0; i < SIM_FILES_MAX; i++)
		if (files->file[i].path[0] && is_reached(pattern, count, files->file[i].path))
			*(struct listed_file *)queue_put(out, sizeof(struct listed_file)) = (struct listed_file){
				.path = memory_copy_text(files->file[i].path)};
	for (size_t i = 0; i < out->count; i++) {
		struct listed_file *listed = (struct listed_file *)out->item + i;
		const struct sim_file *file = sim_files_find(begin_call(files), listed->path);

		if (file)
			listed->facts = facts_of(files, file);
		else
			listed->error = ENOENT;
	}
}

static int open_file(void *self, const char *path, int *handle)
{
	struct sim_files *files = begin_call(self);
	struct sim_file *file = sim_files_find(files, path);

	if (!file || file->open_error != 0)
		return file ? file->open_error : ENOENT;
	if (file->handles++ == 0)
		file->was_written = file->is_unpacked = false;
	*handle = (int)(file - files->file);
	return 0;
}

static struct sim_file *file_of(void *self, int handle)
{
	struct sim_files *files = begin_call(self);

	ASSERT(handle >= 0 && handle < SIM_FILES_MAX && files->file[handle].handles > 0);
	return &files->file[handle];
}

static void close_file(void *self, int handle)
{
	file_of(self, handle)->handles--;
}

static int describe(void *self, int handle, struct file_facts *out)
{
	const struct sim_file *file = file_of(self, handle);

	*out = facts_of(self, file);
	out->is_damaged = file->is_damaged;
	return 0;
}

static int read_file(void *self, int handle, uint64_t offset, size_t size, struct buffer *out)
{
	const struct sim_file *file = file_of(self, handle);
	size_t left = offset < file->content.size ? file->content.size - offset : 0;

	buffer_clear(out);
	if (left > 0)
		buffer_append(out, bytes_of(file->content.data + offset, left < size ? left : size));
	for (size_t i = 0; file->is_gzip && !file->is_unpacked && i < out->size; i++)
		out->data[i] ^= 1;
	return file->read_error;
}

static uint64_t hole_end(void *self, int handle, uint64_t offset)
{
	(void)file_of(self, handle);
	return offset;
}

static bool needs_polling(void *self)
{
	(void)self;
	return false;
}

static void list_if_stray(struct sim_files *files, const struct sim_file *file, struct queue *out)
{
	char *origin = rotated_name_origin(file->path, 0);

	if (origin ? !sim_files_find(files, origin) : rotated_name_is_gzip(file->path))
		*(struct listed_file *)queue_put(out,
			sizeof(struct listed_file)) = (struct listed_file){.path = memory_copy_text(file->path),
			.facts = facts_of(files, file)};
	memory_free(origin);
}

static void list_around(void *self, int handle, struct queue *out)
{
	struct sim_files *files = self;
	const char *path = file_of(self, handle)->path;

	for (size_t i = 0; path[0] && i < SIM_FILES_MAX; i++)
		if (rotated_name_shares_directory(path, files->file[i].path))
			list_if_stray(files, &files->file[i], out);
}

static void list_below(void *self, const char *directory, struct queue *out)
{
	struct sim_files *files = begin_call(self);
	size_t size = strlen(directory);

	for (const struct sim_file *file = files->file; file < files->file + SIM_FILES_MAX; file++)
		if (strncmp(file->path, directory, size) == 0 && strchr(file->path + size, '/') == strrchr(file->path, '/'))
			list_if_stray(files, file, out);
}

/* "/mnt" is another file system. */
static void list_tree(void *self, const char *directory, const struct queue *sought, struct queue *out)
{
	const struct sought_file *wanted = sought->item;
	struct sim_files *files = begin_call(self);

	for (const struct sim_file *file = files->file; file < files->file + SIM_FILES_MAX; file++) {
		if (strncmp(file->path, directory, strlen(directory)) != 0 || strncmp(file->path, "/mnt/", 5) == 0)
			continue;
		list_if_stray(files, file, out);
		for (size_t i = 0; i < sought->count; i++)
			if (wanted[i].inode == facts_of(files, file).inode ||
				strcmp(wanted[i].name, rotated_name_base(file->path)) == 0)
				*(struct listed_file *)queue_put(out,
					sizeof(struct listed_file)) = (struct listed_file){.path = memory_copy_text(file->path),
					.facts = facts_of(files, file)};
	}
}

static void search(void *self, const char *path, enum search_scope scope, const struct queue *sought, struct queue *out)
{
	ASSERT(scope != SEARCH_DIRECTORY);
	if (scope == SEARCH_TREE)
		list_tree(self, path, sought, out);
	else
		list_below(self, path, out);
}

static int unpack(void *self, int handle)
{
	struct sim_file *file = file_of(self, handle);

	((struct sim_files *)self)->unpacks++;
	file->is_unpacked = file->is_gzip;
	return file->is_gzip ? 0 : EILSEQ;
}

static void require_sync(void *self, int handle)
{
	struct sim_file *file = file_of(self, handle);

	file->synced = file->content.size;
}

const struct file_system_ops sim_files_ops = {list, open_file, close_file, describe, read_file, hole_end, needs_polling,
	list_around, search, unpack, require_sync};
