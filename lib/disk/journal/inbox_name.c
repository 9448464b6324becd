/* inbox_name.c - see inbox_name.h. */
#include "disk/journal/inbox_name.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define NUMBER_MAX (UINT64_MAX / 8) /* of orders, counts and offsets, so that their sums cannot overflow */

static const char *const suffix[] = {"records", "claimed", "damaged", "command"};

void inbox_name_format(const struct inbox_name *name, char out[INBOX_NAME_SIZE])
{
	char middle[128], group[ID_TEXT_SIZE];

	id_format(&name->command.group, group);
	if (name->kind == INBOX_FILE_COMMAND)
		snprintf(middle, sizeof middle, "%d.%" PRIu64 ".%s", (int)name->command.kind, name->command.value, group);
	else if (name->kind == INBOX_FILE_CLAIMED)
		snprintf(middle, sizeof middle, "%" PRIu64 ".%" PRIu64 ".%" PRIu64, name->count, name->index, name->offset);
	else
		snprintf(middle, sizeof middle, "%" PRIu64, name->count);
	snprintf(out, INBOX_NAME_SIZE, "%020" PRIu64 ".%" PRIu64 ".%s.%.7s", name->order, name->random, middle,
		suffix[name->kind]);
}

/* Reads a number and the dot after it. */
static uint64_t next_number(const char **text)
{
	char *end;
	uint64_t number = strtoull(*text, &end, 10);

	*text = *end == '.' ? end + 1 : end;
	return number;
}

static bool parse_command(const char *text, struct inbox_command *out)
{
	uint64_t kind = next_number(&text);
	char group[ID_TEXT_SIZE];

	if (kind > INBOX_DELETE_GROUP)
		return false;
	out->kind = (enum inbox_command_kind)kind;
	out->value = next_number(&text);
	snprintf(group, sizeof group, "%.64s", text);
	return id_from_hex(group, &out->group) == OK;
}

bool inbox_name_parse(const char *text, struct inbox_name *out)
{
	const char *dot = strrchr(text, '.'), *at = text;
	struct inbox_name name = {.kind = INBOX_FILE_RECORDS};
	char again[INBOX_NAME_SIZE];

	for (size_t i = 0; dot && i < sizeof suffix / sizeof suffix[0]; i++)
		if (strcmp(dot + 1, suffix[i]) == 0)
			name.kind = (enum inbox_file_kind)i;
	name.order = next_number(&at);
	name.random = next_number(&at);
	if (name.kind != INBOX_FILE_COMMAND)
		name.count = next_number(&at);
	else if (!parse_command(at, &name.command))
		return false;
	if (name.kind == INBOX_FILE_CLAIMED) {
		name.index = next_number(&at);
		name.offset = next_number(&at);
	}
	inbox_name_format(&name, again);
	if (strcmp(again, text) != 0 || name.order > NUMBER_MAX || name.count > NUMBER_MAX || name.index > name.count ||
		name.offset > NUMBER_MAX)
		return false;
	*out = name;
	return true;
}

int inbox_name_directory(const char *directory, const struct id *stream, char out[STORE_PATH_MAX])
{
	char id[ID_TEXT_SIZE];

	id_format(stream, id);
	return snprintf(out, STORE_PATH_MAX, "%s/%s/inbox", directory, id) < STORE_PATH_MAX - INBOX_NAME_SIZE ? 0
													      : ENAMETOOLONG;
}

static void remove_if_abandoned(int directory, const char *name)
{
	int fd = openat(directory, name, O_RDWR | O_CLOEXEC | O_NONBLOCK);

	if (fd < 0)
		return;
	if (flock(fd, LOCK_EX | LOCK_NB) == 0)
		(void)unlinkat(directory, name, 0);
	close(fd);
}

static int compare(const void *a, const void *b)
{
	const struct inbox_name *one = a, *other = b;

	if (one->order != other->order)
		return one->order < other->order ? -1 : 1;
	return one->random < other->random ? -1 : one->random > other->random;
}

int inbox_name_list(int directory, struct queue *out)
{
	int fd = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *list = fd < 0 ? NULL : fdopendir(fd);
	const struct dirent *entry;
	int error;

	if (!list) {
		error = errno;
		if (fd >= 0)
			close(fd);
		return error;
	}
	for (errno = 0; (entry = readdir(list)) != NULL; errno = 0) {
		size_t digits = strspn(entry->d_name, "0123456789");
		struct inbox_name name;

		if (digits > 0 && strcmp(entry->d_name + digits, INBOX_TEMPORARY) == 0)
			remove_if_abandoned(directory, entry->d_name);
		else if (inbox_name_parse(entry->d_name, &name))
			*(struct inbox_name *)queue_put(out, sizeof name) = name;
	}
	error = errno;
	closedir(list);
	if (out->count > 0)
		qsort(out->item, out->count, sizeof(struct inbox_name), compare);
	return error;
}
