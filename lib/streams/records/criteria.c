/*
 * criteria.c - see criteria.h. Conditions point into one copy of the encoded bytes.
 */
#include "streams/records/criteria.h"

#include "core/base/check.h"
#include "core/base/id.h"
#include "core/base/memory.h"
#include "core/base/text.h"
#include "streams/records/decimal.h"
#include "streams/records/json_field.h"
#include "streams/records/wildcard.h"
#include "core/wire/cbor.h"
#include "core/wire/json_scan.h"
#include "core/wire/skill.h"

#include <string.h>

struct criteria {
	size_t count;
	struct criterion criterion[CRITERIA_MAX];   /* sorted, without duplicates */
	struct wildcard *wildcard[CRITERIA_MAX];    /* of each criterion of that kind */
	size_t size;               /* of: */
	uint8_t encoded[];
};

enum error criteria_encode(const struct criterion *criterion, size_t count, struct buffer *out)
{
	size_t before = out->size;

	ASSERT(count > 0 && count <= CRITERIA_MAX);
	cbor_put_array(out, count);
	for (size_t i = 0; i < count; i++) {
		bool has_path = criterion[i].kind != CRITERION_PREFIX;

		cbor_put_array(out, has_path ? 3 : 2);
		cbor_put_uint(out, criterion[i].kind);
		if (has_path)
			cbor_put_bytes(out, criterion[i].path);
		cbor_put_bytes(out, criterion[i].value);
	}
	return out->size - before <= CRITERIA_SIZE_MAX ? OK : ERROR_FULL;
}

static void decode_one(struct cbor *in, struct criterion *criterion)
{
	size_t fields = cbor_array(in, 3);
	uint64_t kind = cbor_uint(in);

	if (kind == CRITERION_PREFIX && fields == 2) {
		criterion->kind = CRITERION_PREFIX;
	} else if (kind >= CRITERION_FIELD && kind <= CRITERION_WILDCARD && fields == 3) {
		criterion->kind = (enum criterion_kind)kind;
		criterion->path = cbor_bytes(in);
		if (criterion->path.size == 0)
			cbor_fail(in);
	} else {
		cbor_fail(in);
	}
	criterion->value = cbor_bytes(in);
	if (kind == CRITERION_WILDCARD && criterion->value.size > WILDCARD_SIZE_MAX)
		cbor_fail(in);
}

static int compare_one(const struct criterion *a, const struct criterion *b)
{
	int order = a->kind != b->kind ? (int)a->kind - (int)b->kind : bytes_compare(a->path, b->path);

	return order != 0 ? order : bytes_compare(a->value, b->value);
}

static void insert(struct criteria *criteria, const struct criterion *one)
{
	struct criterion *at = criteria->criterion, *end = at + criteria->count;

	while (at < end && compare_one(at, one) < 0)
		at++;
	if (at < end && compare_one(at, one) == 0)
		return;
	memmove(at + 1, at, (size_t)(end - at) * sizeof *at);
	*at = *one;
	criteria->count++;
}

enum error criteria_new(struct bytes encoded, struct criteria **out)
{
	struct criteria *criteria;
	struct cbor in;

	if (encoded.size == 0 || encoded.size > CRITERIA_SIZE_MAX)
		return ERROR_MALFORMED;
	criteria = memory_new(sizeof(*criteria) + encoded.size);
	memcpy(criteria->encoded, encoded.data, encoded.size);
	criteria->size = encoded.size;
	cbor_init(&in, bytes_of(criteria->encoded, encoded.size));
	for (size_t left = cbor_array(&in, CRITERIA_MAX); left > 0; left--) {
		struct criterion one = {.kind = CRITERION_PREFIX};

		decode_one(&in, &one);
		insert(criteria, &one);
	}
	if (cbor_end(&in) != OK || criteria->count == 0) {
		memory_free(criteria);
		return ERROR_MALFORMED;
	}
	for (size_t i = 0; i < criteria->count; i++)
		if (criteria->criterion[i].kind == CRITERION_WILDCARD)
			criteria->wildcard[i] = wildcard_new(criteria->criterion[i].value);
	*out = criteria;
	return OK;
}

void criteria_free(struct criteria *criteria)
{
	for (size_t i = 0; i < criteria_count(criteria); i++)
		wildcard_free(criteria->wildcard[i]);
	memory_free(criteria);
}

size_t criteria_memory(const struct criteria *criteria)
{
	size_t size = criteria != NULL ? sizeof *criteria + criteria->size : 0;

	for (size_t i = 0; i < criteria_count(criteria); i++)
		size += wildcard_memory(criteria->wildcard[i]);
	return size;
}

static bool begins_with(struct bytes record, struct bytes text)
{
	return record.size >= text.size && (text.size == 0 || memcmp(record.data, text.data, text.size) == 0);
}

/* The first line of a file from Windows may begin with a byte-order mark, which nobody sees. */
struct bytes criteria_skip_bom(struct bytes record)
{
	text_skip(&record, TEXT_BOM);
	return record;
}

static bool may_start_object(struct bytes prefix)
{
	if (begins_with(bytes_of_text(TEXT_BOM), prefix))
		return true;
	prefix = criteria_skip_bom(prefix);
	struct json_scan scan = {prefix.data, prefix.data + prefix.size};
	return (json_take(&scan, '{') && json_take(&scan, '"')) || scan.at == scan.end;
}

