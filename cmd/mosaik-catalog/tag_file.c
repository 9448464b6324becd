/*
 * tag_file.c - see tag_file.h.
 */
#include "cmd/mosaik-catalog/tag_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "program/options/exit.h"
#include "program/options/tag_list.h"
#include "core/base/memory.h"
#include "io/os/file.h"
#include "node/node_card.h"

#define POLL_EVERY 250 /* msec */
#define FILE_MAX ((size_t)1 << 20) /* bytes; enough for the most and the longest tags in UTF-16 */

struct tag_file {
	const char *path;
	const struct texts *fixed;
	struct word_list tags;
	struct id polled, handled; /* the digests of the last reading, and of the last one that was applied or reported */
	msec poll_at;
};

struct tag_reading {
	struct buffer text;
	char problem[TAG_LIST_PROBLEM_SIZE]; /* "": none */
};

/* Returns the problem, or NULL. O_NONBLOCK keeps a FIFO from blocking the node. */
static const char *read_regular(const char *path, struct buffer *out)
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	const char *problem = "not a regular file";
	struct stat about;

	if (fd < 0)
		return strerror(errno);
	if (fstat(fd, &about) == 0 && S_ISREG(about.st_mode)) {
		int reason = file_read(fd, FILE_MAX, out);

		problem = reason == EFBIG ? "larger than 1 MiB" : reason != 0 ? strerror(reason) : NULL;
	}
	close(fd);
	return problem;
}

/* Returns a digest of the outcome. */
static struct id take_reading(const char *path, struct tag_reading *out)
{
	const char *problem = read_regular(path, &out->text);
	struct id digest = id_hash(buffer_bytes(&out->text));

	snprintf(out->problem, sizeof out->problem, "%s", problem ? problem : "");
	return id_derive(&digest, bytes_of_text(out->problem));
}

/* Replaces file->tags, or returns false with the reading's problem set. */
static bool adopt(struct tag_file *file, struct tag_reading *reading)
{
	struct word_list tags = {0};

	for (size_t i = 0; i < file->fixed->count; i++)
		words_add(&tags, bytes_of_text(file->fixed->text[i]));
	if (reading->problem[0] || !tag_list_parse(buffer_bytes(&reading->text), &tags, reading->problem)) {
		words_fini(&tags);
		return false;
	}
	words_fini(&file->tags);
	file->tags = tags;
	return true;
}

struct tag_file *tag_file_open(const char *path, const struct texts *fixed)
{
	struct tag_reading reading = {0};

	if (!path)
		return NULL;
	struct tag_file *file = memory_new(sizeof *file);

	*file = (struct tag_file){.path = path, .fixed = fixed};
	file->polled = file->handled = take_reading(path, &reading);
	if (!adopt(file, &reading))
		fail(EXIT_CONFIG, "config", NULL, "tag file '%s': %s", path, reading.problem);
	buffer_fini(&reading.text);
	return file;
}

void tag_file_close(struct tag_file *file)
{
	if (file)
		words_fini(&file->tags);
	memory_free(file);
}

struct texts tag_file_tags(const struct tag_file *file)
{
	return (struct texts){file->tags.word, (size_t)file->tags.count};
}

void tag_file_turn(struct tag_file *file, msec now, struct node *node)
{
	struct tag_reading reading = {0};

	if (now < tag_file_deadline(file))
		return;
	struct id digest = take_reading(file->path, &reading);

	if (id_equal(&digest, &file->polled) && !id_equal(&digest, &file->handled)) {
		file->handled = digest;
		if (adopt(file, &reading))
			node_card_set_tags(node, now, (const char *const *)file->tags.word, (size_t)file->tags.count);
		else
			warn("tag file '%s': %s; the tags stay as they were", file->path, reading.problem);
	}
	file->polled = digest;
	file->poll_at = now + POLL_EVERY;
	buffer_fini(&reading.text);
}

msec tag_file_deadline(const struct tag_file *file)
{
	return file ? file->poll_at : MSEC_NEVER;
}
