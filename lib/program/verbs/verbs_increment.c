/* verbs_increment.c - the request of `incr`, and the message for a sum that fails. */
#include "program/verbs/verbs_internal.h"

#include <stdio.h>

#include "stores/collections/map_wire.h"

static const char *amount_of(const struct verb_call *call)
{
	return call->options->value ? call->options->value : "1";
}

bool verb_is_increment(const struct verb *verb)
{
	return verb->other == verb_encode_increment;
}

/* See stores/values/sum.h. */
static bool accepts_amount(enum type type, const char *amount)
{
	struct buffer stored = {0};
	bool accepts = type == TYPE_F64 || type == TYPE_JSON || type_from_text(TYPE_I64, bytes_of_text(amount), &stored) == OK;

	buffer_fini(&stored);
	return accepts;
}

void verb_explain_increment(struct verb_call *call, const struct result *result)
{
	enum type type = call->shape->type[PART_VALUE];
	char shown[VALUES_SHOWN_SIZE], by[VALUES_SHOWN_SIZE];
	struct buffer text = {0};

	if (result->values == 1 && type_holds(type, result->value[0]))
		type_print(type, result->value[0], &text);
	else
		buffer_append(&text, bytes_of_text(result->left_out ? "..." : "0"));
	values_quote(buffer_bytes(&text), shown);
	values_quote(bytes_of_text(amount_of(call)), by);
	if (accepts_amount(type, amount_of(call)))
		snprintf(call->problem, sizeof call->problem, "'%s' and '%s' do not add up to a number of type %s", shown, by,
			type_name(type));
	else
		snprintf(call->problem, sizeof call->problem, "the amount '%s' is not an integer in the range of i64", by);
	buffer_fini(&text);
}

void verb_encode_increment(const struct verb_call *call, struct buffer *out)
{
	struct bytes key = buffer_bytes(&call->part[PART_KEY]), by = bytes_of_text(amount_of(call));

	if (call->options->ttl > 0)
		map_increment_expiring(out, key, by, (uint64_t)call->options->ttl);
	else
		map_increment(out, key, by);
}
