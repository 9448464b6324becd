/*
 * criteria.c - see criteria.h. Conditions point into one copy of the encoded bytes.
 */
#include "streams/records/criteria.h"

#include "core/base/check.h"
#include "core/base/memory.h"
#include "core/base/text.h"
#include "streams/records/json_field.h"
#include "core/wire/cbor.h"
#include "core/wire/json_scan.h"

#include <string.h>

struct criteria {
	size_t count;
	struct criterion criterion[CRITERIA_MAX];
	size_t size;               /* of: */
	uint8_t encoded[];
};

enum error criteria_encode(const struct criterion *criterion, size_t count, struct buffer *out)
{
	size_t before = out->size;

	ASSERT(count > 0 && count <= CRITERIA_MAX);
	cbor_put_array(out, count);
	for (size_t i = 0; i < count; i++) {
		bool has_path = criterion[i].kind == CRITERION_FIELD;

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
	} else if (kind == CRITERION_FIELD && fields == 3) {
		criterion->kind = CRITERION_FIELD;
		criterion->path = cbor_bytes(in);
		if (criterion->path.size == 0)
			cbor_fail(in);
	} else {
		cbor_fail(in);
	}
	criterion->value = cbor_bytes(in);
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
	criteria->count = cbor_array(&in, CRITERIA_MAX);
	for (size_t i = 0; i < criteria->count; i++)
		decode_one(&in, &criteria->criterion[i]);
	if (cbor_end(&in) != OK || criteria->count == 0) {
		memory_free(criteria);
		return ERROR_MALFORMED;
	}
	*out = criteria;
	return OK;
}

void criteria_free(struct criteria *criteria)
{
	memory_free(criteria);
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
	return bytes_equal(one->path, field->path) && !bytes_equal(one->value, field->value);
}

const struct criterion *criteria_find_conflict(const struct criterion *criterion, size_t count)
{
	for (size_t i = 0; i < count; i++)
		for (size_t k = 0; k < count; k++)
			if (criterion[k].kind == CRITERION_FIELD && excludes_field(&criterion[i], &criterion[k]))
				return &criterion[i];
	return NULL;
}

static bool matches(const struct criterion *criterion, struct bytes record)
{
	if (criterion->kind == CRITERION_FIELD)
		return json_field_equals(criteria_skip_bom(record), criterion->path, criterion->value);
	return begins_with(record, criterion->value) || begins_with(criteria_skip_bom(record), criterion->value);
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

bool criteria_equal(const struct criteria *a, const struct criteria *b)
{
	if (a == NULL || b == NULL)
		return a == b;
	return a->size == b->size && memcmp(a->encoded, b->encoded, a->size) == 0;
}

bool criteria_match(const struct criteria *criteria, struct bytes record)
{
	if (criteria == NULL)
		return true;
	ASSERT(criteria->count > 0 && criteria->count <= CRITERIA_MAX);
	for (size_t i = 0; i < criteria->count; i++)
		if (!matches(&criteria->criterion[i], record))
			return false;
	return true;
}
