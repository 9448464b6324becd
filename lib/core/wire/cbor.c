/*
 * cbor.c - deterministic CBOR over libcbor's stateless coder.
 *
 * libcbor decodes one item at a time (and hands out strings in place). This file adds the shape of the
 * message and the rules of determinism.
 *
 *      data   [ 82 | 01 | a1 | 18 2a | 43 .. .. .. ]         level[0]  array, 0 left
 *                                      ^ at                  level[1]  map, 1 left (a value), last_key 18 2a
 *
 * A level is one open array or map. It is closed as soon as no more items are to come in it, so an empty one is never
 * opened, and "depth 0 with an item read" means that the message is complete. There is no recursion and no allocation;
 * cbor_load() is not used because it allocates whatever a hostile head declares.
 */
#include "core/wire/cbor.h"

#include "core/base/check.h"

#include <cbor/encoding.h>
#include <cbor/streaming.h>

#include <string.h>

#define COMMON_KINDS (1u << CBOR_UINT | 1u << CBOR_BYTES | 1u << CBOR_ARRAY)   /* kinds are major types */

enum {
	MAJOR_UINT = 0,        /* major types 0, 2 and 4, RFC 8949 section 3.1 */
	MAJOR_BYTES = 0x40,
	MAJOR_ARRAY = 0x80,
	INFO_MASK = 0x1F,
	INFO_1 = 24,           /* the argument follows in 1, 2, 4 or 8 bytes */
	INFO_2 = 25,
	INFO_4 = 26,
	INFO_8 = 27,
	SIMPLE_FALSE = 0xF4,
	SIMPLE_TRUE = 0xF5,
	SIMPLE_NULL = 0xF6,
};

/* Size of the shortest head with this argument. */
static size_t head_size(uint64_t argument)
{
	if (argument < INFO_1)
		return 1;
	if (argument <= UINT8_MAX)
		return 2;
	if (argument <= UINT16_MAX)
		return 3;
	return argument <= UINT32_MAX ? 5 : CBOR_HEAD_MAX;
}

/* --- writer --- */

/* Written by hand, because it runs once per item, where a call into a library would be most of the work. */
static size_t write_head(uint8_t *out, uint8_t major, uint64_t argument)
{
	if (argument < INFO_1) {
		out[0] = (uint8_t)(major | argument);
		return 1;
	}
	if (argument <= UINT8_MAX) {
		out[0] = major | INFO_1;
		out[1] = (uint8_t)argument;
		return 2;
	}
	if (argument <= UINT16_MAX) {
		out[0] = major | INFO_2;
		out[1] = (uint8_t)(argument >> 8);
		out[2] = (uint8_t)argument;
		return 3;
	}
	if (argument <= UINT32_MAX) {
		out[0] = major | INFO_4;
		bytes_put_be32(out + 1, (uint32_t)argument);
		return 5;
	}
	out[0] = major | INFO_8;
	bytes_put_be64(out + 1, argument);
	return CBOR_HEAD_MAX;
}

static void put_head(struct buffer *out, const uint8_t *head, size_t size)
{
	ASSERT(size > 0 && size <= CBOR_HEAD_MAX);
	buffer_append(out, bytes_of(head, size));
}

static void put_common(struct buffer *out, uint8_t major, uint64_t argument)
{
	write_head(buffer_extend(out, head_size(argument)), major, argument);
}

void cbor_put_uint(struct buffer *out, uint64_t value)
{
	put_common(out, MAJOR_UINT, value);
}

void cbor_put_int(struct buffer *out, int64_t value)
{
	uint8_t head[CBOR_HEAD_MAX];

	if (value >= 0)
		cbor_put_uint(out, (uint64_t)value);
	else   /* -1 - value, which in two's complement is ~value and cannot overflow */
		put_head(out, head, cbor_encode_negint(~(uint64_t)value, head, sizeof(head)));
}

void cbor_put_bool(struct buffer *out, bool value)
{
	uint8_t head[CBOR_HEAD_MAX];

	put_head(out, head, cbor_encode_bool(value, head, sizeof(head)));
}

void cbor_put_null(struct buffer *out)
{
	uint8_t head[CBOR_HEAD_MAX];

	put_head(out, head, cbor_encode_null(head, sizeof(head)));
}

void cbor_put_bytes(struct buffer *out, struct bytes value)
{
	put_common(out, MAJOR_BYTES, value.size);
	buffer_append(out, value);
}

