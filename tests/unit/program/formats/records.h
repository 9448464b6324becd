/*
 * records.h - lists of records, and a record reader that is fed piece by piece: for the tests of framing. To be included
 * behind <cmocka.h>.
 */
#ifndef TESTS_CMD_RECORDS_H
#define TESTS_CMD_RECORDS_H

#include <string.h>

#include "program/formats/framing.h"
#include "node/node.h"

#define TEXT(literal) bytes_of(literal, sizeof(literal) - 1)
#define MIB_SIZE (1024 * 1024)
#define RECORDS_MAX 600
#define LARGE (16 * MIB_SIZE)

/* A list of records, in one buffer. */
struct list_of {
	struct buffer bytes;
	size_t end[RECORDS_MAX];
	size_t count;
};

static inline void list_add(struct list_of *list, struct bytes record)
{
	assert_true(list->count < RECORDS_MAX);
	buffer_append(&list->bytes, record);
	list->end[list->count++] = list->bytes.size;
}

static inline struct bytes list_get(const struct list_of *list, size_t i)
{
	size_t start = i > 0 ? list->end[i - 1] : 0;

	return (struct bytes){list->bytes.data + start, list->end[i] - start};
}

static inline void list_fini(struct list_of *list)
{
	buffer_fini(&list->bytes);
	list->count = 0;
}

static inline void assert_lists_equal(const struct list_of *a, const struct list_of *b)
{
	assert_int_equal(a->count, b->count);
	for (size_t i = 0; i < a->count; i++)
		assert_true(bytes_equal(list_get(a, i), list_get(b, i)));
}

/* Takes every batch that is there. */
static inline enum error drain(struct record_reader *reader, struct list_of *list)
{
	for (;;) {
		struct blob *batch;
		struct bytes rest, record;
		uint64_t count;
		enum error error = record_reader_batch(reader, &batch, &count);
		size_t before = list->count;

		if (error != OK)
			assert_null(batch);
		if (!batch)
			return error;
		assert_true(batch->start >= BATCH_HEADROOM);
		rest = blob_bytes(batch);
		assert_true(records_check(rest, count, LARGE));
		while (records_next(&rest, &record))
			list_add(list, record);
		assert_int_equal(list->count - before, count);
		blob_drop(batch);
	}
}

/* One read(2). */
static inline void feed(struct record_reader *reader, struct bytes piece)
{
	size_t room;
	uint8_t *space = record_reader_space(reader, &room);

	assert_true(piece.size <= room);
	if (piece.size > 0)
		memcpy(space, piece.data, piece.size);
	record_reader_filled(reader, piece.size);
}

/* Reads text in pieces of `piece` bytes (0: all at once), and its end. */
static inline enum error read_all(struct record_reader *reader, struct bytes text, size_t piece, struct list_of *list)
{
	enum error error = OK;

	while (text.size > 0 && error == OK) {
		size_t room, part = piece > 0 && piece < text.size ? piece : text.size;

		(void)record_reader_space(reader, &room);
		part = part < room ? part : room;
		feed(reader, (struct bytes){text.data, part});
		text.data += part;
		text.size -= part;
		error = drain(reader, list);
	}
	if (error != OK)
		return error;
	record_reader_end(reader);
	return drain(reader, list);
}

static inline enum error read_pieces(enum framing framing, struct bytes text, size_t piece, struct list_of *list)
{
	struct record_reader *reader = record_reader_new(framing, LARGE);
	enum error error = read_all(reader, text, piece, list);

	record_reader_free(reader);
	return error;
}

#endif
