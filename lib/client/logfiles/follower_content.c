/* follower_content.c - compares files with positions and with each other, by samples from both ends. */
#include "client/logfiles/follower_internal.h"
#include "client/logfiles/rotated_name.h"

#define HOLE_MIN 4 /* bytes; fewer NUL bytes can begin a character of UTF-16 or UTF-32 */

static size_t sample_size(uint64_t available)
{
	return available < FOLLOWER_SAMPLE ? (size_t)available : FOLLOWER_SAMPLE;
}

static struct bytes read_into(struct follower *follower, int handle, uint64_t offset, size_t size, struct buffer *out)
{
	int error = follower->options.ops->read(follower->options.files, handle, offset, size, out);

	if (error != 0) {
		follower->error = error;
		buffer_clear(out);
	}
	return buffer_bytes(out);
}

struct bytes follower_load(struct follower *follower, int handle, uint64_t offset, size_t size)
{
	return read_into(follower, handle, offset, size, &follower->window);
}

void follower_set_birth(struct follower *follower, struct followed *file, uint64_t born)
{
	if (born == file->facts.born)
		return;
	file->facts.born = born;
	if (file->id != 0)
		follower_store_file(follower, file);
}

void follower_describe(struct follower *follower, msec now, struct followed *file)
{
	struct file_facts facts;
	int error = follower->options.ops->describe(follower->options.files, file->handle, &facts);

	if (error != 0) {
		follower->error = error;
		return;
	}
	if (facts.size != file->facts.size)
		file->changed_at = now;
	follower_set_birth(follower, file, facts.born);
	file->facts = facts;
}

uint64_t follower_skip_zeros(struct follower *follower, int handle, uint64_t offset)
{
	for (size_t size = FOLLOWER_SAMPLE;; size = FOLLOWER_WINDOW) {
		struct bytes data = follower_load(follower, handle, offset, size);
		size_t zeros = 0;

		while (zeros < data.size && data.data[zeros] == 0)
			zeros++;
		if (zeros < size)
			return offset + zeros;
		offset = follower->options.ops->hole_end(follower->options.files, handle, offset + zeros);
	}
}

/* A writer without O_APPEND keeps its offset when its file is truncated. That leaves a hole, which is not part of a line. */
uint64_t follower_find_start(struct follower *follower, int handle)
{
	uint64_t start = follower_skip_zeros(follower, handle, 0);

	return start < HOLE_MIN ? 0 : start;
}

static struct checksum tail_before(struct follower *follower, int handle, uint64_t offset)
{
	return checksum_of(read_into(follower, handle, offset - sample_size(offset), sample_size(offset), &follower->sample));
}

static bool has_head(struct follower *follower, int handle, const struct file_position *position, size_t size)
{
	return bytes_equal(read_into(follower, handle, position->start, size, &follower->sample),
		bytes_of(position->head, size));
}

bool follower_continues(struct follower *follower, int handle, const struct file_position *position)
{
	if (position->offset == 0)
		return true;
	struct checksum tail = tail_before(follower, handle, position->offset);
	return memcmp(&tail, &position->tail, sizeof tail) == 0 && has_head(follower, handle, position, position->head_size);
}

bool follower_advance(struct follower *follower, int handle, struct bytes data, uint64_t offset, struct file_position *at)
{
	bool is_first = at->head_size == 0;
	uint64_t size = offset - at->offset;
	size_t shared = size <= data.size ? sample_size(size) : 0; /* bytes of the new tail that are also in `data` */

	ASSERT(offset > at->offset);
	if (at->start + at->head_size == at->offset) {
		size_t added = sample_size(offset - at->start) - at->head_size;

		if (data.size < added || data.size == 0)
			return false;
		memcpy(at->head + at->head_size, data.data, added);
		at->head_size += added;
	}
	at->offset = offset;
	at->tail = tail_before(follower, handle, offset);
	if (follower->sample.size < sample_size(offset))
		return false;
	if (shared > 0 &&
		memcmp(data.data + size - shared, follower->sample.data + follower->sample.size - shared, shared) != 0)
		return false;
	/* No earlier position can reveal a truncation during the first read. */
	return !is_first ||
		(follower_find_start(follower, handle) == at->start && has_head(follower, handle, at, at->head_size));
}