void cbor_put_id(struct buffer *out, const struct id *id)
{
	cbor_put_bytes(out, bytes_of(id->byte, ID_SIZE));
}

void cbor_put_buffer(struct buffer *out, struct buffer *content)
{
	cbor_put_bytes(out, buffer_bytes(content));
	buffer_fini(content);
}

void cbor_put_text(struct buffer *out, struct bytes utf8)
{
	uint8_t head[CBOR_HEAD_MAX];

	ASSERT(bytes_are_utf8(utf8));   /* else every reader would refuse the whole message */
	put_head(out, head, cbor_encode_string_start(utf8.size, head, sizeof(head)));
	buffer_append(out, utf8);
}

void cbor_put_array(struct buffer *out, size_t count)
{
	put_common(out, MAJOR_ARRAY, count);
}

void cbor_put_map(struct buffer *out, size_t pairs)
{
	uint8_t head[CBOR_HEAD_MAX];

	ASSERT(pairs <= SIZE_MAX / 2);   /* a reader counts items, two per pair */
	put_head(out, head, cbor_encode_map_start(pairs, head, sizeof(head)));
}

size_t cbor_bytes_head(uint8_t out[CBOR_HEAD_MAX], size_t length)
{
	return write_head(out, MAJOR_BYTES, length);
}

/* Reads the argument of a head of any major type. Returns the head's size, 0 if it is cut off or not in shortest form. */
static inline size_t read_head(struct bytes data, uint64_t *argument)
{
	unsigned info = data.data[0] & INFO_MASK;
	uint64_t value = 0;
	size_t size;

	if (info < INFO_1) {
		*argument = info;
		return 1;
	}
	if (info == INFO_1 && data.size >= 2) {   /* frequent enough to avoid the loop */
		*argument = data.data[1];
		return *argument >= INFO_1 ? 2 : 0;
	}
	if (info > INFO_8)
		return 0;
	size = 1 + ((size_t)1 << (info - INFO_1));
	if (data.size < size)
		return 0;
	for (size_t i = 1; i < size; i++)
		value = value << 8 | data.data[i];
	*argument = value;
	return head_size(value) == size ? size : 0;
}

size_t cbor_bytes_head_read(struct bytes data, size_t *length)
{
	uint64_t argument;
	size_t size;

	if (data.size == 0 || (data.data[0] & ~INFO_MASK) != MAJOR_BYTES)
		return 0;
	size = read_head(data, &argument);
	if (size == 0 || argument > SIZE_MAX)
		return 0;
	*length = (size_t)argument;
	return size;
}

bool cbor_bytes_next(struct bytes *rest, struct bytes *item)
{
	size_t length, head = cbor_bytes_head_read(*rest, &length);

	if (head == 0 || length > rest->size - head)
		return false;
	*item = bytes_of(rest->data + head, length);
	*rest = bytes_of(rest->data + head + length, rest->size - head - length);
	return true;
}

uint64_t cbor_first_uint(struct bytes data)
{
	uint64_t count, first;
	size_t head = data.size > 0 && (data.data[0] & ~INFO_MASK) == MAJOR_ARRAY ? read_head(data, &count) : 0;

	if (head == 0 || count == 0 || count > data.size - head || (data.data[head] & ~INFO_MASK) != MAJOR_UINT)
		return UINT64_MAX;
	return read_head(bytes_of(data.data + head, data.size - head), &first) > 0 ? first : UINT64_MAX;
}

/* --- one item, through libcbor --- */

struct cbor_item {
	enum cbor_kind kind;
	uint64_t argument;     /* the value, length or count in the head; 0 or 1 for a bool */
	struct bytes string;   /* BYTES and TEXT */
};

static void set(void *item, enum cbor_kind kind, uint64_t argument)
{
	ASSERT(((struct cbor_item *)item)->kind == CBOR_NOTHING);   /* one call of the decoder is one item */
	*(struct cbor_item *)item = (struct cbor_item){.kind = kind, .argument = argument};
}

static void on_uint8(void *item, uint8_t value)
{
	set(item, CBOR_UINT, value);
}

static void on_uint16(void *item, uint16_t value)
{
	set(item, CBOR_UINT, value);
}

static void on_uint32(void *item, uint32_t value)
{
	set(item, CBOR_UINT, value);
}

static void on_uint64(void *item, uint64_t value)
{
	set(item, CBOR_UINT, value);
}

