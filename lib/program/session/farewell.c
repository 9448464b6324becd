/* farewell.c - see farewell.h. */
#include "program/session/farewell.h"

#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "program/session/session.h"
#include "io/os/file.h"
#include "node/holders.h"
#include "node/known_stores.h"

#define PREFIX "farewell."

static int open_directory(const struct session *session)
{
	return session->common->no_local ? -1 : local_folder(&session->common->network);
}

void farewell_write(const struct session *session)
{
	struct runtime *runtime = session->runtime;
	char temporary[sizeof PREFIX + ID_SHORT_SIZE] = "." PREFIX;
	struct buffer content = {0};

	node_encode_farewell(runtime_node(runtime), runtime_now(runtime), runtime_wall(runtime), &content);
	int directory = content.size > 0 ? open_directory(session) : -1;

	if (directory >= 0) {
		id_format_short(&node_holders(runtime_node(runtime))->table.slot[0].key, temporary + strlen(temporary));
		(void)file_replace_at(directory,
			&(struct file_replacement){temporary + 1, temporary, .mode = 0600, .content = buffer_bytes(&content)});
		close(directory);
	}
	buffer_fini(&content);
}

static void collect(struct runtime *runtime, int directory, const char *name)
{
	int fd = openat(directory, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	struct buffer content = {0};

	if (fd < 0)
		return;
	if (file_read(fd, KNOWN_STORES_SIZE_MAX, &content) == 0 &&
		node_accept_farewell(runtime_node(runtime), runtime_now(runtime), runtime_wall(runtime),
			buffer_bytes(&content)) == OK)
		(void)unlinkat(directory, name, 0);
	close(fd);
	buffer_fini(&content);
}

void farewell_collect(const struct session *session)
{
	int directory = open_directory(session);
	DIR *entries = directory >= 0 ? fdopendir(directory) : NULL;
	const struct dirent *entry;

	while (entries && (entry = readdir(entries)) != NULL)
		if (strncmp(entry->d_name, PREFIX, strlen(PREFIX)) == 0)
			collect(session->runtime, directory, entry->d_name);
	if (entries)
		closedir(entries);
	else if (directory >= 0)
		close(directory);
}
