/* follower_read.c - turns lines into batches. A batch counts only if the file still has the old position after the read. */
#include "client/logfiles/follower_internal.h"
#include "core/base/minmax.h"

#define JOINED_MAX ((size_t)1024 * 1024) /* bytes */
#define CHARACTER_MAX 4 /* bytes in UTF-8 */

enum read_outcome {
	READ_LINES,
	READ_LONG_LINE,
	READ_SEARCHING, /* for the end of a line that exceeds the window */
	READ_END, /* no complete line is left */
	READ_CHANGED /* the file was rewritten meanwhile */
};

struct line_reading {
	struct followed *file;
	struct file_position position;
	uint64_t end; /* offset after the lines */
	struct follower_batch batch;
};

/* ---- choosing a file ---- */

static bool precedes(const struct followed *a, const struct followed *b)
{
	if (follower_is_rotated(a) != follower_is_rotated(b))
		return follower_is_rotated(a);
	/* A file that got its id while it was empty may have been copied and truncated since. */
	if ((a->id < b->id ? a : b)->position.offset == 0 && a->facts.modified != b->facts.modified)
		return a->facts.modified < b->facts.modified;
	return a->id < b->id;
}

/* Whether the last line of `old` still waits for its line feed. A writer that keeps using `old` does not delay `file`. */
static bool awaits_last_line(const struct followed *old, msec now, const struct followed *file)
{
	return old->state == FOLLOWED_OPEN && follower_is_rotated(old) && !old->is_finished &&
		now - old->changed_at < FOLLOWER_QUIET &&
		(old->facts.modified <= file->facts.born || old->facts.born > file->facts.born);
}

/*
 * An unread file has no position that would reveal a copy and truncation, so it waits for a scan that is due. If only an event
 * has made that due, an unchanged file need not wait. Otherwise a steady flow of new files would keep all of them unread.
 */
static bool awaits_scan(const struct follower *follower, const struct followed *file)
{
	if (file->position.offset > 0 || follower->scan_at > FOLLOWER_ON_EVENT)
		return false;
	return follower->scan_at == 0 || file->settled_time == 0 || file->settled_time != file->facts.modified;
}

/* The files of one log are read from the oldest to the newest. NULL: wait for a scan. */
static struct followed *oldest_ready(const struct follower *follower, msec now, struct followed *file)
{
	for (struct followed *other = NULL; (other = follower_next(follower, file->origin, other));)
		if ((other->is_ready || awaits_last_line(other, now, file)) && precedes(other, file))
			file = other;
	return !file->is_ready || awaits_scan(follower, file) ? NULL : file;
}

static struct followed *choose_between(struct follower *follower, msec now, size_t from, size_t until)
{
	for (struct followed *file; (file = follower_next_ready(follower, from)) && file->index < until;
		from = file->index + 1) {
		struct followed *oldest = oldest_ready(follower, now, file);

		if (oldest) {
			follower->cursor = file->index + 1;
			return oldest;
		}
	}
	return NULL;
}

static struct followed *next_ready(struct follower *follower, msec now)
{
	if (!follower->has_input)
		return NULL;
	struct followed *file = choose_between(follower, now, follower->cursor, SIZE_MAX);

	file = file ? file : choose_between(follower, now, 0, follower->cursor);
	follower->has_input = file != NULL;
	return file;
}

/* ---- lines ---- */

/* The line has more than `most` bytes. A character of UTF-8 stays whole. */
static size_t cut_size(const uint8_t *line, size_t most)
{
	size_t size = most;

	while (size > 0 && most - size < CHARACTER_MAX - 1 && (line[size] & 0xC0) == 0x80)
		size--;
	return line[size] < 0xC0 ? most : size;
}

static enum read_outcome load_line(struct follower *follower, struct line_reading *reading, uint64_t size)
{
	size_t most = follower_line_max(follower, reading->file), needed = size > most ? most + 1 : (size_t)size;
	struct bytes line = follower_load(follower, reading->file->handle, reading->position.offset, needed + FOLLOWER_SAMPLE);

	if (needed == 0 || line.size < needed || memchr(line.data, '\n', needed))
		return READ_CHANGED;
	if (size <= most && reading->end > reading->position.offset + size && (line.size == size || line.data[size] != '\n'))
		return READ_CHANGED;
	if (size <= most && reading->end == reading->position.offset + size && line.size > size && line.data[size] != 0)
		return READ_CHANGED;
	if (size <= most || follower->options.on_long == FOLLOWER_LONG_CUT)
		reading->batch = follower_one_record(follower, reading->file,
			bytes_of(line.data, size > most ? cut_size(line.data, most) : needed));
	return size > most ? READ_LONG_LINE : READ_LINES;
}