static void on_negative8(void *item, uint8_t value)
{
	set(item, CBOR_NEGATIVE, value);
}

static void on_negative16(void *item, uint16_t value)
{
	set(item, CBOR_NEGATIVE, value);
}

static void on_negative32(void *item, uint32_t value)
{
	set(item, CBOR_NEGATIVE, value);
}

static void on_negative64(void *item, uint64_t value)
{
	set(item, CBOR_NEGATIVE, value);
}

static void on_bytes(void *item, cbor_data data, size_t size)
{
	*(struct cbor_item *)item = (struct cbor_item){.kind = CBOR_BYTES, .argument = size, .string = {data, size}};
}

static void on_text(void *item, cbor_data data, size_t size)
{
	*(struct cbor_item *)item = (struct cbor_item){.kind = CBOR_TEXT, .argument = size, .string = {data, size}};
}

static void on_array(void *item, size_t count)
{
	set(item, CBOR_ARRAY, count);
}

static void on_map(void *item, size_t pairs)
{
	set(item, CBOR_MAP, pairs);
}

static void on_bool(void *item, bool value)
{
	set(item, CBOR_BOOL, value);
}

static void on_null(void *item)
{
	set(item, CBOR_NULL, 0);
}

/* libcbor calls each callback without a check, and new versions add some. An empty one leaves the item CBOR_NOTHING. */
static struct cbor_decoder_result decode_with_libcbor(struct bytes data, struct cbor_item *item)
{
	struct cbor_callbacks callbacks = cbor_empty_callbacks;

	callbacks.uint8 = on_uint8;
	callbacks.uint16 = on_uint16;
	callbacks.uint32 = on_uint32;
	callbacks.uint64 = on_uint64;
	callbacks.negint8 = on_negative8;
	callbacks.negint16 = on_negative16;
	callbacks.negint32 = on_negative32;
	callbacks.negint64 = on_negative64;
	callbacks.byte_string = on_bytes;
	callbacks.string = on_text;
	callbacks.array_start = on_array;
	callbacks.map_start = on_map;
	callbacks.boolean = on_bool;
	callbacks.null = on_null;
	*item = (struct cbor_item){.kind = CBOR_NOTHING};
	return cbor_stream_decode(data.data, data.size, &callbacks, item);
}

/*
 * Decodes numbers, byte strings and arrays by hand. Nearly every item is one of these, and most of the time to read one
 * was spent on the way through libcbor.
 */
static inline size_t decode_common(struct bytes data, struct cbor_item *item)
{
	uint64_t argument = 0;
	size_t head = read_head(data, &argument);

	*item = (struct cbor_item){.kind = (enum cbor_kind)(data.data[0] >> 5), .argument = argument};
	if (head == 0 || item->kind != CBOR_BYTES)
		return head;
	if (argument > data.size - head)
		return 0;
	item->string = bytes_of(data.data + head, (size_t)argument);
	return head + (size_t)argument;
}

/* Decodes one item. Returns the size of its head and string, or 0 if the item is refused wherever it stands. */
static size_t decode(struct bytes data, struct cbor_item *item)
{
	struct cbor_decoder_result result;
	size_t head;

	if (1u << (data.data[0] >> 5) & COMMON_KINDS)
		return decode_common(data, item);
	result = decode_with_libcbor(data, item);
	if (result.status != CBOR_DECODER_FINISHED || item->kind == CBOR_NOTHING)
		return 0;
	ASSERT(result.read > item->string.size && result.read <= data.size);
	head = result.read - item->string.size;
	/* Other versions of libcbor may accept the two-byte form of a simple value, which is never the shortest. */
	if (item->kind == CBOR_BOOL || item->kind == CBOR_NULL)
		return head == 1 ? 1 : 0;
	if (head != head_size(item->argument))
		return 0;
	if (item->kind == CBOR_TEXT && !bytes_are_utf8(item->string))
		return 0;
	return result.read;
}

/* --- the shape around the items --- */

static struct cbor_level *top(struct cbor *in)
{
	return in->depth > 0 ? &in->level[in->depth - 1] : NULL;
}

static bool is_container(const struct cbor_item *item)
{
	return item->kind == CBOR_ARRAY || item->kind == CBOR_MAP;
}

/* Keys ascend bytewise in their encoded form (RFC 8949 section 4.2.1), which also keeps them unique. */
static bool key_fits(struct cbor_level *level, const struct cbor_item *item, struct bytes encoded)
{
	/* None of our messages has a container as a key. Refusing them keeps a key in one piece. */
	if (is_container(item) || bytes_compare(encoded, level->last_key) <= 0)
		return false;
	level->last_key = encoded;
	return true;
}

