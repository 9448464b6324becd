/*
 * result.c - see result.h.
 */
#include "stores/collections/result.h"

#include "core/base/check.h"
#include "core/wire/cbor.h"
#include "stores/values/document.h"

#define HEADS_MAX (4u + CBOR_HEAD_MAX)       /* both arrays, the outcome, the count; each value has its own head */

const char *outcome_name(enum outcome outcome)
{
	static const char *const names[OUTCOMES] = {
		[OUTCOME_DONE] = "done",
		[OUTCOME_NOTHING] = "nothing",
		[OUTCOME_MISMATCH] = "mismatch",
		[OUTCOME_TYPE] = "type",
		[OUTCOME_RANGE] = "range",
		[OUTCOME_FULL] = "full",
		[OUTCOME_LARGE] = "large",
		[OUTCOME_MALFORMED] = "malformed",
	};

	ASSERT(outcome < OUTCOMES);
	return names[outcome];
}

bool outcome_is_refusal(enum outcome outcome)
{
	return outcome > OUTCOME_MISMATCH;
}

bool result_fits(const struct result *result, size_t most)
{
	size_t size = HEADS_MAX + (result->revision != 0 ? CBOR_HEAD_MAX : 0);

	ASSERT(result->values <= RESULT_VALUES_MAX);
	for (size_t i = 0; i < result->values; i++)
		size += CBOR_HEAD_MAX + result->value[i].size;
	return size <= most;
}

void result_put(struct buffer *out, const struct result *result, size_t most)
{
	bool left_out = result->left_out || !result_fits(result, most);

	ASSERT(result->outcome < OUTCOMES);
	cbor_put_array(out, result->revision != 0 ? 4 : 3);
	cbor_put_uint(out, result->outcome);
	cbor_put_uint(out, result->count);
	cbor_put_array(out, left_out ? 1 : result->values);
	if (left_out)
		cbor_put_null(out);
	for (size_t i = 0; i < result->values && !left_out; i++)
		cbor_put_bytes(out, result->value[i]);
	if (result->revision != 0)
		cbor_put_uint(out, result->revision);
}

enum error result_decode(struct bytes encoded, struct result *out)
{
	struct result result = {0};
	struct cbor in;
	uint64_t outcome;
	size_t fields;

	fields = cbor_init_list(&in, encoded, 4);
	outcome = cbor_uint(&in);
	result.count = cbor_uint(&in);
	result.values = cbor_array(&in, RESULT_VALUES_MAX);
	if (result.values == 1 && cbor_peek(&in) == CBOR_NULL) {
		cbor_null(&in);
		result.left_out = true;
		result.values = 0;
	}
	for (size_t i = 0; i < result.values; i++)
		result.value[i] = cbor_bytes(&in);
	if (fields == 4)
		result.revision = cbor_uint(&in);
	if (cbor_end(&in) != OK || outcome >= OUTCOMES || fields != 3u + (result.revision != 0))
		return ERROR_MALFORMED;
	result.outcome = (enum outcome)outcome;
	*out = result;
	return OK;
}

bool result_respells(const struct result *result, enum type type, struct bytes expected)
{
	return type == TYPE_JSON && result->outcome == OUTCOME_MISMATCH && result->values == 1 &&
		!bytes_equal(result->value[0], expected) && type_holds(type, result->value[0]) &&
		document_equivalent(result->value[0], expected);
}
