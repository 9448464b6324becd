/*
 * log_state.c - see log_state.h.
 *
 * Records are stored encoded, one after another, in blocks that never move and are only appended to. A frozen
 * content is the list of the blocks and the number of records at that moment. What is written into the last block
 * later lies after its end.
 *
 *      block 0  [ record | record | record ]   block 1  [ record | record |   free   ]
 *
 * With a base (log_base.h) the list begins after it. The parts of a base that is not whole yet are content like
 * everything else. The items are the parts of the base, the parts of the coming base, then the records.
 */
#include "consensus/state/log_state.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/base/search.h"
#include "consensus/state/log_base.h"
#include "consensus/state/log_origins.h"
#include "core/wire/cbor.h"

#include <string.h>

#define BLOCK_SIZE (64u << 10)
#define BLOCK_RECORDS 1024
#define RECORD_COST 12 /* bytes for its position and its end */

struct block {
	uint32_t references;
	uint32_t count;
	size_t size;
	size_t capacity;
	uint64_t before;                      /* number of records in earlier blocks */
	uint64_t position[BLOCK_RECORDS];
	uint32_t end[BLOCK_RECORDS];          /* where each record ends in data */
	uint8_t data[];
};

struct blocks {
	struct block **block;
	size_t count;
	size_t capacity;
	uint64_t records;
	size_t bytes;
	uint64_t allocated; /* bytes of all blocks; of the last one, only the part in use */
};

struct content {
	struct log_base base;                 /* whole, or none */
	struct log_base coming;               /* not whole; its position is beyond the base's */
	struct blocks blocks;                 /* the records after the base */
};

struct log_state {
	char *machine;                        /* NULL: the log itself is the whole state */
	struct content content;
	struct hash hash;                     /* of the records */
	struct id parts_hash;                 /* of the parts; zero: none */
	struct log_origins origins;           /* not content: it differs between members */
	struct buffer scratch;
};

static struct block *block_new(size_t capacity, uint64_t before)
{
	struct block *block = memory_resize(NULL, sizeof *block + capacity);

	*block = (struct block){.references = 1, .capacity = capacity, .before = before};
	return block;
}

static void blocks_fini(struct blocks *blocks)
{
	for (size_t i = 0; i < blocks->count; i++) {
		if (--blocks->block[i]->references == 0)
			memory_free(blocks->block[i]);
	}
	memory_free(blocks->block);
	*blocks = (struct blocks){0};
}

/* A block with room for `size` more bytes. */
static struct block *block_for(struct blocks *blocks, size_t size)
{
	struct block *last = blocks->count > 0 ? blocks->block[blocks->count - 1] : NULL;

	if (last != NULL && last->count < BLOCK_RECORDS && size <= last->capacity - last->size)
		return last;
	if (last != NULL)
		blocks->allocated += (uint64_t)(BLOCK_RECORDS - last->count) * RECORD_COST + last->capacity - last->size;
	blocks->block = memory_grow(blocks->block, &blocks->capacity, blocks->count + 1, sizeof(struct block *));
	last = block_new(size > BLOCK_SIZE ? size : BLOCK_SIZE, blocks->records);
	blocks->block[blocks->count++] = last;
	return last;
}

static void append(struct blocks *blocks, uint64_t position, struct bytes record)
{
	struct block *block = block_for(blocks, record.size);

	memcpy(block->data + block->size, record.data, record.size);
	block->size += record.size;
	block->position[block->count] = position;
	block->end[block->count] = (uint32_t)block->size;
	block->count++;
	blocks->records++;
	blocks->bytes += record.size;
	blocks->allocated += record.size + RECORD_COST;
}

/* The block that holds record `number`; number < records. */
static const struct block *block_of(const struct blocks *blocks, uint64_t number)
{
	size_t low = 1, high = blocks->count;

	SEARCH_FIRST(low, high, middle, blocks->block[middle]->before <= number);
	return blocks->block[low - 1];
}

static struct bytes record_at(const struct block *block, size_t at)
{
	uint32_t start = at > 0 ? block->end[at - 1] : 0;

	return bytes_of(block->data + start, block->end[at] - start);
}

