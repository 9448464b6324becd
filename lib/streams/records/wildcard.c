/*
 * wildcard.c - see wildcard.h. It runs the pattern as a bit-parallel automaton (Shift-And).
 *
 * An element is a character, a set or a ?. State i means that the first i elements have matched, and a star keeps its state.
 * A class is a range of characters that all match the same elements.
 */
#include "streams/records/wildcard.h"

#include <string.h>

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/minmax.h"
#include "core/base/text.h"

#define CHARACTER_SIZE_MAX 4
#define ASCII 128
#define WORDS_MAX (WILDCARD_SIZE_MAX / 64 + 1)
#define CLASSES_MAX (2 * WILDCARD_SIZE_MAX + 1)

struct wildcard {
	size_t elements, words, classes;
	uint64_t stars[WORDS_MAX]; /* the states that any character keeps */
	struct bytes literal; /* the longest run of plain characters; a text without it needs no further look */
	uint8_t class_of[ASCII];
	uint32_t *first; /* character of each class, ascending */
	uint64_t *matched; /* `words` for each class: the elements that it matches */
};

/* Returns the bytes of the next character as a big-endian number, which sorts like its code point. rest: not empty. */
static uint32_t take_character(struct bytes *rest)
{
	uint32_t character = rest->data[0];
	size_t size = 1;

	while (rest->data[0] >= 0xc0 && size < rest->size && size < CHARACTER_SIZE_MAX && (rest->data[size] & 0xc0) == 0x80)
		character = character << 8 | rest->data[size++];
	*rest = bytes_of(rest->data + size, rest->size - size);
	return character;
}

static uint32_t take_escaped(struct bytes *pattern)
{
	if (pattern->size > 1)
		text_skip(pattern, "\\");
	return take_character(pattern);
}

/* Returns false, and leaves the pattern unchanged, unless it starts with a complete set. */
static bool take_set(struct bytes *pattern, uint32_t character, bool *matches)
{
	struct bytes rest = *pattern;
	bool is_listed = false;

	if (!text_skip(&rest, "["))
		return false;
	bool is_negated = text_skip(&rest, "!") || text_skip(&rest, "^");

	do {
		if (rest.size == 0)
			return false;
		uint32_t low = take_escaped(&rest), high = low;

		if (rest.size > 1 && rest.data[1] != ']' && text_skip(&rest, "-"))
			high = take_escaped(&rest);
		is_listed |= low <= character && character <= high;
	} while (!text_skip(&rest, "]"));
	*pattern = rest;
	*matches = is_listed != is_negated;
	return true;
}

/* Takes one element of the pattern, which is not a star, and returns whether it matches. */
static bool take_element(struct bytes *pattern, uint32_t character)
{
	bool matches = true;

	if (pattern->size == 0)
		return false;
	if (pattern->data[0] == '[' && take_set(pattern, character, &matches))
		return matches;
	return pattern->data[0] == '?' ? text_skip(pattern, "?") : take_escaped(pattern) == character;
}

/* ---- compiling ---- */

/* Returns the last class that starts at or before the character. */
static size_t find_class(const uint32_t *first, size_t classes, uint32_t character)
{
	size_t low = 0;

	while (classes > 1) {
		size_t half = classes / 2;

		low += first[low + half] <= character ? half : 0;
		classes -= half;
	}
	return low;
}

static size_t add_class(uint32_t first[CLASSES_MAX], size_t classes, uint32_t character)
{
	size_t at = find_class(first, classes, character) + 1;

	if (first[at - 1] == character)
		return classes;
	memmove(first + at + 1, first + at, (classes - at) * sizeof *first);
	first[at] = character;
	return classes + 1;
}

/* An element can change its verdict only at a character of the pattern, or directly after one. */
static void find_classes(struct wildcard *wildcard, struct bytes pattern)
{
	uint32_t first[CLASSES_MAX] = {0};
	size_t classes = 1;

	while (pattern.size > 0) {
		uint32_t character = take_character(&pattern);

		classes = add_class(first, add_class(first, classes, character), character + 1);
	}
	wildcard->classes = classes;
	wildcard->first = memory_copy(first, classes * sizeof *first);
	for (uint32_t character = 0; character < ASCII; character++)
		wildcard->class_of[character] = (uint8_t)find_class(first, classes, character);
}

static void set_bit(uint64_t *words, size_t bit)
{
	words[bit / 64] |= UINT64_C(1) << bit % 64;
}

