/* decimal.c - see decimal.h. */
#include "streams/records/decimal.h"

#include "core/base/text.h"

#define EXPONENT_MAX (UINT64_C(1) << 62)

static int take_sign(struct bytes *rest)
{
	if (text_skip(rest, "-"))
		return -1;
	text_skip(rest, "+");
	return 1;
}

static bool parse_exponent(struct bytes text, int64_t *out)
{
	uint64_t number = 0;

	*out = 0;
	if (!text_skip(&text, "e") && !text_skip(&text, "E"))
		return text.size == 0;
	int sign = take_sign(&text);
	bool is_valid = text_number(text, EXPONENT_MAX, &number);

	*out = sign * (int64_t)number;
	return is_valid;
}

bool decimal_parse(struct bytes text, struct decimal *out)
{
	int sign = take_sign(&text);
	struct bytes digits = text;
	size_t whole = text_span(&text, TEXT_DIGITS).size;
	size_t fraction = text_skip(&text, ".") ? text_span(&text, TEXT_DIGITS).size : 0;
	int64_t exponent;

	if (whole + fraction == 0 || !parse_exponent(text, &exponent))
		return false;
	digits.size -= text.size;
	struct bytes zeros = text_span(&digits, "0.");

	exponent += (int64_t)whole - (int64_t)zeros.size + text_has(zeros, '.');
	*out = (struct decimal){digits.size > 0 ? sign : 0, digits, exponent};
	return true;
}

/* Zeros follow the last digit. */
static int take_digit(struct bytes *rest)
{
	text_skip(rest, ".");
	if (rest->size == 0)
		return 0;
	rest->size--;
	return *rest->data++ - '0';
}

int decimal_compare(const struct decimal *a, const struct decimal *b)
{
	struct bytes left = a->digits, right = b->digits;
	int order = 0;

	if (a->sign != b->sign)
		return a->sign - b->sign;
	if (a->exponent != b->exponent)
		return a->exponent < b->exponent ? -a->sign : a->sign;
	while (order == 0 && left.size + right.size > 0)
		order = take_digit(&left) - take_digit(&right);
	return a->sign * order;
}
