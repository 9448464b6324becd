/*
 * tree_hash.c - see tree_hash.h.
 *
 * The BLAKE3 library uses SIMD across the 1 KiB chunks of one long message, so a short message gains little from it. This
 * file hashes eight messages of one chunk each, one in every lane of a vector. See sections 2.2 and 2.4 of the BLAKE3
 * specification. Longer messages go to the library, and a unit test compares the two for every size.
 */
#include "stores/tree/tree_hash.h"

#include <string.h>

#define LANES 8
#define LANES_MIN 3 /* for fewer messages, the library is faster */
#define SIZES_SIZE 8
#define BLOCK_SIZE 64
#define BLOCK_WORDS 16
#define CHUNK_SIZE 1024
#define ROUNDS 7

enum { CHUNK_START = 1, CHUNK_END = 2, ROOT = 8 };

/* Inlined code is compiled for the instruction set of its caller. */
#define INLINE static inline __attribute__((always_inline))

typedef uint32_t lanes __attribute__((vector_size(4 * LANES)));

struct hash_batch {
	const struct tree_entry *entry[LANES];
	struct id *out[LANES];
	size_t count;
};

/* The input of one compression in every lane. */
struct hash_block {
	lanes word[BLOCK_WORDS];
	lanes size;
	lanes flags;
};

static const uint32_t initial[8] = {0x6A09E667, 0xBB67AE85, 0x3C6EF372, 0xA54FF53A, 0x510E527F, 0x9B05688C, 0x1F83D9AB,
	0x5BE0CD19};

static const uint8_t schedule[ROUNDS][BLOCK_WORDS] = {
	{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15},
	{2, 6, 3, 10, 7, 0, 4, 13, 1, 11, 12, 5, 9, 14, 15, 8},
	{3, 4, 10, 12, 13, 2, 7, 14, 6, 5, 9, 0, 11, 15, 8, 1},
	{10, 7, 12, 9, 14, 3, 13, 15, 4, 0, 11, 2, 5, 8, 1, 6},
	{12, 13, 9, 11, 15, 10, 14, 8, 7, 2, 5, 3, 0, 1, 6, 4},
	{9, 14, 11, 5, 8, 12, 15, 1, 13, 3, 0, 10, 2, 6, 4, 7},
	{11, 15, 5, 0, 1, 9, 8, 6, 14, 10, 2, 12, 3, 4, 7, 13},
};

static size_t message_size(const struct tree_entry *entry)
{
	return SIZES_SIZE + tree_entry_size(entry) + (entry->has_tag ? sizeof(uint64_t) : 0);
}

static void put_sizes(const struct tree_entry *entry, uint8_t out[SIZES_SIZE])
{
	bytes_put_be32(out, (uint32_t)tree_entry_key(entry).size);
	bytes_put_be32(out + 4, (uint32_t)tree_entry_value(entry).size);
}

static struct id hash_one(const struct tree_entry *entry)
{
	uint8_t sizes[SIZES_SIZE];
	__attribute__((uninitialized)) struct hash hash;

	put_sizes(entry, sizes);
	hash_init(&hash);
	hash_update(&hash, bytes_of(sizes, sizeof sizes));
	hash_update(&hash, bytes_of(tree_entry_key(entry).data, message_size(entry) - SIZES_SIZE));
	return hash_final(&hash);
}

INLINE void xor_rotate(lanes *to, const lanes *with, unsigned bits)
{
	*to ^= *with;
	*to = *to >> bits | *to << (32 - bits);
}

/* The function G, on column `i` of the state, or on the diagonal that begins there if `slant` is 1. */
INLINE void mix(lanes state[BLOCK_WORDS], unsigned i, unsigned slant, const lanes *x, const lanes *y)
{
	lanes *a = &state[i], *b = &state[4 + (i + slant) % 4];
	lanes *c = &state[8 + (i + 2 * slant) % 4], *d = &state[12 + (i + 3 * slant) % 4];

	*a += *b + *x;
	xor_rotate(d, a, 16);
	*c += *d;
	xor_rotate(b, c, 12);
	*a += *b + *y;
	xor_rotate(d, a, 8);
	*c += *d;
	xor_rotate(b, c, 7);
}

INLINE void compress(lanes chain[8], const struct hash_block *block)
{
	const lanes zero = {0};
	lanes state[BLOCK_WORDS] = {chain[0], chain[1], chain[2], chain[3], chain[4], chain[5], chain[6], chain[7],
		zero + initial[0], zero + initial[1], zero + initial[2], zero + initial[3], zero, zero, block->size,
		block->flags};

#pragma GCC unroll 7
	for (size_t round = 0; round < ROUNDS; round++) {
		const uint8_t *order = schedule[round];

#pragma GCC unroll 8
		for (size_t i = 0; i < 8; i++)
			mix(state, (unsigned)i % 4, (unsigned)i / 4, &block->word[order[2 * i]],
				&block->word[order[2 * i + 1]]);
	}
#pragma GCC unroll 8
	for (size_t i = 0; i < 8; i++)
		chain[i] = state[i] ^ state[8 + i];
}

