/*
 * verbs_increment.c - the requests of `incr`: one command.
 *
 * Until the upgrade from 0.7 has ended, it reads the value instead, and repeats a compare-and-swap until one succeeds.
 */
#include "cmd/shared/verbs/verbs_internal.h"

#include <stdio.h>

#include "stores/collections/lease.h"
#include "stores/collections/map_wire.h"
#include "stores/values/sum.h"

static const char *amount_of(const struct verb_call *call)
{
	return call->options->value ? call->options->value : "1";
}

bool verb_is_increment(const struct verb *verb)
{
	return verb->other == verb_encode_increment;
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
	snprintf(call->problem, sizeof call->problem, "'%s' and '%s' do not add up to a number of type %s", shown, by,
		type_name(type));
	buffer_fini(&text);
}

/* ---- the requests of 0.7 ---- */

static void encode_swap(const struct verb_call *call, struct buffer *out)
{
	struct buffer swap = {0};

	map_cas(&swap,
		&(struct map_swap){.key = buffer_bytes(&call->part[PART_KEY]),
			.has_expected = call->increment_step == INCREMENT_REPLACE,
			.expected = buffer_bytes(&call->from),
			.has_replacement = true,
			.replacement = buffer_bytes(&call->to)});
	lease_with_lifetime(out, LEASE_KEEP_LIFETIME, buffer_bytes(&swap));
	buffer_fini(&swap);
}

/* result: has the current value, or none if the key is missing. */
static enum increment_step prepare_swap(struct verb_call *call, struct result *result)
{
	enum type type = call->shape->type[PART_VALUE];
	const struct bytes *before = result->values > 0 ? &result->value[0] : NULL;

	buffer_clear(&call->to);
	if (before && !type_holds(type, *before)) {
		result->outcome = OUTCOME_MALFORMED;
		return INCREMENT_NONE;
	}
	if (!sum_add(type, before, bytes_of_text(amount_of(call)), &call->to)) {
		result->outcome = OUTCOME_MISMATCH;
		return INCREMENT_NONE;
	}
	if (!before)
		return INCREMENT_CREATE;
	buffer_assign(&call->from, *before);
	return INCREMENT_REPLACE;
}

enum increment_step verb_step_increment(struct verb_call *call, struct result *result)
{
	if (outcome_is_refusal(result->outcome))
		return INCREMENT_NONE;
	if (call->increment_step == INCREMENT_READ)
		return prepare_swap(call, result);
	if (result->outcome == OUTCOME_MISMATCH)
		return INCREMENT_READ;
	*result = (struct result){.outcome = result->outcome, .value = {buffer_bytes(&call->to)}, .values = 1};
	return INCREMENT_NONE;
}

/* ---- the next request ---- */

void verb_encode_increment(const struct verb_call *call, struct buffer *out)
{
	struct bytes key = buffer_bytes(&call->part[PART_KEY]);

	if (call->increment_step == INCREMENT_NONE)
		map_increment(out, key, bytes_of_text(amount_of(call)));
	else if (call->increment_step == INCREMENT_READ)
		map_get(out, key);
	else
		encode_swap(call, out);
}