/* Whether the file ends at this offset for good. */
static bool ends_at(const struct followed *file, msec now, uint64_t offset)
{
	return follower_is_rotated(file) && offset == file->facts.size &&
		(file->packing != PACKING_NONE || now - file->changed_at >= FOLLOWER_QUIET);
}

/* A hole at the end of a file may be space that its writer has reserved, so the position stays before it. */
static enum read_outcome read_to_hole(struct follower *follower, msec now, struct line_reading *reading, uint64_t hole)
{
	const struct followed *file = reading->file;
	uint64_t end = follower_skip_zeros(follower, file->handle, hole);
	struct bytes after = follower_load(follower, file->handle, end, 1);
	bool is_inside = after.size > 0 && after.data[0] != 0;

	if (hole > reading->position.offset) {
		reading->end = hole;
		return is_inside || ends_at(file, now, end) ? load_line(follower, reading, hole - reading->position.offset)
							    : READ_END;
	}
	if (end == hole || follower_before_hole(follower_load(follower, file->handle, hole, FOLLOWER_SAMPLE)).size > 0)
		return READ_CHANGED;
	reading->end = end;
	if (!is_inside)
		reading->position.offset = end;
	return is_inside ? READ_LINES : READ_END;
}

/* For a line that exceeds the window or the limit, or has no line feed yet. */
static enum read_outcome read_one_line(struct follower *follower, msec now, struct line_reading *reading)
{
	struct followed *file = reading->file;
	uint64_t first = reading->position.offset, from = file->searched > first ? file->searched : first;
	struct bytes window = follower_load(follower, file->handle, from, FOLLOWER_WINDOW), text = follower_before_hole(window);
	const uint8_t *end = text.size > 0 ? memchr(text.data, '\n', text.size) : NULL;
	size_t searched = end ? (size_t)(end - text.data) : text.size;
	uint64_t size = from + searched - first;

	while (!end && searched > 0 && text.data[searched - 1] == 0) /* these may begin a hole */
		searched--;
	file->searched = from + searched;
	reading->end = first + size + (end != NULL);
	if (end ||
		(file->searched - first > follower_line_max(follower, file) && follower->options.on_long == FOLLOWER_LONG_FAIL))
		return load_line(follower, reading, size);
	if (text.size < window.size)
		return read_to_hole(follower, now, reading, first + size);
	if (text.size == FOLLOWER_WINDOW)
		return READ_SEARCHING;
	return ends_at(file, now, first + size) ? load_line(follower, reading, size) : READ_END;
}

/* For a record whose next line is not in the window. */
static enum read_outcome read_joined(struct follower *follower, msec now, struct line_reading *reading)
{
	struct followed *file = reading->file;
	uint64_t first = reading->position.offset;

	follower_describe(follower, now, file);
	size_t size = u64_min(JOINED_MAX, file->facts.size - u64_min(first, file->facts.size));
	struct line_split split = {file, follower_before_hole(follower_load(follower, file->handle, first, size)), .most = 1};
	const uint8_t *end = split.text.size > 0 ? memchr(split.text.data, '\n', split.text.size) : NULL;

	if (!end || (size_t)(end - split.text.data) > follower_line_max(follower, file))
		return read_one_line(follower, now, reading);
	split.is_final = size == JOINED_MAX || split.text.size < size || follower_is_rotated(file) ||
		follower_has_waited(follower, now, file, FOLLOWER_JOIN_QUIET);
	reading->end = first + follower_split(follower, split, &reading->batch);
	return reading->batch.count > 0 ? READ_LINES : READ_END;
}

static enum read_outcome read_lines(struct follower *follower, msec now, struct follower_limit limit,
	struct line_reading *reading)
{
	struct followed *file = reading->file;
	struct file_position *position = &reading->position;

