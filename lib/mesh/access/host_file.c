/*
 * host_file.c - reads and writes host files and policy files.
 */
#include "mesh/access/host_file.h"

#include "core/base/base64.h"
#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/text.h"

#include <inttypes.h>
#include <stdio.h>

#define COMMENT_SIZE 160
#define VALUE_CHECKSUM_SIZE 8
#define KEY_VALUE_SIZE (SEED_SIZE + ID_SIZE)

enum next_line { EXPECT_PART, EXPECT_CERTIFICATE, EXPECT_POLICY, EXPECT_END };

struct parser {
	const struct crypto *crypto;
	struct host_file *file;
	enum next_line expected;
	struct id ca[HOST_FILE_PARTS_MAX];
	struct buffer value;   /* of the current line, decoded */
};

static const char *read_key(struct parser *parser)
{
	struct host_file *file = parser->file;

	if (file->part_count == HOST_FILE_PARTS_MAX)
		return "a host file has at most two certificates; remove the oldest";
	if (parser->value.size != KEY_VALUE_SIZE)
		return "the key is damaged";
	struct keypair *key = &file->part[file->part_count].key;
	memcpy(key->seed, parser->value.data, SEED_SIZE);
	memcpy(key->public_key.byte, parser->value.data + SEED_SIZE, ID_SIZE);
	if (parser->crypto)
		parser->crypto->derive(key);
	parser->expected = EXPECT_CERTIFICATE;
	return NULL;
}

static const char *read_certificate(struct parser *parser)
{
	struct host_file *file = parser->file;
	struct host_file_part *part = &file->part[file->part_count];
	struct bytes encoded = buffer_bytes(&parser->value);
	struct host_certificate certificate;

	if (host_certificate_decode(encoded, &certificate) != OK ||
		(parser->crypto && !host_certificate_verify(parser->crypto, &certificate.ca, encoded)))
		return "the certificate is damaged";
	if (!id_equal(&certificate.key, &part->key.public_key))
		return "the certificate does not belong to the key before it";
	for (size_t i = 0; i < file->part_count; i++)
		if (id_equal(&parser->ca[i], &certificate.ca))
			return "this is a second certificate of the same CA; replace the file instead of appending to it";
	buffer_append(&part->certificate, encoded);
	parser->ca[file->part_count++] = certificate.ca;
	parser->expected = EXPECT_POLICY;
	return NULL;
}

static const char *read_policy(struct parser *parser)
{
	struct host_file *file = parser->file;
	struct bytes encoded = buffer_bytes(&parser->value);
	struct access_policy policy;

	if (access_policy_decode(encoded, &policy) != OK ||
		(parser->crypto && !access_policy_verify(parser->crypto, &policy.ca, encoded)))
		return "the policy is damaged";
	if (parser->expected == EXPECT_POLICY) {
		if (!id_equal(&policy.ca, &parser->ca[file->part_count - 1]))
			return "the policy does not belong to the certificate before it";
		parser->expected = EXPECT_END;
	}
	file->policy = memory_grow(file->policy, &file->policy_capacity, file->policy_count + 1, sizeof *file->policy);
	file->policy[file->policy_count] = (struct buffer){0};
	buffer_append(&file->policy[file->policy_count++], encoded);
	return NULL;
}

/* Removes the comment. A byte order mark precedes the comment that starts a file, so it may also end a line. */
static struct bytes content_of(struct bytes line)
{
	text_skip(&line, TEXT_BOM);
	struct bytes content = text_take(&line, "#");
	if (text_ends_with(content, TEXT_BOM))
		content.size -= strlen(TEXT_BOM);
	return text_trim(content, TEXT_SPACE);
}

static const char *missing(enum next_line expected)
{
	static const char *const text[] = {
		[EXPECT_PART] = "expected a line that starts with key or policy",
		[EXPECT_CERTIFICATE] = "the certificate line is missing",
		[EXPECT_POLICY] = "the policy line is missing",
		[EXPECT_END] = "the end line is missing",
	};

	return text[expected];
}

/* Removes the checksum from the end of a value, and returns whether it matches. */
static bool take_checksum(struct buffer *value)
{
	if (value->size < VALUE_CHECKSUM_SIZE)
		return false;
	value->size -= VALUE_CHECKSUM_SIZE;
	const struct id sum = id_hash(buffer_bytes(value));
	return memcmp(value->data + value->size, sum.byte, VALUE_CHECKSUM_SIZE) == 0;
}