struct file_position follower_position_at(struct follower *follower, const struct followed *file, uint64_t offset)
{
	uint64_t start = follower_find_start(follower, file->handle);
	struct file_position end = {.start = start, .offset = start, .modified = file->facts.modified};
	struct bytes data = follower_load(follower, file->handle, start, FOLLOWER_SAMPLE);

	if (start < offset && follower_advance(follower, file->handle, data, offset, &end))
		return end;
	return (struct file_position){.modified = file->facts.modified};
}

struct file_position follower_end_of(struct follower *follower, const struct followed *file)
{
	return follower_position_at(follower, file, file->facts.size);
}

struct file_position follower_after_last_line(struct follower *follower, const struct followed *file)
{
	for (uint64_t from = file->facts.size; from > 0 && follower->error == 0;) {
		size_t size = from < FOLLOWER_WINDOW ? from : FOLLOWER_WINDOW;
		struct bytes text = follower_load(follower, file->handle, from -= size, size);
		const uint8_t *last = text.size > 0 ? memrchr(text.data, '\n', text.size) : NULL;

		if (last)
			return follower_position_at(follower, file, from + (size_t)(last - text.data) + 1);
	}
	return follower_position_at(follower, file, 0);
}

/* Lines that are written between the copy and the truncation may be read, although the copy lacks them. Such a copy is older
 * than the position, which distinguishes it from a later file with the same header. */
bool follower_is_short_copy(struct follower *follower, const struct followed *copy, const struct file_position *position)
{
	const struct file_facts *facts = &copy->facts;

	if (facts->size <= position->start || facts->size >= position->offset ||
		(facts->born != 0 ? facts->born : facts->modified) > position->modified)
		return false;
	return follower_shares_head(follower, copy, position);
}

bool follower_shares_head(struct follower *follower, const struct followed *file, const struct file_position *position)
{
	size_t size = file->facts.size > position->start ? sample_size(file->facts.size - position->start) : 0;

	return has_head(follower, file->handle, position, size < position->head_size ? size : position->head_size);
}

bool follower_is_prefix(struct follower *follower, const struct followed *part, const struct followed *whole)
{
	struct file_position end = follower_end_of(follower, part);

	return follower_continues(follower, whole->handle, &end);
}

/* Of random bytes, half are above 127, one in ten is a control character that text lacks, and most values occur. */
bool follower_is_noise(struct follower *follower, int handle)
{
	struct bytes data = follower_load(follower, handle, 0, FOLLOWER_SAMPLE);
	size_t high = 0, controls = 0, values = 0;
	bool occurs[UINT8_MAX + 1] = {false};

	for (size_t i = 0; i < data.size; i++) {
		uint8_t byte = data.data[i];

		high += byte > 127;
		controls += byte != 0 && byte < ' ' && !strchr("\t\n\r\033", byte);
		values += !occurs[byte];
		occurs[byte] = true;
	}
	return high > data.size / 3 && controls > data.size / 25 && values > UINT8_MAX / 2;
}

bool follower_path_continues(struct follower *follower, const char *path, const struct file_position *position)
{
	const struct follower_options *options = &follower->options;
	int handle;

	if (position->offset == 0 || options->ops->open(options->files, path, &handle) != 0)
		return false;
	bool continues = (!rotated_name_is_gzip(path) || options->ops->unpack(options->files, handle) == 0) &&
		follower_continues(follower, handle, position);
	options->ops->close(options->files, handle);
	follower->error = 0; /* the scan reports it */
	return continues;
}