	if (position->offset == 0)
		position->start = position->offset = follower_find_start(follower, file->handle);
	struct bytes text = follower_load(follower, file->handle, position->offset, u64_min(limit.bytes, FOLLOWER_WINDOW));
	struct line_split split = {file, follower_before_hole(text), .most = limit.lines};
	reading->end = position->offset + follower_split(follower, split, &reading->batch);
	enum read_outcome outcome = reading->batch.count > 0 ? READ_LINES : READ_END;
	if (outcome == READ_END && text.size > 0)
		outcome = follower->options.joins && file->searched < position->offset + JOINED_MAX
			? read_joined(follower, now, reading)
			: read_one_line(follower, now, reading);
	follower_describe(follower, now, file);
	position->modified = file->facts.modified;
	if ((outcome == READ_LINES || outcome == READ_LONG_LINE) &&
		!follower_advance(follower, file->handle, buffer_bytes(&follower->window), reading->end, position))
		return READ_CHANGED;
	return follower_continues(follower, file->handle, &file->position) ? outcome : READ_CHANGED;
}

/* ---- positions ---- */

static void reach_end(struct follower *follower, msec now, const struct line_reading *reading)
{
	struct followed *file = reading->file;
	bool is_finished = follower_is_rotated(file) && reading->position.offset >= file->facts.size;

	file->is_ready = false;
	file->unread.size = 0;
	file->end = reading->position.offset;
	if (file->position.offset == 0)
		file->searched = 0; /* a truncation would go unnoticed */
	if (is_finished != file->is_finished ||
		(is_finished && file->end > file->position.offset && file->position.modified != file->facts.modified)) {
		if (is_finished)
			file->position.modified = file->facts.modified;
		file->is_finished = is_finished;
		follower_store_offset(follower, file);
	}
	if (file->role == NAME_NONE || file->packing != PACKING_NONE || (follower_is_rotated(file) && !is_finished))
		follower_scan_by(follower, msec_min(now, file->changed_at) + FOLLOWER_QUIET);
}

static void commit(struct follower *follower, const struct line_reading *reading)
{
	struct followed *file = reading->file;
	bool has_new_head = reading->position.head_size != file->position.head_size;

	if (file->position.offset == 0)
		file->begun = reading->position.modified;
	if (file->position.offset == 0 && follower_is_utf16(bytes_of(reading->position.head, reading->position.head_size)))
		follower_notify(follower, FOLLOWER_UTF16, file->path);
	file->position = reading->position;
	file->is_finished = false;
	if (has_new_head)
		follower_store_file(follower, file);
	else
		follower_store_offset(follower, file);
}

/* If a read has found that the file must await the scan after all, this undoes it. The scan has to see the change itself. */
static bool leaves_to_scan(const struct follower *follower, struct followed *file, const struct file_facts *before)
{
	if (file->facts.size != before->size)
		file->settled_time = 0;
	if (!awaits_scan(follower, file))
		return false;
	file->facts.size = before->size;
	file->facts.modified = before->modified;
	file->settled_time = file->searched = 0;
	return true;
}

enum follower_status follower_read(struct follower *follower, msec now, struct follower_limit limit, struct follower_batch *out)
{
	struct followed *file = next_ready(follower, now);

	ASSERT(limit.lines > 0 && limit.bytes >= FOLLOWER_READ_MIN);
	*out = (struct follower_batch){NULL, 0};
	if (!file)
		return FOLLOWER_IDLE;
	struct line_reading reading = {.file = file, .position = file->position};
	const struct file_facts before = file->facts;
	enum read_outcome outcome = read_lines(follower, now, limit, &reading);
	if (follower_check_error(follower, now, file) || leaves_to_scan(follower, file, &before) || outcome == READ_SEARCHING) {
		blob_drop(reading.batch.records);
	} else if (outcome == READ_CHANGED) {
		blob_drop(reading.batch.records);
		file->is_ready = false;
		file->searched = 0;
		follower_scan_by(follower, 0);
	} else if (file->namesake_size != 0 && file->facts.size >= file->namesake_size) {
		blob_drop(reading.batch.records);
		follower_separate(follower, now, file);
	} else if (outcome == READ_END) {
		reach_end(follower, now, &reading);
	} else {
		if (outcome == READ_LONG_LINE)
			follower->options.notify(follower->options.listener,
				&(struct follower_notice){FOLLOWER_LONG_LINE, file->path, .offset = file->position.offset});
		if (outcome == READ_LONG_LINE && follower->options.on_long == FOLLOWER_LONG_FAIL) {
			follower_set_name(&follower->failed_path, file->path);
			return FOLLOWER_FAILED;
		}
		commit(follower, &reading);
		*out = reading.batch;
	}
	if (follower->window.capacity > 2 * FOLLOWER_WINDOW)
		buffer_fini(&follower->window);
	return FOLLOWER_BUSY;
}