static const char *read_line(struct parser *parser, struct bytes line)
{
	enum next_line expected = parser->expected;
	const char *(*read)(struct parser *) = NULL;
	struct bytes rest = line, word = text_take(&rest, TEXT_SPACE);

	if (expected == EXPECT_END && text_is(line, "end")) {
		parser->expected = EXPECT_PART;
		return NULL;
	}
	if (expected == EXPECT_PART && text_is(word, "key"))
		read = read_key;
	else if (expected == EXPECT_CERTIFICATE && text_is(word, "certificate"))
		read = read_certificate;
	else if (expected != EXPECT_CERTIFICATE && text_is(word, "policy"))
		read = read_policy;
	else
		return missing(expected);
	buffer_clear(&parser->value);
	bool is_whole = base64_decode(text_trim(rest, TEXT_SPACE), &parser->value) && take_checksum(&parser->value);
	const char *problem = is_whole ? read(parser) : "the line is damaged or incomplete";
	if (parser->value.size > 0)
		memory_wipe(parser->value.data, parser->value.size);
	return problem;
}

enum error host_file_parse(const struct crypto *crypto, struct bytes text, struct host_file *file,
	struct host_file_problem *problem)
{
	struct parser parser = {.crypto = crypto, .file = file};

	ASSERT(file->part_count == 0);
	*problem = (struct host_file_problem){0};
	while (text.size > 0 && !problem->text) {
		struct bytes line = content_of(text_take(&text, "\n"));

		problem->line++;
		if (line.size > 0)
			problem->text = read_line(&parser, line);
	}
	if (!problem->text && parser.expected != EXPECT_PART)
		problem->text = missing(parser.expected);
	buffer_fini(&parser.value);
	return problem->text ? ERROR_BAD_TEXT : OK;
}

void host_file_fini(struct host_file *file)
{
	for (size_t i = 0; i < HOST_FILE_PARTS_MAX; i++)
		buffer_fini(&file->part[i].certificate);
	for (size_t i = 0; i < file->policy_count; i++)
		buffer_fini(&file->policy[i]);
	memory_free(file->policy);
	memory_wipe(file, sizeof *file);
}

static void put_line(struct buffer *out, const char *start, struct bytes value)
{
	const struct id sum = id_hash(value);
	struct buffer checked = {0};

	memcpy(buffer_extend(&checked, value.size + VALUE_CHECKSUM_SIZE), value.data, value.size);
	memcpy(checked.data + value.size, sum.byte, VALUE_CHECKSUM_SIZE);
	buffer_append(out, bytes_of_text(start));
	(void)base64_encode(buffer_extend(out, base64_size(checked.size)), buffer_bytes(&checked));
	buffer_append(out, bytes_of_text("\n"));
	buffer_fini_secret(&checked);
}

static void put_key(struct buffer *out, const struct keypair *key)
{
	uint8_t value[KEY_VALUE_SIZE];

	memcpy(value, key->seed, SEED_SIZE);
	memcpy(value + SEED_SIZE, key->public_key.byte, ID_SIZE);
	put_line(out, "key ", bytes_of(value, sizeof value));
	memory_wipe(value, sizeof value);
}

void host_file_put(struct buffer *out, const struct keypair *key, struct bytes certificate, struct bytes policy)
{
	struct host_certificate decoded;
	char comment[COMMENT_SIZE], ca[ID_SHORT_SIZE];
	enum error error = host_certificate_decode(certificate, &decoded);

	ASSERT(error == OK);
	id_format_short(&decoded.ca, ca);
	(void)snprintf(comment, sizeof comment, "# mosaik host file of %s, serial %" PRIu32 " of CA %s. Keep it secret.\n",
		decoded.name, decoded.serial, ca);
	buffer_append(out, bytes_of_text(comment));
	put_key(out, key);
	put_line(out, "certificate ", certificate);
	put_line(out, "policy ", policy);
	buffer_append(out, bytes_of_text("end\n"));
}

void host_file_put_policy(struct buffer *out, struct bytes policy)
{
	struct access_policy decoded;
	char comment[COMMENT_SIZE], ca[ID_SHORT_SIZE];
	enum error error = access_policy_decode(policy, &decoded);

	ASSERT(error == OK);
	id_format_short(&decoded.ca, ca);
	(void)snprintf(comment, sizeof comment, "# mosaik policy %" PRIu64 " of CA %s, %s\n", decoded.version, ca,
		decoded.is_enforcing ? "enforcing" : "permissive");
	buffer_append(out, bytes_of_text(comment));
	put_line(out, "policy ", policy);
}