/* Opens a level for a container that has something in it. */
static bool open_level(struct cbor *in, const struct cbor_item *item)
{
	bool is_map = item->kind == CBOR_MAP;
	uint64_t remaining = in->data.size - in->at;

	ASSERT(in->at <= in->data.size);
	ASSERT(in->depth <= CBOR_DEPTH_MAX);
	/* Every item takes at least one byte. This check is what makes loops over a count safe. */
	if (item->argument > (is_map ? remaining / 2 : remaining))
		return false;
	if (item->argument == 0)
		return true;
	if (in->depth == CBOR_DEPTH_MAX)
		return false;
	in->level[in->depth++] = (struct cbor_level){
		.left = is_map ? 2 * item->argument : item->argument,
		.is_map = is_map,
		.at_key = is_map,
	};
	return true;
}

static void close_levels(struct cbor *in)
{
	while (in->depth > 0 && in->level[in->depth - 1].left == 0)
		in->depth--;
}

/* Accounts for one item in the level it belongs to, and opens a level if it is a container. */
static bool take(struct cbor *in, const struct cbor_item *item, struct bytes encoded)
{
	struct cbor_level *level = top(in);

	if (++in->items > CBOR_ITEMS_MAX)
		return false;
	if (level != NULL) {
		ASSERT(level->left > 0);         /* a level with no items to come was closed */
		ASSERT(level->is_map || !level->at_key);
		if (level->at_key && !key_fits(level, item, encoded))
			return false;
		level->at_key = level->is_map && !level->at_key;
		level->left--;
	}
	ASSERT(encoded.size > 0 && encoded.size <= in->data.size - in->at);
	in->at += encoded.size;
	if (is_container(item) && !open_level(in, item))
		return false;
	close_levels(in);
	return true;
}

/* Returns true when no item may follow: the message is one item, and it has been read. */
static bool is_complete(const struct cbor *in)
{
	ASSERT(in->depth == 0 || in->level[in->depth - 1].left > 0);
	return in->depth == 0 && in->items > 0;
}

/* Returns false at the end of the message, or if the next item is refused. */
static bool try_next(struct cbor *in, struct cbor_item *item)
{
	struct bytes rest;
	size_t size;

	ASSERT(in->at <= in->data.size);
	if (in->failed || is_complete(in) || in->at == in->data.size)
		return false;
	rest = bytes_of(in->data.data + in->at, in->data.size - in->at);
	size = decode(rest, item);
	return size > 0 && take(in, item, bytes_of(rest.data, size));
}

/* Returns the next item. From the first error on, returns CBOR_NOTHING with zeroes. */
static struct cbor_item next(struct cbor *in)
{
	struct cbor_item item;

	if (try_next(in, &item))
		return item;
	in->failed = true;
	return (struct cbor_item){.kind = CBOR_NOTHING};
}

static struct cbor_item next_of(struct cbor *in, enum cbor_kind kind)
{
	struct cbor_item item = next(in);

	ASSERT(item.kind != CBOR_NOTHING || in->failed);
	if (item.kind == kind)
		return item;
	in->failed = true;
	return (struct cbor_item){.kind = CBOR_NOTHING};
}

/* next_of for numbers and byte strings. Most are good ones in an array, and take this short way. */
static inline struct cbor_item next_plain(struct cbor *in, enum cbor_kind kind)
{
	struct cbor_level *level = top(in);
	struct cbor_item item;
	size_t size;

	if (in->failed || !level || level->is_map || in->at >= in->data.size || in->data.data[in->at] >> 5 != kind)
		return next_of(in, kind);
	size = decode_common((struct bytes){in->data.data + in->at, in->data.size - in->at}, &item);
	if (size == 0 || in->items >= CBOR_ITEMS_MAX)
		return next_of(in, kind);
	in->items++;
	in->at += size;
	if (--level->left == 0)
		close_levels(in);
	return item;
}