/* Puts the block that begins `at` bytes into a zero-padded message into a lane. */
INLINE void load_block(struct hash_block *block, size_t lane, const uint8_t *message, size_t size, size_t at)
{
	bool is_last = size - at <= BLOCK_SIZE;

#pragma GCC unroll 16
	for (size_t i = 0; i < BLOCK_WORDS; i++) {
		const uint8_t *byte = message + at + 4 * i;

		block->word[i][lane] = byte[0] | (uint32_t)byte[1] << 8 | (uint32_t)byte[2] << 16 | (uint32_t)byte[3] << 24;
	}
	block->size[lane] = is_last ? (uint32_t)(size - at) : BLOCK_SIZE;
	block->flags[lane] = (at == 0 ? CHUNK_START : 0u) | (is_last ? CHUNK_END | ROOT : 0u);
}

INLINE void store_digest(const lanes chain[8], size_t lane, struct id *out)
{
#pragma GCC unroll 8
	for (size_t i = 0; i < 8; i++) {
		uint32_t word = chain[i][lane];
		uint8_t byte[4] = {(uint8_t)word, (uint8_t)(word >> 8), (uint8_t)(word >> 16), (uint8_t)(word >> 24)};

		memcpy(out->byte + 4 * i, byte, sizeof byte);
	}
}

/* A lane whose message has ended keeps computing, and its result is ignored. */
INLINE void hash_lanes(const struct hash_batch *batch)
{
	__attribute__((uninitialized)) uint8_t message[LANES][CHUNK_SIZE + BLOCK_SIZE];
	size_t size[LANES], longest = 0;
	struct hash_block block = {0};
	lanes chain[8];

	for (size_t lane = 0; lane < batch->count; lane++) {
		size[lane] = message_size(batch->entry[lane]);
		put_sizes(batch->entry[lane], message[lane]);
		memcpy(message[lane] + SIZES_SIZE, tree_entry_key(batch->entry[lane]).data, size[lane] - SIZES_SIZE);
		memset(message[lane] + size[lane], 0, BLOCK_SIZE);
		longest = size[lane] > longest ? size[lane] : longest;
	}
	for (size_t i = 0; i < 8; i++)
		chain[i] = (lanes){0} + initial[i];
	for (size_t at = 0; at < longest; at += BLOCK_SIZE) {
		for (size_t lane = 0; lane < batch->count; lane++) {
			if (at < size[lane])
				load_block(&block, lane, message[lane], size[lane], at);
		}
		compress(chain, &block);
		for (size_t lane = 0; lane < batch->count; lane++) {
			if (at < size[lane] && size[lane] - at <= BLOCK_SIZE)
				store_digest(chain, lane, batch->out[lane]);
		}
	}
}

/* See base/checksum.c for why the C library is asked. */
#if defined(__x86_64__) && __has_include(<sys/platform/x86.h>)
#include <sys/platform/x86.h>
__attribute__((target("avx2"))) static void hash_lanes_avx2(const struct hash_batch *batch)
{
	hash_lanes(batch);
}

/* The vectors are no wider, but there are more registers and an instruction that rotates. */
__attribute__((target("avx512f,avx512vl"))) static void hash_lanes_avx512(const struct hash_batch *batch)
{
	hash_lanes(batch);
}

/* This feature is bit 31, for which CPU_FEATURE_ACTIVE of glibc 2.36 overflows a signed shift. */
static bool has_avx512vl(void)
{
	return __x86_get_cpuid_feature_leaf(CPUID_INDEX_7)->active_array[cpuid_register_index_ebx] >> 31;
}

static void hash_in_parallel(const struct hash_batch *batch)
{
	if (CPU_FEATURE_ACTIVE(AVX512F) && has_avx512vl())
		hash_lanes_avx512(batch);
	else if (CPU_FEATURE_ACTIVE(AVX2))
		hash_lanes_avx2(batch);
	else
		hash_lanes(batch);
}
#else
static void hash_in_parallel(const struct hash_batch *batch)
{
	hash_lanes(batch);
}
#endif

static void flush(struct hash_batch *batch)
{
	if (batch->count >= LANES_MIN) {
		hash_in_parallel(batch);
	} else {
		for (size_t i = 0; i < batch->count; i++)
			*batch->out[i] = hash_one(batch->entry[i]);
	}
	batch->count = 0;
}

void tree_hash_entries(const struct tree_entry *const *entry, size_t count, struct id *out)
{
	struct hash_batch batch = {.count = 0};

	for (size_t i = 0; i < count; i++) {
		if (message_size(entry[i]) > CHUNK_SIZE) {
			out[i] = hash_one(entry[i]);
			continue;
		}
		batch.entry[batch.count] = entry[i];
		batch.out[batch.count++] = &out[i];
		if (batch.count == LANES)
			flush(&batch);
	}
	flush(&batch);
}
