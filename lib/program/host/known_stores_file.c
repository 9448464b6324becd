/*
 * known_stores_file.c - see known_stores_file.h.
 */
#include "program/host/known_stores_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "program/session/farewell.h"
#include "core/base/memory.h"
#include "node/holders.h"
#include "node/known_stores.h"
#include "io/os/async_job.h"
#include "io/os/directory.h"
#include "io/os/file.h"

#define NAME "known-stores"
#define RETRY_AFTER 5000 /* msec */
#define GOODBYES_WITHIN 250 /* msec */
#define LAST_WRITE_WITHIN 5000 /* msec; up to two writes of four syncs each */

/* SHORT_FILE is left by rekey or by an earlier version. It is read last, and removed when STORES_FILE has its entries. */
enum { SHORT_FILE, STORES_FILE, HOLDERS_FILE, FILES };
static const char *const names[FILES] = {NAME, NAME ".2", NAME ".spools"};

/* An abandoned write outlives `file`, so the thread uses only the other fields. */
struct known_stores_write {
	struct known_stores_file *file;
	char *directory;
	char node[ID_SHORT_SIZE]; /* names the temporary file, because nodes may share the directory */
	struct buffer content[FILES]; /* empty: that file stays */
	uint64_t changes;
	int error;
};

static void run_write(void *self)
{
	struct known_stores_write *write = self;
	char temporary[sizeof NAME + ID_SHORT_SIZE], path[PATH_MAX];

	snprintf(temporary, sizeof temporary, NAME ".%s", write->node);
	for (size_t i = FILES; write->error == 0 && i-- > STORES_FILE;)
		if (write->content[i].size > 0)
			write->error = file_replace(write->directory,
				&(struct file_replacement){.name = names[i],
					.temporary = temporary,
					.mode = 0600,
					.is_synced = true,
					.content = buffer_bytes(&write->content[i])});
	if (write->error == 0 && directory_join(write->directory, names[SHORT_FILE], path) == 0 && unlink(path) != 0)
		write->error = errno == ENOENT ? 0 : errno;
}

static void free_write(void *self)
{
	struct known_stores_write *write = self;

	memory_free(write->directory);
	for (size_t i = 0; i < FILES; i++)
		buffer_fini(&write->content[i]);
	memory_free(write);
}

static void end_write(void *self)
{
	struct known_stores_write *write = self;
	char text[ENTRY_NAME_MAX + 1];

	snprintf(text, sizeof text, "cannot write '" NAME "': %s; a restart would forget what has vanished",
		strerror(write->error));
	node_set_fault(runtime_node(write->file->session->runtime), NAME,
		(struct node_fault){FAULT_DISK, .text = write->error != 0 && write->error != ENOENT ? text : NULL});
	write->file->job = NULL;
	if (write->error == 0 || write->error == ENOENT)
		node_known_stores(runtime_node(write->file->session->runtime))->first_unstored = write->error == 0
			? write->changes + 1
			: 0;
	if (write->error == 0) {
		write->file->written = write->changes;
		write->file->retry_at = 0;
	}
	free_write(write);
}

static enum error decode(struct session *session, size_t number, struct bytes content)
{
	struct runtime *runtime = session->runtime;

	if (number == HOLDERS_FILE)
		return holders_decode(node_holders(runtime_node(runtime)), runtime_now(runtime), runtime_wall(runtime),
			content);
	return known_stores_decode(content, &session->common->network, node_known_stores(runtime_node(runtime)));
}

/* Returns false if the file exists, but is unusable. */
static bool read_file(struct session *session, const char *directory, size_t number)
{
	const char *name = names[number];
	struct buffer content = {0};
	char path[PATH_MAX];
	int error = directory[0] ? directory_join(directory, name, path) : ENOENT;

	if (error == 0)
		error = file_read_path(path, KNOWN_STORES_SIZE_MAX, &content);
	if (error == 0 && decode(session, number, buffer_bytes(&content)) == ERROR_MALFORMED)
		error = EBADMSG;
	buffer_fini(&content);
	if (error == 0 || error == ENOENT || error == ENOTDIR)
		return true;
	warn("cannot read '%s/%s': %s; status and backups may miss stores that stopped before this start", directory, name,
		error == EBADMSG ? "it is empty or damaged" : strerror(error));
	return error == ENAMETOOLONG || (error == EACCES && access(path, F_OK) != 0); /* the directory is unusable */
}