static void find_stars(struct wildcard *wildcard, struct bytes pattern)
{
	for (const uint8_t *run = pattern.data; pattern.size > 0;) {
		bool is_plain = !text_has(bytes_of_text("*?[\\"), (char)pattern.data[0]);

		if (text_skip(&pattern, "*")) {
			set_bit(wildcard->stars, wildcard->elements);
		} else {
			(void)take_element(&pattern, 0);
			wildcard->elements++;
		}
		if (!is_plain)
			run = pattern.data;
		else if ((size_t)(pattern.data - run) > wildcard->literal.size)
			wildcard->literal = bytes_of(run, (size_t)(pattern.data - run));
	}
	wildcard->words = wildcard->elements / 64 + 1;
}

struct wildcard *wildcard_new(struct bytes pattern)
{
	struct wildcard *wildcard = memory_new(sizeof *wildcard);

	ASSERT(pattern.size <= WILDCARD_SIZE_MAX);
	find_stars(wildcard, pattern);
	find_classes(wildcard, pattern);
	wildcard->matched = memory_new(wildcard->classes * wildcard->words * sizeof *wildcard->matched);
	for (size_t i = 0; i < wildcard->classes; i++) {
		struct bytes rest = pattern;

		for (size_t element = 0; element < wildcard->elements; element++) {
			text_span(&rest, "*");
			if (take_element(&rest, wildcard->first[i]))
				set_bit(wildcard->matched + i * wildcard->words, element);
		}
	}
	return wildcard;
}

size_t wildcard_memory(const struct wildcard *wildcard)
{
	if (wildcard == NULL)
		return 0;
	return sizeof *wildcard + wildcard->classes * (sizeof *wildcard->first + wildcard->words * sizeof *wildcard->matched);
}

void wildcard_free(struct wildcard *wildcard)
{
	if (!wildcard)
		return;
	memory_free(wildcard->first);
	memory_free(wildcard->matched);
	memory_free(wildcard);
}

/* ---- matching ---- */

typedef uint8_t byte_vector __attribute__((vector_size(16)));

static byte_vector find_byte(const uint8_t *text, uint8_t byte)
{
	byte_vector block;

	memcpy(&block, text, sizeof block);
	return (byte_vector)(block == byte);
}

/* Tests three bytes of the literal at 16 positions at once, which is several times as fast as memmem for short texts. */
bool wildcard_may_be_in(const struct wildcard *wildcard, struct bytes text)
{
	const struct bytes literal = wildcard->literal;

	if (literal.size == 0 || text.size < literal.size)
		return literal.size == 0;
	const size_t middle = literal.size / 2, last = literal.size - 1, positions = text.size - last;

	if (positions < sizeof(byte_vector))
		return memmem(text.data, text.size, literal.data, literal.size) != NULL;
	for (size_t next = 0; next < positions; next += sizeof(byte_vector)) {
		const uint8_t *at = text.data + u64_min(next, positions - sizeof(byte_vector));
		byte_vector found = find_byte(at, literal.data[0]) & find_byte(at + middle, literal.data[middle]) &
			find_byte(at + last, literal.data[last]);
		uint64_t half[2];

		memcpy(half, &found, sizeof half);
		for (size_t i = 0; (half[0] | half[1]) != 0 && i < sizeof found; i++)
			if (found[i] != 0 && memcmp(at + i, literal.data, literal.size) == 0)
				return true;
	}
	return false;
}

bool wildcard_match(const struct wildcard *wildcard, struct bytes text)
{
	const uint64_t final = UINT64_C(1) << wildcard->elements % 64;
	const size_t last = wildcard->words - 1;
	uint64_t state[WORDS_MAX] = {1}, alive = 1;

	if (!wildcard_may_be_in(wildcard, text))
		return false;
	while (text.size > 0 && alive != 0 && !(state[last] & wildcard->stars[last] & final)) {
		uint32_t character = take_character(&text);
		size_t range = character < ASCII ? wildcard->class_of[character]
						 : find_class(wildcard->first, wildcard->classes, character);
		const uint64_t *matched = wildcard->matched + range * wildcard->words;
		uint64_t carry = alive = 0;

		for (size_t i = 0; i <= last; i++) {
			uint64_t advanced = state[i] & matched[i];

			state[i] = advanced << 1 | carry | (state[i] & wildcard->stars[i]);
			carry = advanced >> 63;
			alive |= state[i];
		}
	}
	return (state[last] & final) != 0;
}