/* The number of the first record at this position or later. */
static uint64_t number_of(const struct blocks *blocks, uint64_t position)
{
	uint64_t low = 0, high = blocks->records;

	while (low < high) {
		uint64_t middle = low + (high - low) / 2;
		const struct block *block = block_of(blocks, middle);

		if (block->position[middle - block->before] < position)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* ---- records ---- */

static void encode_record(const struct log_record *record, struct buffer *out)
{
	cbor_put_array(out, 3);
	cbor_put_uint(out, record->position);
	cbor_put_uint(out, record->term);
	cbor_put_bytes(out, record->command);
}

enum error log_record_decode(struct bytes item, struct log_record *out)
{
	struct log_record read;
	struct cbor in;

	cbor_init_array(&in, item, 3);
	read.position = cbor_uint(&in);
	read.term = cbor_uint(&in);
	read.command = cbor_bytes(&in);
	if (cbor_end(&in) != OK)
		return ERROR_MALFORMED;
	*out = read;
	return OK;
}

bool log_record_next(struct bytes *answer, struct log_record *out)
{
	struct bytes rest = *answer, record;

	if (!cbor_bytes_next(&rest, &record) || log_record_decode(record, out) != OK)
		return false;
	*answer = rest;
	return true;
}

void log_state_query(uint64_t position, uint64_t most, struct buffer *out)
{
	cbor_put_array(out, 2);
	cbor_put_uint(out, position);
	cbor_put_uint(out, most);
}

/* ---- the base ---- */

static void content_fini(struct content *content)
{
	log_base_fini(&content->base);
	log_base_fini(&content->coming);
	blocks_fini(&content->blocks);
}

static uint64_t last_position(const struct content *content)
{
	const struct blocks *blocks = &content->blocks;
	const struct block *last = blocks->count > 0 ? blocks->block[blocks->count - 1] : NULL;

	return last != NULL ? last->position[last->count - 1] : content->base.position;
}

static void hash_parts(struct log_state *log)
{
	const struct content *content = &log->content;
	struct hash hash;

	hash_init(&hash);
	log_base_hash(&content->base, &hash);
	log_base_hash(&content->coming, &hash);
	log->parts_hash = content->base.have + content->coming.have > 0 ? hash_final(&hash) : (struct id){{0}};
}

/* Drops the records up to this position. */
static void drop_records(struct log_state *log, uint64_t position)
{
	struct blocks old = log->content.blocks;
	uint64_t n = number_of(&old, position + 1);

	log->content.blocks = (struct blocks){0};
	hash_init(&log->hash);
	for (size_t i = 0; i < old.count; i++) {
		struct block *block = old.block[i];

		for (; n < block->before + block->count; n++) {
			struct bytes record = record_at(block, (size_t)(n - block->before));

			append(&log->content.blocks, block->position[n - block->before], record);
			hash_update(&log->hash, record);
		}
		if (--block->references == 0)   /* at once, so that the log is never in memory twice */
			memory_free(block);
	}
	memory_free(old.block);
	log_origins_drop(&log->origins, position);
}

/* The coming base is whole, and takes the place of the old one. */
static void settle(struct content *content)
{
	log_base_fini(&content->base);
	content->base = content->coming;
	content->coming = (struct log_base){0};
}

static bool add_part(struct log_state *log, const struct log_part *part)
{
	struct content *content = &log->content;

	if (part->position <= content->base.position || !log_base_add(&content->coming, part))
		return false;
	if (log_base_is_whole(&content->coming))
		settle(content);
	hash_parts(log);
	return true;
}

/* ---- as a state ---- */

static void put_signature(const void *self, struct buffer *out)
{
	const struct log_state *log = self;

	buffer_append(out, bytes_of_text("log"));
	if (log->machine)
		buffer_append(out, bytes_of_text(log->machine));
}

static void take_in(struct log_state *log, const struct log_record *record)
{
	buffer_clear(&log->scratch);
	encode_record(record, &log->scratch);
	append(&log->content.blocks, record->position, buffer_bytes(&log->scratch));
	hash_update(&log->hash, buffer_bytes(&log->scratch));
}

static void release_scratch(struct log_state *log)
{
	if (log->scratch.capacity > BLOCK_SIZE)
		buffer_fini(&log->scratch);
}

static void apply(void *self, const struct state_moment *moment, struct bytes command, struct buffer *result,
	struct buffer *changes)
{
	struct log_state *log = self;

	(void)result;
	take_in(log, &(struct log_record){moment->position, moment->term, command});
	if (changes != NULL)
		buffer_append(changes, buffer_bytes(&log->scratch));
	release_scratch(log);
}

static enum error query(const void *self, struct bytes query_bytes, struct buffer *answer)
{
	const struct blocks *blocks = &((const struct log_state *)self)->content.blocks;
	uint64_t position, most, given = 0;
	struct cbor in;

	cbor_init_array(&in, query_bytes, 2);
	position = cbor_uint(&in);
	most = cbor_uint(&in);
	if (cbor_end(&in) != OK)
		return ERROR_MALFORMED;
	for (uint64_t n = number_of(blocks, position); n < blocks->records && given < most; n++, given++) {
		const struct block *block = block_of(blocks, n);
		struct bytes record = record_at(block, (size_t)(n - block->before));

		if (given > 0 && answer->size + record.size + CBOR_HEAD_MAX > LOG_STATE_ANSWER_MAX)
			break;
		cbor_put_bytes(answer, record);
	}
	return OK;
}

/* A part that does not fit changes nothing, on every replica alike. */
static void fold(void *self, struct bytes payload)
{
	struct log_state *log = self;
	struct log_part part;

	if (log_part_decode(payload, &part) != OK || part.position > last_position(&log->content))
		return;
	if (add_part(log, &part) && log->content.base.position == part.position)
		drop_records(log, part.position);
}

static void *freeze(const void *self)
{
	const struct content *content = &((const struct log_state *)self)->content;
	const struct blocks *blocks = &content->blocks;
	struct content *frozen = memory_new(sizeof *frozen);

	log_base_copy(&content->base, &frozen->base);
	log_base_copy(&content->coming, &frozen->coming);
	frozen->blocks.block = memory_copy(blocks->block, blocks->count * sizeof(struct block *));
	frozen->blocks.count = blocks->count;
	frozen->blocks.records = blocks->records;
	for (size_t i = 0; i < blocks->count; i++)
		blocks->block[i]->references++;
	return frozen;
}

static void put_part(const struct log_base *base, uint64_t number, struct buffer *out)
{
	struct log_part part = log_base_part(base, (uint32_t)number);
	struct buffer item = {0};

	log_part_encode(&part, &item);
	cbor_put_buffer(out, &item);
}

static void put_item(const struct content *content, uint64_t number, struct buffer *out)
{
	uint64_t base = content->base.have, coming = content->coming.have;
	const struct block *block;

	if (number < base) {
		put_part(&content->base, number, out);
	} else if (number < base + coming) {
		put_part(&content->coming, number - base, out);
	} else {
		block = block_of(&content->blocks, number - base - coming);
		cbor_put_bytes(out, record_at(block, (size_t)(number - base - coming - block->before)));
	}
}

static bool items(void *frozen, uint64_t *cursor, size_t enough, struct buffer *out)
{
	const struct content *content = frozen;
	uint64_t count = content->base.have + content->coming.have + content->blocks.records;
	size_t end = out->size + enough;

	if (*cursor >= count)
		return false;
	while (*cursor < count && out->size < end)
		put_item(content, (*cursor)++, out);
	return true;
}

static void forget(void *frozen, uint64_t cursor)
{
	struct content *content = frozen;
	struct blocks *blocks = &content->blocks;
	uint64_t records = u64_less(cursor, content->base.have + content->coming.have);
	size_t gone = 0;

	log_base_forget(&content->base, cursor);
	log_base_forget(&content->coming, u64_less(cursor, content->base.have));
	for (; gone + 1 < blocks->count && blocks->block[gone + 1]->before <= records; gone++) {
		if (--blocks->block[gone]->references == 0)
			memory_free(blocks->block[gone]);
	}
	blocks->count -= gone;
	if (gone > 0)
		memmove(blocks->block, blocks->block + gone, blocks->count * sizeof(struct block *));
}

static void thaw(void *frozen)
{
	content_fini(frozen);
	memory_free(frozen);
}

static void clear(void *self)
{
	struct log_state *log = self;

	content_fini(&log->content);
	log_origins_fini(&log->origins);
	hash_init(&log->hash);
	log->parts_hash = (struct id){{0}};
}

/* Parts come before records, and those of the base before those of a coming one. There is no second base. */
static enum error restore_part(struct log_state *log, struct bytes item)
{
	struct content *content = &log->content;
	struct log_part part;

	if (log_part_decode(item, &part) != OK || content->blocks.records > 0 || (part.number == 0 && content->coming.have > 0))
		return ERROR_MALFORMED;
	if (content->base.have > 0 && part.number + 1 == part.count)
		return ERROR_MALFORMED;
	return add_part(log, &part) ? OK : ERROR_MALFORMED;
}

static enum error restore(void *self, struct bytes item)
{
	struct log_state *log = self;
	struct log_record record;

	if (log_record_decode(item, &record) != OK)
		return restore_part(log, item);
	if (record.position <= last_position(&log->content))
		return ERROR_MALFORMED;
	take_in(log, &record);
	release_scratch(log);
	return OK;
}

static struct id content_hash(const void *self)
{
	const struct log_state *log = self;
	struct hash hash = log->hash;

	if (!id_is_zero(&log->parts_hash))
		hash_update(&hash, bytes_of(log->parts_hash.byte, ID_SIZE));
	return hash_final(&hash);
}

static void log_state_free(void *self)
{
	struct log_state *log = self;

	if (log == NULL)
		return;
	content_fini(&log->content);
	log_origins_fini(&log->origins);
	buffer_fini(&log->scratch);
	memory_free(log->machine);
	memory_free(log);
}

static uint64_t memory_size(const void *self)
{
	const struct content *content = &((const struct log_state *)self)->content;

	return content->blocks.allocated + log_base_size(&content->base);
}

/* A coming base will replace content, so it must not take the budget of other stores meanwhile. */
static uint64_t overhead(const void *self)
{
	const struct log_state *log = self;

	return log_base_size(&log->content.coming) + (log->content.blocks.count > 0 ? sizeof(struct block) + BLOCK_SIZE : 0) +
		log_origins_size(&log->origins) + log->scratch.capacity;
}

static uint64_t growth(const void *self, struct bytes command, enum growth_method method)
{
	(void)self;
	(void)method;
	return command.size + RECORD_COST;
}

static const struct state_ops log_state_ops = {
	.signature = put_signature,
	.apply = apply,
	.query = query,
	.fold = fold,
	.freeze = freeze,
	.items = items,
	.forget = forget,
	.thaw = thaw,
	.clear = clear,
	.restore = restore,
	.hash = content_hash,
	.size = memory_size,
	.growth = growth,
	.overhead = overhead,
	.free = log_state_free,
};

struct state log_state_named(const char *machine)
{
	struct log_state *log = memory_new(sizeof *log);

	hash_init(&log->hash);
	if (machine != NULL)
		log->machine = memory_copy_text(machine);
	return (struct state){&log_state_ops, log};
}

struct state log_state_new(void)
{
	return log_state_named(NULL);
}

bool log_state_is(const struct state *state)
{
	return state->ops == &log_state_ops;
}

static const struct content *content_of(const struct state *state)
{
	ASSERT(state->ops == &log_state_ops);
	return &((const struct log_state *)state->self)->content;
}

struct log_origins *log_state_origins(const struct state *state)
{
	ASSERT(log_state_is(state));
	return &((struct log_state *)state->self)->origins;
}

uint64_t log_state_count(const struct state *state)
{
	return content_of(state)->blocks.records;
}

uint64_t log_state_last(const struct state *state)
{
	return last_position(content_of(state));
}

size_t log_state_size(const struct state *state)
{
	return content_of(state)->blocks.bytes;
}

/* How many of the first records can go while at least so many bytes stay. */
static uint64_t records_beyond(const struct blocks *blocks, size_t bytes)
{
	size_t at = blocks->count, kept = 0, left;
	const struct block *block;

	while (at > 0 && kept + blocks->block[at - 1]->size < bytes)
		kept += blocks->block[--at]->size;
	if (at == 0)
		return 0;
	block = blocks->block[at - 1];
	left = block->count;
	while (left > 0 && kept < bytes)
		kept += record_at(block, --left).size;
	return block->before + left;
}

uint64_t log_state_excess(const struct state *state, uint64_t commands, size_t bytes)
{
	const struct blocks *blocks = &content_of(state)->blocks;
	uint64_t beyond = bytes > 0 ? records_beyond(blocks, bytes) : blocks->records;
	const struct block *block;

	if (commands > 0 && beyond + commands > blocks->records)
		beyond = blocks->records > commands ? blocks->records - commands : 0;
	if (beyond == 0)
		return 0;
	block = block_of(blocks, beyond - 1);
	return block->position[beyond - 1 - block->before];
}

const struct log_base *log_state_base(const struct state *state)
{
	return &content_of(state)->base;
}
