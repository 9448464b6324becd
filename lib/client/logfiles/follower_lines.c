/* follower_lines.c - turns the text of a file into records. */
#include "core/base/minmax.h"
#include "core/base/one_line.h"
#include "client/logfiles/follower_internal.h"
#include "core/wire/cbor.h"

static size_t name_size(const struct follower *follower, const struct followed *file)
{
	return follower->options.adds_names ? strnlen(file->origin, FOLLOWER_NAMED_MIN / 2) + 1 : 0;
}

size_t follower_line_max(const struct follower *follower, const struct followed *file)
{
	return follower->options.line_max - name_size(follower, file);
}

struct bytes follower_before_hole(struct bytes text)
{
	static const uint8_t zeros[FOLLOWER_HOLE];
	const uint8_t *hole = text.size > 0 && memchr(text.data, 0, text.size)
		? memmem(text.data, text.size, zeros, sizeof zeros)
		: NULL;

	return hole ? bytes_of(text.data, (size_t)(hole - text.data)) : text;
}

/* It has a byte-order mark, or starts with three characters of ASCII. */
bool follower_is_utf16(struct bytes head)
{
	bool alternates = head.size >= 6;

	for (size_t i = 1; alternates && i < 6; i++)
		alternates = (head.data[i] == 0) != (head.data[i - 1] == 0);
	return alternates || is_utf16(head);
}

static void add_record(struct follower_batch *batch, const char *name, size_t prefix, struct bytes line)
{
	struct blob *records = batch->records;

	ASSERT(records->capacity - records->end >= prefix + line.size + CBOR_HEAD_MAX);
	records->end += cbor_bytes_head(records->data + records->end, prefix + line.size);
	for (size_t i = 0; i < prefix; i++)
		records->data[records->end++] = i + 1 == prefix ? '\t'
			: name[i] == '\t' || name[i] == '\n'    ? '?'
								: (uint8_t)name[i];
	memcpy(records->data + records->end, line.data, line.size);
	records->end += line.size;
	batch->count++;
}

struct follower_batch follower_one_record(const struct follower *follower, const struct followed *file, struct bytes line)
{
	size_t prefix = name_size(follower, file);
	struct follower_batch batch = {blob_new(follower->options.headroom, prefix + line.size + CBOR_HEAD_MAX), 0};

	add_record(&batch, file->origin, prefix, line);
	return batch;
}

/* Returns the line feed that ends the record at `first`, or NULL. A line that does not fit starts the next record. */
static const uint8_t *record_end(const struct follower *follower, const struct line_split *split, const uint8_t *first,
	size_t most)
{
	const uint8_t *limit = split->text.data + split->text.size, *end = memchr(first, '\n', (size_t)(limit - first));

	if (!end || (size_t)(end - first) > most)
		return NULL;
	while (follower->options.joins) {
		const uint8_t *line = end + 1, *next = memchr(line, '\n', (size_t)(limit - line));

		if (!next)
			return split->is_final ? end : NULL;
		if ((size_t)(next - first) > most ||
			!follower->options.joins(follower->options.listener,
				bytes_of(line, (size_t)(next - line) - (next[-1] == '\r'))))
			break;
		end = next;
	}
	return end;
}

size_t follower_split(const struct follower *follower, struct line_split split, struct follower_batch *out)
{
	size_t at = 0, prefix = name_size(follower, split.file), most = follower_line_max(follower, split.file);
	/* A record's head is longer than a line feed only from 24 bytes on, so a sixteenth more than the text is enough. */
	size_t room = split.text.size + split.text.size / 16 + CBOR_HEAD_MAX;
	const uint8_t *end;

	if (prefix > 0) {
		split.most = u64_min(u64_min(split.most, split.text.size), FOLLOWER_WINDOW / prefix);
		room += split.most * (prefix + CBOR_HEAD_MAX);
	}
	while (at < split.text.size && out->count < split.most &&
		(end = record_end(follower, &split, split.text.data + at, most))) {
		struct bytes line = bytes_of(split.text.data + at, (size_t)(end - split.text.data) - at);

		if (!out->records)
			out->records = blob_new(follower->options.headroom, room);
		add_record(out, split.file->origin, prefix, line);
		at += line.size + 1;
	}
	/* With a rate limit, thousands of short batches can be in memory. */
	if (out->records && blob_size(out->records) < room / 2) {
		struct blob *large = out->records, *small = blob_new(follower->options.headroom, blob_size(large));

		memcpy(small->data + small->start, large->data + large->start, blob_size(large));
		small->end += blob_size(large);
		blob_drop(large);
		out->records = small;
	}
	return at;
}
