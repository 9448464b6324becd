/*
 * sum.c - see sum.h.
 */
#include "stores/values/sum.h"

#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>

#include "core/base/text.h"
#include "stores/values/document.h"

#define SUM_TEXT_SIZE 32
#define EXACT_MAX ((UINT64_C(1) << 53) - 1) /* of the integers that a double tells apart */

struct terms {
	struct buffer first, second; /* in stored form */
};

static bool read_terms(struct terms *terms, enum type first_type, struct bytes first, struct bytes second)
{
	buffer_clear(&terms->first);
	buffer_clear(&terms->second);
	return type_from_text(first_type, first, &terms->first) == OK &&
		type_from_text(first_type == TYPE_F64 ? TYPE_F64 : TYPE_I64, second, &terms->second) == OK;
}

/* Leaves `sum` unchanged if there is none. */
static void add_texts(enum type type, struct bytes first, struct bytes second, char sum[SUM_TEXT_SIZE])
{
	struct terms terms = {{0}, {0}};
	uint64_t unsigned_sum;
	int64_t signed_sum;

	if (read_terms(&terms, type == TYPE_U64 ? TYPE_U64 : TYPE_I64, first, second)) {
		int64_t by = type_get_i64(terms.second.data);

		if (type == TYPE_U64 && !ckd_add(&unsigned_sum, type_get_u64(terms.first.data), by))
			snprintf(sum, SUM_TEXT_SIZE, "%" PRIu64, unsigned_sum);
		else if (type != TYPE_U64 && !ckd_add(&signed_sum, type_get_i64(terms.first.data), by))
			snprintf(sum, SUM_TEXT_SIZE, "%" PRId64, signed_sum);
	} else if ((type == TYPE_F64 || type == TYPE_JSON) && read_terms(&terms, TYPE_F64, first, second)) {
		snprintf(sum, SUM_TEXT_SIZE, "%.17g", type_get_f64(terms.first.data) + type_get_f64(terms.second.data));
	}
	buffer_fini(&terms.first);
	buffer_fini(&terms.second);
}

bool sum_add(enum type type, const struct bytes *before, struct bytes by, struct buffer *out)
{
	char sum[SUM_TEXT_SIZE] = "";
	struct buffer text = {0};
	struct document_fault fault;

	if (before)
		type_print(type, *before, &text);
	add_texts(type, before ? buffer_bytes(&text) : bytes_of_text("0"), by, sum);
	buffer_fini(&text);
	if (sum[0] == '\0')
		return false;
	if (type == TYPE_JSON)
		return document_read(bytes_of_text(sum), DOCUMENT_AS_GIVEN, out, &fault);
	return type_from_text(type, bytes_of_text(sum), out) == OK;
}

/* Whether the text is an integer, without fraction or exponent, whose magnitude exceeds `bound`. */
static bool is_integer_above(struct bytes text, uint64_t bound)
{
	uint64_t magnitude;

	if (!text_skip(&text, "+"))
		(void)text_skip(&text, "-");
	struct bytes digits = text_span(&text, TEXT_DIGITS);

	return digits.size > 0 && text.size == 0 && !text_number(digits, bound, &magnitude);
}

static bool is_large_number(struct bytes text)
{
	struct buffer stored = {0};
	double number = type_from_text(TYPE_F64, text, &stored) == OK ? type_get_f64(stored.data) : 0;

	buffer_fini(&stored);
	return number > (double)EXACT_MAX || number < -(double)EXACT_MAX;
}

/* Whether `term` is an integer that may lose digits if it is added to `other` as a double. */
static bool may_lose_digits(struct bytes term, struct bytes other)
{
	return is_integer_above(term, is_large_number(other) ? 0 : EXACT_MAX);
}

bool sum_rounds_integer(enum type type, const struct bytes *before, struct bytes by)
{
	struct bytes first = before ? *before : bytes_of_text("0");
	struct terms terms = {{0}, {0}};
	bool rounds = type == TYPE_JSON && (may_lose_digits(first, by) || may_lose_digits(by, first)) &&
		!read_terms(&terms, TYPE_I64, first, by);

	buffer_fini(&terms.first);
	buffer_fini(&terms.second);
	return rounds;
}