static bool excludes_field(const struct criterion *one, const struct criterion *field)
{
	if (one->kind == CRITERION_PREFIX)
		return !may_start_object(one->value);
	if (field->kind != CRITERION_FIELD || !bytes_equal(one->path, field->path))
		return false;
	return one->kind == (bytes_equal(one->value, field->value) ? CRITERION_NOT_EQUAL : CRITERION_FIELD);
}

const struct criterion *criteria_find_conflict(const struct criterion *criterion, size_t count)
{
	for (size_t i = 0; i < count; i++)
		for (size_t k = 0; k < count; k++)
			if (criterion[k].kind != CRITERION_PREFIX && criterion[k].kind != CRITERION_NOT_EQUAL &&
				excludes_field(&criterion[i], &criterion[k]))
				return &criterion[i];
	return NULL;
}

static bool is_in_order(const struct criterion *criterion, enum json_scalar type, struct bytes text)
{
	enum criterion_kind kind = criterion->kind;
	struct decimal bound, number;
	bool is_numeric = decimal_parse(criterion->value, &bound);

	if (is_numeric ? !decimal_parse(text, &number) : type != JSON_SCALAR_STRING)
		return false;
	int order = is_numeric ? decimal_compare(&number, &bound) : bytes_compare(text, criterion->value);

	if (order == 0)
		return kind == CRITERION_AT_MOST || kind == CRITERION_AT_LEAST;
	return (order < 0) == (kind == CRITERION_LESS || kind == CRITERION_AT_MOST);
}

static bool matches_scalar(const struct criterion *criterion, const struct wildcard *wildcard, struct bytes record)
{
	struct json_field_values values = json_field_values(record, criterion->path);
	struct buffer scratch = {0};
	enum json_scalar type;
	struct bytes text;
	bool is_match = false;

	while (!is_match && (type = json_field_next(&values, &scratch, &text)) != JSON_SCALAR_NONE)
		is_match = wildcard != NULL ? wildcard_match(wildcard, text) : is_in_order(criterion, type, text);
	buffer_fini(&scratch);
	return is_match;
}

static bool matches(const struct criterion *criterion, const struct wildcard *wildcard, struct bytes record)
{
	struct bytes content = criteria_skip_bom(record);

	if (criterion->kind == CRITERION_PREFIX)
		return begins_with(record, criterion->value) || begins_with(content, criterion->value);
	if (criterion->kind == CRITERION_FIELD || criterion->kind == CRITERION_NOT_EQUAL)
		return json_field_equals(content, criterion->path, criterion->value) == (criterion->kind == CRITERION_FIELD);
	/* Without escapes, every value is a part of the record, so most records need no parsing. */
	if (wildcard != NULL && !wildcard_may_be_in(wildcard, content) && !text_has(content, '\\'))
		return false;
	return matches_scalar(criterion, wildcard, content);
}

struct bytes criteria_bytes(const struct criteria *criteria)
{
	return criteria != NULL ? bytes_of(criteria->encoded, criteria->size) : bytes_of(NULL, 0);
}

struct criteria *criteria_copy(const struct criteria *criteria)
{
	struct criteria *copy = NULL;
	enum error error = criteria != NULL ? criteria_new(criteria_bytes(criteria), &copy) : OK;

	ASSERT(error == OK);
	return copy;
}

size_t criteria_count(const struct criteria *criteria)
{
	return criteria != NULL ? criteria->count : 0;
}

const struct criterion *criteria_at(const struct criteria *criteria, size_t index)
{
	ASSERT(index < criteria_count(criteria));
	return &criteria->criterion[index];
}

int criteria_compare(const struct criteria *a, const struct criteria *b)
{
	int order = (int)criteria_count(a) - (int)criteria_count(b);

	for (size_t i = 0; order == 0 && i < criteria_count(a); i++)
		order = compare_one(criteria_at(a, i), criteria_at(b, i));
	return order;
}

bool criteria_equal(const struct criteria *a, const struct criteria *b)
{
	return criteria_compare(a, b) == 0;
}

uint64_t criteria_needs(struct bytes encoded)
{
	struct criteria *criteria = NULL;
	bool is_new = criteria_new(encoded, &criteria) == OK && criteria->criterion[criteria->count - 1].kind > CRITERION_FIELD;

	criteria_free(criteria);
	return is_new ? SKILL_V0_7 : 0;
}

struct criteria *criteria_placeholder(const struct criteria *criteria)
{
	struct buffer sorted = {0}, encoded = {0};
	struct criteria *placeholder = NULL;
	enum error error = criteria_encode(criteria->criterion, criteria->count, &sorted);
	struct id hash = id_hash(buffer_bytes(&sorted));

	if (error == OK)
		error = criteria_encode(&(struct criterion){.kind = CRITERION_PREFIX, .value = bytes_of(hash.byte, ID_SIZE)}, 1, &encoded);
	if (error == OK)
		error = criteria_new(buffer_bytes(&encoded), &placeholder);
	ASSERT(error == OK);
	buffer_fini(&sorted);
	buffer_fini(&encoded);
	return placeholder;
}

bool criteria_match(const struct criteria *criteria, struct bytes record)
{
	if (criteria == NULL)
		return true;
	ASSERT(criteria->count > 0 && criteria->count <= CRITERIA_MAX);
	for (size_t i = 0; i < criteria->count; i++)
		if (!matches(&criteria->criterion[i], criteria->wildcard[i], record))
			return false;
	return true;
}
