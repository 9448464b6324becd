/*
 * log_base.c - see log_base.h.
 */
#include "consensus/state/log_base.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/wire/cbor.h"

#include <string.h>

struct base_part {
	size_t references, size;
	uint8_t data[];
};

void log_part_encode(const struct log_part *part, struct buffer *out)
{
	cbor_put_array(out, 5);
	cbor_put_uint(out, part->position);
	cbor_put_uint(out, part->term);
	cbor_put_uint(out, part->number);
	cbor_put_uint(out, part->count);
	cbor_put_bytes(out, part->bytes);
}

enum error log_part_decode(struct bytes item, struct log_part *out)
{
	uint64_t number, count;
	struct log_part read;
	struct cbor in;

	cbor_init_array(&in, item, 5);
	read.position = cbor_uint(&in);
	read.term = cbor_uint(&in);
	number = cbor_uint(&in);
	count = cbor_uint(&in);
	read.bytes = cbor_bytes(&in);
	if (cbor_end(&in) != OK || read.position == 0 || count == 0 || count > LOG_PARTS_MAX || number >= count)
		return ERROR_MALFORMED;
	if (read.bytes.size > LOG_PART_MAX || (read.bytes.size == 0 && count > 1))
		return ERROR_MALFORMED;
	read.number = (uint32_t)number;
	read.count = (uint32_t)count;
	*out = read;
	return OK;
}

uint32_t log_part_count(size_t size)
{
	ASSERT(size <= LOG_BASE_MAX);
	return size == 0 ? 1 : (uint32_t)((size + LOG_PART_MAX - 1) / LOG_PART_MAX);
}

struct log_parts *log_parts_new(size_t size)
{
	struct log_parts *parts = memory_new(sizeof *parts);

	ASSERT(size <= LOG_BASE_MAX);
	parts->size = size;
	return parts;
}

void log_parts_free(struct log_parts *parts)
{
	for (uint32_t i = 0; parts != NULL && i < LOG_PARTS_MAX; i++)
		blob_drop(parts->part[i]);
	memory_free(parts);
}

void log_parts_append(struct log_parts *parts, struct bytes bytes)
{
	ASSERT(bytes.size <= parts->size - parts->filled);
	while (bytes.size > 0) {
		struct blob **part = &parts->part[parts->filled / LOG_PART_MAX];
		size_t size = u64_min(bytes.size, LOG_PART_MAX - parts->filled % LOG_PART_MAX);

		if (*part == NULL)
			*part = blob_new(0, u64_min(parts->size - parts->filled, LOG_PART_MAX));
		memcpy((*part)->data + (*part)->end, bytes.data, size);
		(*part)->end += size;
		parts->filled += size;
		bytes = bytes_of(bytes.data + size, bytes.size - size);
	}
}

struct bytes log_parts_at(const struct log_parts *parts, uint32_t number)
{
	return parts->size > 0 ? blob_bytes(parts->part[number]) : bytes_of(NULL, 0);
}

void log_parts_release(struct log_parts *parts, uint32_t number)
{
	blob_drop(parts->part[number]);
	parts->part[number] = NULL;
}

void log_base_forget(struct log_base *base, uint64_t count)
{
	for (uint32_t i = 0; i < base->have && i < count; i++) {
		if (base->part[i] != NULL && --base->part[i]->references == 0)
			memory_free(base->part[i]);
		base->part[i] = NULL;
	}
}

void log_base_fini(struct log_base *base)
{
	log_base_forget(base, base->have);
	memory_free(base->part);
	*base = (struct log_base){0};
}

void log_base_copy(const struct log_base *from, struct log_base *out)
{
	*out = *from;
	out->part = memory_copy(from->part, from->have * sizeof(struct base_part *));
	out->capacity = from->have;
	for (uint32_t i = 0; i < from->have; i++)
		from->part[i]->references++;
}

bool log_base_add(struct log_base *base, const struct log_part *part)
{
	struct base_part *copy;

	if (part->number == 0) {
		log_base_fini(base);
		*base = (struct log_base){.position = part->position, .term = part->term, .count = part->count};
	}
	if (part->position != base->position || part->term != base->term || part->count != base->count || part->number != base->have)
		return false;
	base->part = memory_grow(base->part, &base->capacity, base->have + 1, sizeof(struct base_part *));
	copy = memory_resize(NULL, sizeof *copy + part->bytes.size);
	*copy = (struct base_part){1, part->bytes.size};
	if (copy->size > 0)
		memcpy(copy->data, part->bytes.data, copy->size);
	base->part[base->have++] = copy;
	base->size += copy->size;
	return true;
}

bool log_base_is_whole(const struct log_base *base)
{
	return base->count > 0 && base->have == base->count;
}

size_t log_base_size(const struct log_base *base)
{
	return base->size;
}

struct log_part log_base_part(const struct log_base *base, uint32_t number)
{
	ASSERT(number < base->have);
	return (struct log_part){base->position, base->term, number, base->count,
		bytes_of(base->part[number]->data, base->part[number]->size)};
}

void log_base_hash(const struct log_base *base, struct hash *hash)
{
	struct buffer item = {0};

	for (uint32_t i = 0; i < base->have; i++) {
		struct log_part part = log_base_part(base, i);

		buffer_clear(&item);
		log_part_encode(&part, &item);
		hash_update(hash, buffer_bytes(&item));
	}
	buffer_fini(&item);
}
