/*
 * code.c - encodes and decodes codes.
 */
#include "mesh/access/code.h"

#include "core/base/base64.h"
#include "core/base/check.h"
#include "core/base/encoding.h"
#include "core/base/memory.h"
#include "core/base/text.h"
#include "mesh/access/invitation.h"

#define HEAD_SIZE 3 /* the use and the size */
#define HEAD_TEXT_SIZE 4
#define CHECKSUM_SIZE 4
#define ADDRESSES_OFFSET (HEAD_SIZE + ID_SIZE)
#define BODY_MAX (ADDRESSES_OFFSET + CODE_ADDRESSES_SIZE + CHECKSUM_SIZE)
#define ALPHABET "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
#define MISTYPED "it is mistyped: the checksum does not match"

static const char cut[] = "its end is missing; copy all of it, also if it spans several lines";

/* Appends the text as UTF-8 without white space. Returns NULL, or why the text cannot be converted. */
static const char *unwrap(struct bytes text, struct buffer *word)
{
	const char *problem = NULL;
	size_t size = 0;

	if (encoding_decode(text, word, &problem) != OK)
		return problem;
	for (size_t i = 0; i < word->size; i++)
		if (!text_has(bytes_of_text(TEXT_SPACE), (char)word->data[i]))
			word->data[size++] = word->data[i];
	if (size < word->size)
		memory_wipe(word->data + size, word->size - size);
	word->size = size;
	return NULL;
}

static bool has_suffix(struct bytes word)
{
	return word.size > 0 && memmem(word.data, word.size, CODE_SUFFIX, strlen(CODE_SUFFIX)) != NULL;
}

static const char *parse_body(struct bytes body, enum code_use use, struct code *out)
{
	static const char *const other_use[] = {
		[CODE_JOIN] = "it is the code of a network; give it to 'mosaik access join'",
		[CODE_CONSUME] = "it is the code of a sender; give it to 'mosaik consume'",
		[CODE_PRODUCE] = "it is the code of a receiver; give it to 'mosaik produce'",
	};
	struct id checksum = id_hash(bytes_of(body.data, body.size - CHECKSUM_SIZE));
	struct bytes addresses = bytes_of(body.data + ADDRESSES_OFFSET, body.size - ADDRESSES_OFFSET - CHECKSUM_SIZE);

	if (memcmp(checksum.byte, body.data + body.size - CHECKSUM_SIZE, CHECKSUM_SIZE) != 0)
		return MISTYPED;
	if (body.data[0] < CODE_JOIN || body.data[0] > CODE_PRODUCE)
		return "it needs a newer version of mosaik";
	if (body.data[0] != use)
		return other_use[body.data[0]];
	if (!code_accepts_addresses(addresses))
		return "its addresses are not HOST:PORT";
	*out = (struct code){.use = use};
	memcpy(out->secret.byte, body.data + HEAD_SIZE, ID_SIZE);
	memcpy(out->addresses, addresses.data, addresses.size);
	return NULL;
}

static const char *parse_word(struct bytes word, enum code_use use, struct code *out)
{
	uint8_t body[BODY_MAX + HEAD_SIZE];
	size_t size;

	if (word.size == 0)
		return "the input is empty";
	if (!text_skip(&word, CODE_PREFIX))
		return has_suffix(word) ? "its start is missing; copy all of it, from " CODE_PREFIX
					: "it does not start with " CODE_PREFIX;
	struct bytes digits = text_span(&word, ALPHABET);
	if (word.size > 0)
		return "it has a character other than a letter, a digit, - and _; remove any quotation marks and punctuation";
	if (digits.size < HEAD_TEXT_SIZE || !base64url_decode(bytes_of(digits.data, HEAD_TEXT_SIZE), body, &size))
		return cut;
	size = ADDRESSES_OFFSET + ((size_t)body[1] << 8 | body[2]) + CHECKSUM_SIZE;
	if (size >= BODY_MAX)
		return MISTYPED;
	size_t expected = (size * 4 + 2) / 3 + strlen(CODE_SUFFIX);
	if (digits.size != expected)
		return digits.size < expected ? cut : "it is too long; remove any text after it";
	if (!text_ends_with(digits, CODE_SUFFIX))
		return MISTYPED;
	digits.size -= strlen(CODE_SUFFIX);
	const char *problem = base64url_decode(digits, body, &size) ? parse_body(bytes_of(body, size), use, out) : MISTYPED;
	memory_wipe(body, sizeof body);
	return problem;
}

bool code_accepts_addresses(struct bytes addresses)
{
	return addresses.size < CODE_ADDRESSES_SIZE && !text_has(addresses, '@') && invitation_accepts_peer(addresses);
}

void code_format(const struct code *code, struct buffer *out)
{
	struct bytes addresses = bytes_of_text(code->addresses);
	uint8_t body[BODY_MAX] = {(uint8_t)code->use, (uint8_t)(addresses.size >> 8), (uint8_t)addresses.size};
	size_t size = ADDRESSES_OFFSET + addresses.size;

	ASSERT(code_accepts_addresses(addresses));
	memcpy(body + HEAD_SIZE, code->secret.byte, ID_SIZE);
	memcpy(body + ADDRESSES_OFFSET, addresses.data, addresses.size);
	struct id checksum = id_hash(bytes_of(body, size));
	memcpy(body + size, checksum.byte, CHECKSUM_SIZE);
	buffer_append(out, bytes_of_text(CODE_PREFIX));
	base64url_encode(out, bytes_of(body, size + CHECKSUM_SIZE));
	buffer_append(out, bytes_of_text(CODE_SUFFIX));
	memory_wipe(body, sizeof body);
}

bool code_has_mark(struct bytes text)
{
	struct buffer word = {0};
	bool has_mark = !unwrap(text, &word) &&
		(text_starts_with(buffer_bytes(&word), CODE_PREFIX) || has_suffix(buffer_bytes(&word)));

	buffer_fini_secret(&word);
	return has_mark;
}

bool code_is_incomplete(struct bytes text)
{
	struct code code;
	const char *problem = code_parse(text, CODE_JOIN, &code);

	memory_wipe(&code, sizeof code);
	return problem == cut;
}

const char *code_parse(struct bytes text, enum code_use use, struct code *out)
{
	struct buffer word = {0};
	const char *problem = unwrap(text, &word);

	if (!problem)
		problem = parse_word(buffer_bytes(&word), use, out);
	buffer_fini_secret(&word);
	return problem;
}
