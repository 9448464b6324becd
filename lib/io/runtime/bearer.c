/*
 * bearer.c - see bearer.h. The files are checked with stat() rather than watched: they may be symbolic links, may be
 * replaced by renaming, or may be on a file system that reports no changes.
 */
#include "io/runtime/bearer.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/one_line.h"
#include "io/keys/key.h"
#include "mesh/tickets/jwt.h"
#include "core/wire/limits.h"

#define FILE_MAX (2 * ENTRY_TICKET_MAX + 64)   /* UTF-16, a mark, blank lines */

struct file {
	char *path;
	bool is_raw;
	struct stat seen;            /* when it was last read; zero: there was no file */
	bool was_missing;            /* at the last look */
	bool is_unusable;            /* when it was last read */
	struct buffer token;         /* empty: none */
	struct buffer presented;     /* what the entry holds now */
};

struct bearer {
	struct file file[CARD_TICKETS_MAX];
	size_t count;
};

/* Issuers answer in JSON, and jq prints a member of it as JSON again. */
static struct bytes without_quotes(struct bytes line)
{
	bool is_quoted = line.size >= 2 && line.data[0] == '"' && line.data[line.size - 1] == '"';

	return is_quoted ? bytes_of(line.data + 1, line.size - 2) : line;
}

/* On failure the old token stays. */
static enum error read_token(struct file *file)
{
	struct buffer text = {0};
	enum error error = key_read_file(file->path, false, FILE_MAX, &text);

	if (error == OK && file->is_raw) {
		if (text.size == 0 || text.size > ENTRY_TICKET_MAX)
			error = text.size == 0 ? ERROR_BAD_TEXT : ERROR_FULL;
	} else if (error == OK) {
		struct bytes line = without_quotes(one_line(text.data, text.size));

		buffer_drop_front(&text, (size_t)(line.data - text.data));
		text.size = line.size;
		if (text.size > ENTRY_TICKET_MAX)
			error = ERROR_FULL;
		else if (!jwt_is_shaped(buffer_bytes(&text)) || (file->token.size > 0 && jwt_is_cut_off(buffer_bytes(&text))))
			error = ERROR_BAD_TEXT;
	}
	if (error == OK) {
		struct buffer old = file->token;

		file->token = text;
		text = old;
	}
	buffer_fini(&text);
	return error == ERROR_FULL ? ERROR_FRAME_TOO_LARGE : error;
}

static enum error add_file(struct bearer *bearer, const char *path, bool is_raw)
{
	struct file *file = &bearer->file[bearer->count++];

	file->path = memory_copy_text(path);
	file->is_raw = is_raw;
	return stat(path, &file->seen) == 0 ? read_token(file) : ERROR_SYSTEM;
}

enum error bearer_add_raw(struct bearer *bearer, const char *path)
{
	return bearer->count < CARD_TICKETS_MAX ? add_file(bearer, path, true) : ERROR_FULL;
}

enum error bearer_open(char *const *path, size_t count, struct bearer **out, const char **what)
{
	struct bearer *bearer;
	enum error error = OK;

	if (count > CARD_TICKETS_MAX) {
		*what = path[CARD_TICKETS_MAX];
		return ERROR_FULL;
	}
	bearer = memory_new(sizeof *bearer);
	for (size_t i = 0; error == OK && i < count; i++) {
		*what = path[i];
		error = add_file(bearer, path[i], false);
	}
	if (error == OK) {
		*out = bearer;
	} else {
		int saved = errno;

		bearer_close(bearer);
		errno = saved;
	}
	return error;
}

void bearer_close(struct bearer *bearer)
{
	if (!bearer)
		return;
	for (size_t i = 0; i < bearer->count; i++) {
		memory_free(bearer->file[i].path);
		buffer_fini(&bearer->file[i].token);
		buffer_fini(&bearer->file[i].presented);
	}
	memory_free(bearer);
}

struct bytes bearer_ticket(const struct bearer *bearer, size_t n)
{
	return n < bearer->count ? buffer_bytes(&bearer->file[n].token) : (struct bytes){NULL, 0};
}