/* next_of for arrays. Most have a one-byte head, are not empty and are not in a map, and need only these steps. */
static inline struct cbor_item next_array(struct cbor *in)
{
	struct cbor_level *level = top(in);
	size_t count = in->at < in->data.size ? in->data.data[in->at] ^ MAJOR_ARRAY : 0;

	if (count == 0 || count >= INFO_1 || count >= in->data.size - in->at)
		return next_of(in, CBOR_ARRAY);
	if (in->failed || (level ? level->is_map : in->items > 0) || in->items >= CBOR_ITEMS_MAX || in->depth == CBOR_DEPTH_MAX)
		return next_of(in, CBOR_ARRAY);
	in->items++;
	in->at++;
	if (level)
		level->left--;
	in->level[in->depth++] = (struct cbor_level){.left = count};
	return (struct cbor_item){.kind = CBOR_ARRAY, .argument = count};
}

/* Consumes one head, and its string if it has one. */
static void skip_head(struct cbor *in)
{
	enum cbor_kind kind = in->at < in->data.size ? (enum cbor_kind)(in->data.data[in->at] >> 5) : CBOR_NOTHING;

	if (kind == CBOR_UINT || kind == CBOR_BYTES)
		next_plain(in, kind);
	else if (kind == CBOR_ARRAY)
		next_array(in);
	else
		next(in);
}

/* --- reader --- */

void cbor_init(struct cbor *in, struct bytes data)
{
	ASSERT(data.data != NULL || data.size == 0);
	/* Levels are initialised when opened. Clearing all of them here would cost more than reading a small message. */
	in->data = data;
	in->at = 0;
	in->failed = false;
	in->depth = 0;
	in->items = 0;
}

enum cbor_kind cbor_peek(const struct cbor *in)
{
	uint8_t first;

	if (in->failed || is_complete(in) || in->at == in->data.size)
		return CBOR_NOTHING;
	first = in->data.data[in->at];
	if (first >> 5 <= CBOR_MAP)
		return (enum cbor_kind)(first >> 5);   /* the first six kinds are in the order of the major types */
	if (first == SIMPLE_NULL)
		return CBOR_NULL;
	return first == SIMPLE_FALSE || first == SIMPLE_TRUE ? CBOR_BOOL : CBOR_NOTHING;
}

uint64_t cbor_uint(struct cbor *in)
{
	return next_plain(in, CBOR_UINT).argument;
}

uint64_t cbor_uint_up_to(struct cbor *in, uint64_t most)
{
	uint64_t value = cbor_uint(in);

	if (value <= most)
		return value;
	cbor_fail(in);
	return 0;
}

bool cbor_bool(struct cbor *in)
{
	return next_of(in, CBOR_BOOL).argument != 0;
}

void cbor_null(struct cbor *in)
{
	next_of(in, CBOR_NULL);
}

struct bytes cbor_bytes(struct cbor *in)
{
	return next_plain(in, CBOR_BYTES).string;
}

struct bytes cbor_text(struct cbor *in)
{
	return next_of(in, CBOR_TEXT).string;
}

struct id cbor_id(struct cbor *in)
{
	struct bytes string = cbor_bytes(in);
	struct id id = {{0}};

	if (string.size == ID_SIZE)
		memcpy(id.byte, string.data, ID_SIZE);
	else
		in->failed = true;
	return id;
}

static size_t at_most(struct cbor *in, uint64_t count, size_t most)
{
	if (count <= most)
		return (size_t)count;
	in->failed = true;
	return 0;
}

size_t cbor_array(struct cbor *in, size_t most)
{
	return at_most(in, next_array(in).argument, most);
}

void cbor_array_of(struct cbor *in, size_t exactly)
{
	if (cbor_array(in, exactly) != exactly)
		in->failed = true;
}

size_t cbor_init_list(struct cbor *in, struct bytes data, size_t most)
{
	cbor_init(in, data);
	return cbor_array(in, most);
}

void cbor_init_array(struct cbor *in, struct bytes data, size_t count)
{
	cbor_init(in, data);
	cbor_array_of(in, count);
}

size_t cbor_map(struct cbor *in, size_t most)
{
	return at_most(in, next_of(in, CBOR_MAP).argument, most);
}

void cbor_skip(struct cbor *in)
{
	uint8_t depth = in->depth;

	/* The end of the item may close levels around it too, so the depth can end up lower than it began. */
	do   /* every round consumes at least one byte or fails */
		skip_head(in);
	while (!in->failed && in->depth > depth);
}

void cbor_fail(struct cbor *in)
{
	in->failed = true;
}

enum error cbor_end(const struct cbor *in)
{
	return !in->failed && is_complete(in) && in->at == in->data.size ? OK : ERROR_MALFORMED;
}