static void report_damage(struct session *session, const char *directory, uint64_t files)
{
	struct runtime *runtime = session->runtime;
	char host[ENTRY_HOST_MAX + 1], label[ENTRY_NAME_MAX + 1];
	const char *host_name = session_host_name(session->common, host);

	if (snprintf(label, sizeof label, "%s:%s", host_name ? host_name : "", directory) < 0 || session->common->no_names ||
		!card_is_name(bytes_of_text(label)))
		id_format_short(&session->identity.public_key, label);
	holders_note_damage(node_holders(runtime_node(runtime)), runtime_now(runtime), runtime_wall(runtime),
		(struct report_backlog){.name = bytes_of_text(NAME), .label = bytes_of_text(label), .damaged_files = files});
}

void known_stores_file_peek(const char *directory, const struct id *network, struct known_stores *out)
{
	struct buffer content = {0};
	char path[PATH_MAX];

	if (directory_join(directory, NAME ".2", path) == 0 && file_read_path(path, KNOWN_STORES_SIZE_MAX, &content) == 0)
		(void)!known_stores_decode(buffer_bytes(&content), network, out);
	buffer_fini(&content);
}

void known_stores_file_open(struct known_stores_file *file, struct session *session, const char *directory)
{
	uint64_t damaged = 0;

	for (size_t i = FILES; i-- > 0;)
		damaged += !read_file(session, directory, i);
	if (damaged > 0)
		report_damage(session, directory, damaged);
	if (node_holders(runtime_node(session->runtime))->table.count > 0)
		farewell_collect(session);
	*file = (struct known_stores_file){.session = session, .directory = directory};
	node_known_stores(runtime_node(session->runtime))->first_unstored = directory[0] != '\0';
}

void known_stores_file_turn(struct known_stores_file *file, msec now)
{
	static const struct async_job_ops ops = {run_write, end_write, free_write};
	struct node *node = runtime_node(file->session->runtime);
	struct known_stores *known = node_known_stores(node);
	struct known_stores_write *write;

	known_stores_observe(known, now, node_catalog(node));
	uint64_t changes = node_known_changes(node);

	if (changes == file->written || !file->directory[0] || file->job || now < file->retry_at)
		return;
	write = memory_new(sizeof *write);
	*write = (struct known_stores_write){.file = file, .directory = memory_copy_text(file->directory), .changes = changes};
	id_format_short(&node_catalog(node)->self, write->node);
	known_stores_encode(known, &file->session->common->network, KNOWN_STORES_FORMATS, &write->content[STORES_FILE]);
	if (file->written == 0 || node_holders(node)->table.count > 0) /* the table never becomes empty again */
		holders_encode(node_holders(node), now, runtime_wall(file->session->runtime), &write->content[HOLDERS_FILE]);
	file->retry_at = now + RETRY_AFTER;
	file->job = async_job_start(runtime_loop(file->session->runtime), &ops, write);
	if (!file->job)
		free_write(write);
}

static void begin_stop(struct known_stores_file *file, msec now)
{
	bool has_spools = file->directory[0] && node_holders(runtime_node(file->session->runtime))->table.count > 0;

	node_stop_confirming(runtime_node(file->session->runtime));
	file->phase = has_spools ? KNOWN_FILE_LISTENING : KNOWN_FILE_STOPPED;
	file->phase_ends_at = now + GOODBYES_WITHIN;
}

bool known_stores_file_stop(struct known_stores_file *file, msec now)
{
	if (file->phase == KNOWN_FILE_RUNNING)
		begin_stop(file, now);
	if (file->phase != KNOWN_FILE_STOPPED)
		known_stores_file_turn(file, now);
	if (file->phase == KNOWN_FILE_LISTENING &&
		(now >= file->phase_ends_at || !node_knows_running_spool(runtime_node(file->session->runtime), now))) {
		file->phase = KNOWN_FILE_FLUSHING;
		file->phase_ends_at = now + LAST_WRITE_WITHIN;
	}
	if (file->phase == KNOWN_FILE_FLUSHING && (now >= file->phase_ends_at || !file->job))
		file->phase = KNOWN_FILE_STOPPED;
	return file->phase == KNOWN_FILE_STOPPED;
}

msec known_stores_file_deadline(const struct known_stores_file *file, bool is_stopping)
{
	struct node *node = runtime_node(file->session->runtime);
	msec due = known_stores_deadline(node_known_stores(node), node_catalog(node));

	if (file->phase == KNOWN_FILE_LISTENING || file->phase == KNOWN_FILE_FLUSHING)
		return msec_min(due, file->phase_ends_at);
	return is_stopping ? MSEC_NEVER : due;
}

void known_stores_file_close(struct known_stores_file *file)
{
	async_job_abandon(file->job);
	file->job = NULL;
}