static bool is_same(const struct stat *a, const struct stat *b)
{
	return a->st_ino == b->st_ino && a->st_dev == b->st_dev && a->st_size == b->st_size &&
		a->st_mtim.tv_sec == b->st_mtim.tv_sec && a->st_mtim.tv_nsec == b->st_mtim.tv_nsec;
}

static void set_fault(struct node *node, const struct file *file, bool has_fault)
{
	char about[ENTRY_NAME_MAX], text[2 * ENTRY_NAME_MAX];

	snprintf(about, sizeof about, "ticket-file %s", file->path);
	snprintf(text, sizeof text, "ticket file '%.150s' is invalid or unreadable, so the previous ticket stays in force",
		file->path);
	node_set_fault(node, about, (struct node_fault){FAULT_TICKET_FILE, .text = has_fault ? text : NULL});
}

static void look(struct file *file, struct node *node, msec now, const struct log *log)
{
	struct stat seen = {0};
	bool was_missing = file->was_missing;

	file->was_missing = stat(file->path, &seen) != 0;
	if (file->was_missing)
		memset(&seen, 0, sizeof seen);
	/* A file that is missing only once may be in the middle of its replacement. */
	if (file->was_missing && !was_missing)
		return;
	if (is_same(&seen, &file->seen)) {
		/* No writer is at work, so this is a fault. A change of the file's mode or owner may also repair it. */
		if (file->is_unusable) {
			file->is_unusable = read_token(file) != OK;
			set_fault(node, file, file->is_unusable && file->token.size > 0);
		}
		return;
	}
	file->seen = seen;
	file->is_unusable = false;
	if (seen.st_ino == 0 && errno == ENOENT) {
		log_event(log, LOG_WARN, now, "ticket", "gone file=\"%s\"", file->path);
		buffer_clear(&file->token);
	} else if (read_token(file) != OK) {
		file->is_unusable = true;
		log_event(log, LOG_WARN, now, "ticket", "unusable file=\"%s\" kept=\"what it held before\"", file->path);
	} else {
		log_event(log, LOG_INFO, now, "ticket", "read file=\"%s\"", file->path);
	}
	if (!file->is_unusable)
		set_fault(node, file, false);
}

/* A renewal that is not valid yet waits for as long as the presented ticket is valid. */
static bool is_due(const struct file *file, msec wall)
{
	struct bytes token = buffer_bytes(&file->token), presented = buffer_bytes(&file->presented);

	if (bytes_equal(token, presented))
		return false;
	return file->is_raw || token.size == 0 || presented.size == 0 || jwt_claimed_at(token, wall) != JWT_EARLY ||
		jwt_claimed_at(presented, wall) != JWT_FINE;
}

void bearer_refresh(struct bearer *bearer, struct node *node, msec now, const struct log *log)
{
	msec wall = catalog_wall(node_catalog(node), now);
	bool changed = false;

	for (size_t i = 0; i < bearer->count; i++) {
		struct file *file = &bearer->file[i];

		look(file, node, now, log);
		changed |= is_due(file, wall);
	}
	if (!changed)
		return;
	/*
	 * All are removed before any is added, because two files may hold the same ticket. The entry is signed once,
	 * with all of them.
	 */
	for (size_t i = 0; i < bearer->count; i++)
		if (bearer->file[i].presented.size > 0)
			(bearer->file[i].is_raw ? node_remove_raw_ticket : node_remove_ticket)(node, now,
				buffer_bytes(&bearer->file[i].presented));
	for (size_t i = 0; i < bearer->count; i++) {
		struct file *file = &bearer->file[i];

		if (is_due(file, wall)) {
			buffer_assign(&file->presented, buffer_bytes(&file->token));
		}
		if (file->presented.size > 0) {
			bool added = (file->is_raw ? node_add_raw_ticket : node_add_ticket)(node, now, buffer_bytes(&file->presented));

			ASSERT(added);
		}
	}
}
